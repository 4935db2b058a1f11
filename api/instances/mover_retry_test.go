package instances_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// disturbOnce gives the first evacuation of each server a fault.
func (s *twoSites) disturbOnce(fault novatest.Fault) {
	seen := map[string]bool{}
	s.Disturb = func(id string) novatest.Fault {
		if seen[id] {
			return novatest.NoFault
		}
		seen[id] = true
		return fault
	}
}

// recoverFromLoss loses the site, and returns how long an operator's forced failover takes.
func (s *twoSites) recoverFromLoss(meanwhile func(passed time.Duration)) time.Duration {
	began := time.Now()
	s.lose()
	s.request(cluster, "site-b", fsm.Forced)
	s.play(meanwhile)
	return time.Since(began)
}

// fenceByPolicy loses the site, and lets a policy fence it and release the first cluster.
func (s *twoSites) fenceByPolicy() {
	s.lose()
	terms := fsm.AutoTerms{Clusters: []string{cluster}, Target: "site-b", Mode: fsm.AutoOn, After: time.Minute, Servers: true}
	offer := fsm.Offer{Nova: true, Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence}}}
	s.log.do(fsm.AnnounceSteps{Host: member, Offer: offer}, fsm.SetAuto{Name: "p", Terms: terms})
	judge := fsm.JudgeAuto{
		Name: "p", ID: "auto", Epochs: s.log.Applied().AutoEpochs("p"), Release: cluster,
		Verdict: fsm.AutoVerdict{State: fsm.AutoActing, Version: s.log.Applied().Index(), Term: 1, At: fsm.TimeOf(time.Now())},
	}
	s.log.do(judge)
	s.lead()
	task := s.log.Applied().StepsOf(member)[0].Task
	judge.Stage = fsm.AutoFenced
	s.log.do(fsm.ClaimStep{Task: task}, fsm.EndStep{Task: task, Fenced: []string{"a1", "a2"}}, judge)
}

func (s *twoSites) wantFault(text string) {
	s.log.t.Helper()
	r := s.log.last()
	if st, waiting := r.WaitingStep(); !waiting || !strings.Contains(fmt.Sprint(st.Fault.Args), text) {
		s.log.t.Errorf("the run waits for %v, want %q", st.Fault, text)
	}
}

func TestAnAbandonedEvacuationIsResetAndRepeated(t *testing.T) {
	for fault, limit := range map[novatest.Fault]time.Duration{novatest.Dropped: 90 * time.Second, novatest.Interrupted: 7 * time.Minute} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.add("pinned", "off")
			s.disturbOnce(fault)
			took := s.recoverFromLoss(nil)
			if took > limit || took < limit-time.Minute {
				t.Errorf("%s: took %s, want nearly %s", fault, took, limit)
			}
			s.want("pinned", "followed active az2/az1 [evacuate os-resetState evacuate]")
			s.want("off", "followed stopped az2/ [evacuate os-resetState evacuate os-stop]")
		})
	}
}

func TestAnEvacuationIsRepeatedSoonAfterItsHostHasRestarted(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		s.disturbOnce(novatest.Interrupted)
		took := s.recoverFromLoss(func(passed time.Duration) {
			if passed == 20*time.Second {
				s.Kill(s.log.record("plain").NewHost)
			}
			if passed == 2*time.Minute {
				s.Revive(s.log.record("plain").NewHost)
			}
		})
		s.want("plain", "followed active az2/ [evacuate os-resetState evacuate]")
		if took > 190*time.Second {
			t.Errorf("took %s", took)
		}
	})
}

func TestG18_AGuestThatNovaHasNotRecordedIsNotStartedTwice(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.disturbOnce(novatest.Unrecorded)
		s.recoverFromLoss(nil)
		s.log.want("plain", "blocked error [evacuate evacuate]", "has a guest of the instance")
	})
}

func TestAStalledConductorOnlyDelaysAnEvacuation(t *testing.T) {
	for _, beforeLoss := range []time.Duration{time.Second, 30 * time.Second, 90 * time.Second} {
		atTwoSites(t, func(t *testing.T, s *twoSites) {
			s.add("plain", "b1")
			s.StallConductor(beforeLoss + 2*time.Minute)
			time.Sleep(beforeLoss)
			if took := s.recoverFromLoss(nil); took > 3*time.Minute {
				t.Errorf("took %s", took)
			}
			s.want("plain", "followed active az2/ [evacuate]")
			s.want("b1", "followed active az2/ [shelve unshelve]")
		})
	}
}

func TestNoEvacuationIsSentWhilePlacementIsDown(t *testing.T) {
	for _, from := range []time.Duration{0, 5 * time.Second} {
		atTwoSites(t, func(_ *testing.T, s *twoSites) {
			s.add("plain")
			s.recoverFromLoss(func(passed time.Duration) {
				if passed == from { // Edit holds Nova's lock
					s.Edit("plain", func(*novatest.Guest) { s.NoPlacement = errors.New("503 from Placement") })
				}
				if passed == 3*time.Minute {
					s.want("plain", "waiting active az1/ []")
					s.wantFault("503 from Placement")
					s.Edit("plain", func(*novatest.Guest) { s.NoPlacement = nil })
				}
			})
			s.want("plain", "followed active az2/ [evacuate]")
		})
	}
}

func TestAPolicyRetriesAServerUntilItsFaultEnds(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain", "local")
		faultEnds := time.Now().Add(12 * time.Minute)
		s.Disturb = func(string) novatest.Fault {
			if time.Now().Before(faultEnds) {
				return novatest.Fails
			}
			return novatest.NoFault
		}
		s.fenceByPolicy()
		s.play(func(passed time.Duration) {
			if passed == 8*time.Minute {
				s.wantFault("Binding failed")
			}
		})
		s.begins("plain", "followed active az2/")
		s.want("local", "blocked active az1/ []")
		if late := time.Since(faultEnds); late > time.Minute {
			t.Errorf("the run ended %s after the fault", late)
		}
	})
}

func TestStuckServersLeaveTheirTurnToOthers(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		for i := range 32 {
			s.add(fmt.Sprint("first-", i))
		}
		s.add("plain")
		s.Disturb = func(id string) novatest.Fault {
			if id == "plain" {
				return novatest.NoFault
			}
			return novatest.Dropped
		}
		s.recoverFromLoss(func(passed time.Duration) {
			if passed == time.Minute {
				s.want("plain", "followed active az2/ [evacuate]")
				s.Edit("plain", func(*novatest.Guest) { s.Disturb = nil })
			}
		})
	})
}

func TestOnlyADisposableLocalDiskIsRebuilt(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		for id, value := range map[string]string{"local": "disposable", "ephemeral": "disposable", "local-typo": "yes"} {
			s.add(id)
			s.Edit(id, func(g *novatest.Guest) { g.Metadata = map[string]string{"lockstep:local_disk": value} })
		}
		plan := s.look(instances.Question{Forced: true})
		if plan.Count(instances.Follows) != 2 || strings.Count(fmt.Sprint(plan), "{rebuilt ") != 2 {
			t.Errorf("the forecast is %+v", plan)
		}
		s.disturbOnce(novatest.Fails)
		s.recoverFromLoss(nil)
		s.begins("local", "followed active az2/ [evacuate evacuate]")
		s.begins("ephemeral", "followed active az2/ [evacuate evacuate]")
		s.log.want("local-typo", "blocked active []", "lockstep:local_disk=accept-blank")
	})
}

// HasShares implements [instances.ShareChecker].
func (s *twoSites) HasShares(_ context.Context, id string) (bool, error) { return id == "manila", nil }

func TestAServerWithAShareIsNotStoppedInVain(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("manila", "plain")
		if got := fmt.Sprint(s.forecast(fsm.Forced)); got != "map[manila:blocked share plain:follows]" {
			t.Errorf("the forecast is %s", got)
		}
		s.failOver("site-b", fsm.Planned)
		s.want("manila", "waiting active az1/ []")
	})
}
