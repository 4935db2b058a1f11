package instances_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// addNumbered adds servers whose ids begin with a prefix.
func (s *twoSites) addNumbered(prefix string, count int) (ids []string) {
	for i := range count {
		ids = append(ids, fmt.Sprint(prefix, "-", i))
	}
	s.add(ids...)
	return ids
}

func TestBrokenServersLeaveTheirTurnToOthers(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		broken := s.addNumbered("broken", 30) // more than the hosts take at once, and first in the order
		healthy := s.addNumbered("plain", 6)
		s.Disturb = func(id string) novatest.Fault {
			if strings.HasPrefix(id, "broken") {
				return novatest.Fails
			}
			return novatest.NoFault
		}
		began := fsm.TimeOf(time.Now())
		s.recoverFromLoss(nil)

		for _, id := range healthy {
			s.want(id, "followed active az2/ [evacuate]")
			wantBetween(t, id, s.log.record(id).EndedAt.Sub(began), 0, time.Minute)
		}
		for _, id := range broken {
			if record := s.log.record(id); record.State != fsm.ServerFailed || !strings.Contains(record.Problem, "Binding failed") {
				t.Errorf("got %+v", record)
			}
		}
	})
}

// silentSites never answers the requests that it chooses.
type silentSites struct {
	*twoSites

	hangs func(request string) bool
}

func (s silentSites) hang(ctx context.Context, request string) error {
	if !s.hangs(request) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	<-ctx.Done()
	return ctx.Err()
}

func (s silentSites) Server(ctx context.Context, id string) (instances.Server, error) {
	if err := s.hang(ctx, "read "+id); err != nil {
		return instances.Server{}, err
	}
	return s.twoSites.Server(ctx, id)
}

func (s silentSites) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	if err := s.hang(ctx, "list"); err != nil {
		return nil, time.Time{}, err
	}
	return s.twoSites.Servers(ctx, since)
}

func (s silentSites) Hosts(ctx context.Context) ([]instances.Host, error) {
	if err := s.hang(ctx, "hosts"); err != nil {
		return nil, err
	}
	return s.twoSites.Hosts(ctx)
}

func (s silentSites) ForceDown(ctx context.Context, host instances.Host) error {
	if err := s.hang(ctx, "force "+host.Name); err != nil {
		return err
	}
	return s.twoSites.ForceDown(ctx, host)
}

func (s silentSites) Place(ctx context.Context, id string, action instances.Action, to instances.Destination) error {
	if err := s.hang(ctx, "place "+id); err != nil {
		return err
	}
	return s.twoSites.Place(ctx, id, action, to)
}

func TestNoUnansweredRequestHoldsUpOtherServers(t *testing.T) {
	for _, prefix := range []string{"read first", "place first-a2-0", "force a2", "list", "hosts"} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.addNumbered("first-a2", 24) // as many as the hosts take at once
			healthy := s.addNumbered("plain", 6)
			var isMoving atomic.Bool
			var hung atomic.Int64
			s.compute = silentSites{s, func(request string) bool {
				if !isMoving.Load() || !strings.HasPrefix(request, prefix) {
					return false
				}
				return hung.Add(1)%2 == 1 || prefix != "hosts" // nothing moves without any heartbeats
			}}

			began := fsm.TimeOf(time.Now())
			s.recoverFromLoss(func(passed time.Duration) {
				hasPlan := passed > time.Second || (passed > 0 && prefix == "read first") // the lists of the plan work
				isMoving.Store(hasPlan && passed < time.Minute)
			})
			for _, id := range healthy {
				s.want(id, "followed active az2/ [evacuate]")
				wantBetween(t, prefix+": "+id, s.log.record(id).EndedAt.Sub(began), 0, 30*time.Second)
			}
			s.want("first-a2-0", "followed active az2/ [evacuate]")
			if hung.Load() == 0 {
				t.Errorf("no request %q was sent", prefix)
			}
		})
	}
}

func TestAHostThatFailsEveryServerIsAvoidedAndNamed(t *testing.T) {
	for _, stage := range []novatest.Stage{novatest.Networking, novatest.Spawning} { // before and after it connects the volumes
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			ids := s.addNumbered("plain", 80)
			failures := 0
			s.Fails = func(id string, _ instances.Action, at novatest.Stage) bool {
				if at != stage || s.log.record(id).NewHost != "b1" {
					return false
				}
				failures++
				return true
			}
			s.recoverFromLoss(nil)

			named := 0
			for _, id := range ids {
				s.begins(id, "followed active az2/")
				if strings.Contains(s.log.record(id).Problem, "compute host b1 has failed one instance after another") {
					named++
				}
			}
			if failures != 12 || named != 12 {
				t.Errorf("%s: the host has failed %d servers, and %d records name it; want 12 each", stage, failures, named)
			}
		})
	}
}

func TestASuspendedServerLeavesAHostThatFailsIt(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		ids := s.addNumbered("plain", 2)
		for _, id := range ids {
			s.Edit(id, func(g *novatest.Guest) { g.State = instances.Suspended }) // so its evacuation needs a reset
		}
		s.Fails = func(id string, _ instances.Action, at novatest.Stage) bool {
			return at == novatest.Networking && s.log.record(id).NewHost == "b1"
		}
		s.recoverFromLoss(nil)
		for _, id := range ids {
			s.begins(id, "followed stopped az2/")
		}
	})
}

func TestBrokenServersCostTheOthersNoCapacity(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.addNumbered("broken", 24) // they get both hosts avoided
		healthy := s.addNumbered("plain", 176)
		s.Fails = func(id string, _ instances.Action, at novatest.Stage) bool {
			return at == novatest.Spawning && strings.HasPrefix(id, "broken")
		}
		s.recoverFromLoss(nil)
		for _, id := range healthy {
			s.want(id, "followed active az2/ [evacuate]")
		}
	})
}

func TestAServerFailsByNameIfNoMemberWorksOnItsRollback(t *testing.T) {
	inCloud(t, func(t *testing.T, c *cloud) {
		c.add(instances.Server{ID: "s", Host: "a"})
		c.do(fsm.ReportAbilities{Host: member, Abilities: fsm.Abilities{Points: true}},
			fsm.SetPointPolicy{Cluster: cluster, Policy: fsm.PointPolicy{History: time.Hour}})
		c.returnsAfterFailover("s")
		c.Kill("a")

		began := time.Now()
		c.run(fsm.RunStopped, losing("a"))
		c.want("s", "failed active []", "lockstep points list s")
		wantBetween(t, "the wait", time.Since(began), 5*time.Minute, 6*time.Minute)
	})
}
