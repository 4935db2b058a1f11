package instances_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// wantSiteLoss checks the outlook of a server after the loss of its site, followed by the codes of the plan's
// warnings. The messages must contain a text.
func (s *twoSites) wantSiteLoss(id, want, text string) {
	s.log.t.Helper()
	plan := s.look(instances.Question{Forced: true})
	got := ""
	for _, v := range plan.Servers {
		if v.ID == id {
			got = describeOutlook(&v)
		}
	}
	for _, warning := range plan.Warnings {
		got += " +" + warning.Code
	}
	if got != want || !strings.Contains(fmt.Sprint(plan), text) {
		s.log.t.Errorf("%s: got %q, want %q with %q in %v", id, got, want, text, plan)
	}
}

func (s *twoSites) wantRun(want fsm.RunState) {
	s.log.t.Helper()
	if run, _ := s.log.Applied().LastRun(cluster); run.State != want {
		s.log.t.Errorf("the run is %s, want %s: %+v", run.State, want, run.Servers)
	}
}

// wantUnreachable checks that the run has stopped for a server that runs.
func (s *twoSites) wantUnreachable(id, text string) {
	s.log.t.Helper()
	s.wantRun(fsm.RunStopped)
	if record := s.log.record(id); !record.Unreachable || !strings.Contains(record.Problem, text) {
		s.log.t.Errorf("got %+v, want %q", record, text)
	}
}

func (s *twoSites) loseSiteAndRecover() {
	s.lose()
	s.request(cluster, "site-b", fsm.Forced)
	s.play(nil)
}

func TestAHostWithoutAChassisIsNoDestination(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		neutron := s.addNeutron()
		neutron.remove("b1")
		s.wantSiteLoss("plain", "follows +no_agent", "b1 has no OVN chassis")
		neutron.remove("b2")
		s.wantSiteLoss("plain", "blocked no_network +no_agent", "start ovn-controller")
		neutron.put("b1", instances.OtherAgent)
		neutron.put("b2", instances.OtherAgent)
		s.wantSiteLoss("plain", "follows", "")
		neutron.remove("a1", "a2", "b1", "b2") // a driver without agents
		s.wantSiteLoss("plain", "follows", "")
	})
}

func TestAServerGoesOnlyWhereItsPhysicalNetworkIs(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain", "provider")
		neutron := s.addNeutron()
		neutron.put("b1", instances.Chassis).Physnets = []string{}
		neutron.put("b2", instances.Chassis).Physnets = []string{}
		s.wantSiteLoss("plain", "follows", "")
		s.wantSiteLoss("provider", "blocked no_network", `physical network "outside"`)

		neutron.put("b2", instances.Chassis)
		s.loseSiteAndRecover()
		s.wantHost("provider", "b2")
		s.wantRun(fsm.RunDone)
	})
}

func TestADryRunSaysWhetherAGatewaySurvivesTheSite(t *testing.T) {
	const gateway = instances.GatewayChassis
	fillSource := func(n *withNeutron) {
		for i := range 4 {
			n.put(fmt.Sprint("net", i), gateway, "default")
		}
		n.put("b1", gateway)
	}
	useL3Agents := func(n *withNeutron, assigned ...string) {
		n.put("a1", instances.SwitchAgent)
		n.put("a1", instances.L3Agent, "nova")
		n.put("b1", instances.L3Agent, "nova")
		n.assigned = assigned
	}
	for name, tt := range map[string]struct {
		change     func(*withNeutron)
		want, text string
	}{
		"only at the source": {func(*withNeutron) {}, "unknown gateway", "enable-chassis-as-gw"},
		"at both sites":      {func(n *withNeutron) { n.put("b1", gateway) }, "follows", ""},
		"dead at the target": {func(n *withNeutron) {
			n.put("net", gateway, "site-b")
			n.kill("net")
		}, "unknown gateway", ""},
		"no bridge there": {func(n *withNeutron) { n.put("b1", gateway).Physnets = []string{} }, "unknown gateway", "outside in ovn-bridge"},
		"outside its zone": {func(n *withNeutron) {
			n.put("b1", gateway)
			n.gateway.ZoneHints = []string{"east"}
		}, "unknown gateway", "zone east"},
		"a node without a site": {func(n *withNeutron) { n.put("net", gateway) }, "follows +gateway_site", "node net"},
		"a node at the target":  {func(n *withNeutron) { n.put("net", gateway, "site-b") }, "follows", ""},
		"a node in Nova's zone": {func(n *withNeutron) { n.put("net", gateway, "az1") }, "unknown gateway", ""},
		"five at the source":    {fillSource, "follows +gateway_chassis", "lrp-get-gateway-chassis"},
		"five that Neutron shows": {
			func(n *withNeutron) {
				fillSource(n)
				n.assigned = []string{"a1", "net0", "net1", "net2", "net3"}
			},
			"unknown gateway", "add router --l3 agent-b1 r1",
		},
		"one L3 agent":  {func(n *withNeutron) { useL3Agents(n, "a1") }, "unknown gateway", "HA router"},
		"two L3 agents": {func(n *withNeutron) { useL3Agents(n, "a1", "b1") }, "follows", ""},
		"no router":     {func(n *withNeutron) { n.gateway = nil }, "follows", ""},
		"denied":        {func(n *withNeutron) { n.routerErr = instances.ErrRefused }, "unknown network", "denied"},
		"hidden":        {func(n *withNeutron) { n.hidesAll = true }, "unknown network", "role admin"},
	} {
		t.Run(name, func(t *testing.T) {
			atTwoSites(t, func(_ *testing.T, s *twoSites) {
				s.add("plain")
				neutron := s.addNeutron()
				neutron.put("a1", gateway)
				neutron.route("a1")
				tt.change(neutron)
				s.wantSiteLoss("plain", tt.want, tt.text)
			})
		})
	}
}

func TestASwitchoverMayLeaveAGatewayAtTheSiteThatStillWorks(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain")
		neutron := s.addNeutron()
		neutron.put("a1", instances.GatewayChassis)
		neutron.route("a1")
		if v := s.look(instances.Question{}).Servers[0]; v.Outlook != instances.Follows || !strings.Contains(fmt.Sprint(v.Losses), "still needs the primary site") {
			t.Errorf("got %+v", v)
		}
		s.failOver("site-b", fsm.Planned)
		s.wantRun(fsm.RunDone)
	})
}

func TestRequestsToNeutronDoNotGrowWithTheServers(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		for i := range 40 {
			s.add(fmt.Sprint("plain", i))
		}
		neutron := s.addNeutron()
		neutron.put("a1", instances.GatewayChassis)
		neutron.put("b1", instances.GatewayChassis)
		neutron.route("a1")
		neutron.assigned = []string{"a1", "b1"}
		s.wantSiteLoss("plain0", "follows", "")
		neutron.route("b1")
		s.loseSiteAndRecover()
		s.wantRun(fsm.RunDone)
		if neutron.requests > 15 {
			t.Errorf("Neutron got %d requests", neutron.requests)
		}
	})
}

func TestAggregatesThatDifferInPlacementAreNamed(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.HostAggregates = []room.Aggregate{
			{Name: "west", UUID: "w", Hosts: []string{"b1", "b2"}, Metadata: map[string]string{"availability_zone": "az2"}},
			{Name: "licensed", UUID: "l", Metadata: map[string]string{"trait:CUSTOM_LICENSED": "required"}},
		}
		neutron := s.addNeutron()
		neutron.inPlacement = map[string][]string{"w": {"b1", "b2"}, "l": nil}
		s.wantSiteLoss("plain", "follows", "")
		neutron.inPlacement["l"] = []string{"b1", "b2"}
		s.wantSiteLoss("plain", "blocked placement +aggregate_stale", "provider-b1")
		neutron.inPlacement = map[string][]string{"w": nil}
		s.wantSiteLoss("plain", "blocked placement +aggregate_missing", "sync_aggregates")

		neutron.inPlacement["w"] = []string{"b2"}
		s.wantSiteLoss("plain", "follows +aggregate_missing", "")
		s.loseSiteAndRecover()
		s.wantHost("plain", "b2")
	})
}

func TestARecoveryIsDoneOnlyOnceTheGatewayHasLeftTheLostSite(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("plain", "provider", "off")
		neutron := s.addNeutron()
		neutron.put("net", instances.GatewayChassis)
		neutron.put("b1", instances.GatewayChassis)
		neutron.route("net")
		neutron.lostAt["net"] = time.Now() // Neutron still calls it alive when the guests run
		s.loseSiteAndRecover()
		s.wantUnreachable("plain", "openstack network agent delete agent-net")
		s.want("plain", "followed active az2/ [evacuate]")
		for _, id := range []string{"provider", "off"} {
			if problem := s.log.record(id).Problem; problem != "" {
				t.Errorf("%s has the problem %q", id, problem)
			}
		}

		// Neither a silent Neutron nor the mere deletion of the agent ends the run.
		neutron.err = io.EOF
		s.retryRun()
		s.wantUnreachable("plain", "at the last check")
		neutron.err = nil
		neutron.remove("net")
		s.retryRun()
		s.wantUnreachable("plain", "stays on host net")

		neutron.route("b1")
		s.retryRun()
		s.wantRun(fsm.RunDone)
		s.want("plain", "followed active az2/ []")
		if record := s.log.record("plain"); record.Problem != "" || record.Unreachable {
			t.Errorf("got %+v", record)
		}
	})
}

func TestARecoveryWaitsForAGatewayThatMovesByItself(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		neutron := s.addNeutron()
		neutron.put("a1", instances.GatewayChassis)
		neutron.put("b1", instances.GatewayChassis)
		neutron.route("a1")
		s.lose()
		s.request(cluster, "site-b", fsm.Forced)
		s.play(func(time.Duration) {
			if record := s.log.record("plain"); record.State == fsm.ServerFollowed && time.Since(record.EndedAt.Time()) > 10*time.Second {
				defer neutron.serve()()
				neutron.route("b1")
			}
		})
		s.wantRun(fsm.RunDone)
	})
}

func TestANewRecoveryStillFindsTheRouterOfADeadL3Agent(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		neutron := s.addNeutron()
		neutron.put("net", instances.L3Agent)
		neutron.put("b1", instances.L3Agent)
		neutron.route("net")
		neutron.kill("net")
		s.loseSiteAndRecover()
		s.wantUnreachable("plain", "remove router --l3 agent-net r1` and `openstack network agent add router --l3 agent-b1 r1")

		s.log.do(fsm.FollowServers{ID: "again", Cluster: cluster})
		s.play(nil)
		s.wantUnreachable("plain", "stays on host net")
		s.want("plain", "current active az2/ [evacuate]")
	})
}

func TestARecoveryIsNotDoneWhileAPortStaysDown(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("unplugged", "off")
		neutron := s.addNeutron()
		neutron.inactive = []string{"unplugged", "off"}
		s.loseSiteAndRecover()
		s.wantUnreachable("unplugged", "has not activated its port port-of-unplugged")

		neutron.inactive = []string{"off"}
		s.retryRun()
		s.wantRun(fsm.RunDone)
		s.want("unplugged", "followed active az2/ [evacuate]")
	})
}

func TestALongRecoveryNamesAnUnreachableServerBeforeItEnds(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("unplugged", "large")
		s.addNeutron().inactive = []string{"unplugged"}
		s.MemoryMB["b1"] = 1
		s.Kill("b2") // the large server waits for it
		time.Sleep(2 * time.Minute)
		s.lose()
		s.request(cluster, "site-b", fsm.Forced)
		isNamed := false
		s.play(func(passed time.Duration) {
			isNamed = isNamed || (passed < 3*time.Minute && s.log.record("unplugged").Unreachable && !s.log.record("large").State.Terminal())
		})
		if !isNamed {
			t.Errorf("got only %+v", s.log.record("unplugged"))
		}
	})
}

func TestRoutersThatNeutronDoesNotShowAreNamedAndStopNoRecovery(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.addNeutron().routerErr = instances.ErrRefused
		s.loseSiteAndRecover()
		s.wantRun(fsm.RunDone)
		s.log.want("plain", "followed active [evacuate]", "its routers were not checked")
	})
}
