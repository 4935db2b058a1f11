package instances_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTheDefaultZoneOfL3AgentsNamesNoSite(t *testing.T) {
	for _, tt := range []struct{ source, target, zoneOfSecond, want string }{
		{"nova", "az2", "nova", "follows +gateway_site"},
		{"az1", "nova", "nova", "follows +gateway_site"},
		{"nova", "az2", "default", "unknown gateway"}, // the operator has assigned zones
		{"az1", "nova", "az1", "follows"},
	} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			atTwoSites(t, func(_ *testing.T, s *twoSites) {
				s.Zones = map[string]string{"a1": tt.source, "a2": tt.source, "b1": tt.target, "b2": tt.target}
				s.configure(fsm.Abilities{Zones: bySite(tt.source, tt.target)})
				s.add("plain")
				neutron := s.addNeutron()
				neutron.put("net1", instances.L3Agent, "nova")
				neutron.put("net2", instances.L3Agent, tt.zoneOfSecond)
				neutron.route("net1")
				neutron.assigned = []string{"net1", "net2"}
				s.wantSiteLoss("plain", tt.want, "")
			})
		})
	}
}

func TestAnL3AgentThatOVNHasReplacedIsIgnored(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		neutron := s.addNeutron()
		neutron.put("retired", instances.L3Agent, "nova")
		neutron.kill("retired")
		neutron.put("a1", instances.GatewayChassis)
		neutron.put("b1", instances.GatewayChassis)
		neutron.route("a1")
		s.wantSiteLoss("plain", "follows", "")
	})
}

func TestAServerThatItsOwnerStopsDuringTheLastCheckFailsNoRecovery(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		neutron := s.addNeutron()
		neutron.put("a1", instances.GatewayChassis)
		neutron.put("b1", instances.GatewayChassis)
		neutron.route("a1")
		s.lose()
		s.request(cluster, "site-b", fsm.Forced)
		isStopped := false
		s.play(func(time.Duration) {
			record := s.log.record("plain")
			if isStopped || record.State != fsm.ServerFollowed || time.Since(record.EndedAt.Time()) < 5*time.Second {
				return
			}
			isStopped = true
			if err := s.Act(t.Context(), "plain", instances.Stop); err != nil {
				t.Error(err)
			}
			defer neutron.serve()()
			neutron.inactive = []string{"plain"}
			neutron.route("b1")
		})
		s.wantRun(fsm.RunDone)
	})
}

func TestTheAdviceOnALostChassisAllowsForAnOutdatedRecord(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		neutron := s.addNeutron()
		neutron.put("b1", instances.GatewayChassis)
		neutron.route("deleted")
		s.loseSiteAndRecover()
		s.wantUnreachable("plain", "if the instance answers from outside, Neutron has missed the move")
	})
}

func TestAnUnreachableServerStaysSoWhileNovaCallsItsHostDown(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.addNeutron().inactive = []string{"plain"}
		s.loseSiteAndRecover()
		s.Kill(s.log.record("plain").NewHost)
		time.Sleep(2 * time.Minute)
		s.retryRun()
		s.wantUnreachable("plain", "has not activated its port")
	})
}
