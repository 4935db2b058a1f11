package instances_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// SetAggregateProperty implements [instances.AggregateEditor].
func (s *twoSites) SetAggregateProperty(_ context.Context, id int64, key, value string) error {
	s.HostAggregates[id].Metadata[key] = value
	return nil
}

// stretchZone puts all hosts into one zone, with the aggregates a and b that have a value of lockstep:standby.
func (s *twoSites) stretchZone(standby string) {
	s.Zones = map[string]string{"a1": "az1", "a2": "az1", "b1": "az1", "b2": "az1"}
	s.HostAggregates = []room.Aggregate{
		{ID: 0, Name: "a", Hosts: []string{"a1", "a2"}, Metadata: map[string]string{"lockstep:standby": standby}},
		{ID: 1, Name: "b", Hosts: []string{"b1", "b2"}, Metadata: map[string]string{"lockstep:standby": standby}},
	}
	s.configure(fsm.Abilities{Zones: bySite("az1", "az1"), ComputeHosts: bySite("a", "b")})
	if _, err := instances.IsolateStandbyAggregates(s.log.t.Context(), s, s.log.Applied); err != nil {
		s.log.t.Fatal(err)
	}
}

func (s *twoSites) wantIsolated(want string) {
	s.log.t.Helper()
	var names []string
	for _, a := range s.HostAggregates {
		if a.Metadata[instances.StandbyTrait] == instances.StandbyTraitValue {
			names = append(names, a.Name)
		}
	}
	if got := strings.Join(names, " "); got != want {
		s.log.t.Errorf("the isolated aggregates are %q, want %q", got, want)
	}
}

func TestTheActiveSiteOpensBeforeServersMove(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.stretchZone("isolate")
		s.add("pinned", "b1")
		s.wantIsolated("b")
		plan := s.look(instances.Question{Forced: true, SiteLost: true})
		if plan.Count(instances.Follows) != 2 || len(plan.Warnings) > 0 {
			t.Errorf("the forecast is %+v", plan)
		}

		s.before = func(string, instances.Action) { s.wantIsolated("a") }
		s.failOver("site-b", fsm.Planned)
		s.begins("pinned", "followed active az1/az1")

		s.before = func(string, instances.Action) { s.wantIsolated("b") }
		s.failOver("default", fsm.Planned)
		s.begins("pinned", "followed active az1/az1")
		if host := s.log.record("b1").NewHost; !strings.HasPrefix(host, "a") {
			t.Errorf("a server whose original host is isolated has gone to %q", host)
		}
	})
}

func TestAPlanWarnsIfTheStandbySiteStaysOpen(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		wantWarning := func(q instances.Question) {
			t.Helper()
			if got := fmt.Sprint(s.look(q).Warnings); !strings.Contains(got, "{standby_open ") {
				t.Errorf("the warnings are %s", got)
			}
		}

		// The operator has not asked for isolation.
		s.stretchZone("")
		s.wantIsolated("")
		wantWarning(instances.Question{SiteLost: true})

		// The second cluster stays at the primary site.
		s.stretchZone("isolate")
		wantWarning(instances.Question{})
		s.request(cluster, "site-b", fsm.Planned)
		s.play(nil)
		s.wantIsolated("")
	})
}

func TestAPlanNamesMistakesInTheAggregates(t *testing.T) {
	for want, mistake := range map[string]func(standby *room.Aggregate){
		`aggregate "b" lacks`: func(standby *room.Aggregate) { standby.Metadata["lockstep:standby"] = "isolated" },
		"host a2 is in":       func(standby *room.Aggregate) { standby.Hosts = append(standby.Hosts, "a2") },
		"b2 is in neither":    func(standby *room.Aggregate) { standby.Hosts = []string{"b1"} },
	} {
		t.Run(want, func(t *testing.T) {
			atTwoSites(t, func(t *testing.T, s *twoSites) {
				s.stretchZone("isolate")
				mistake(&s.HostAggregates[1])
				if got := fmt.Sprint(s.look(instances.Question{SiteLost: true}).Warnings); !strings.Contains(got, want) {
					t.Errorf("the warnings are %s", got)
				}
			})
		})
	}
}
