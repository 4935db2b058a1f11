package instances_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

func segment(id string, hosts ...string) room.Aggregate {
	return room.Aggregate{Name: "Neutron segment id " + id, Hosts: hosts}
}

func (s *twoSites) wantHost(id, want string) {
	s.log.t.Helper()
	if now, _ := s.Server(s.log.t.Context(), id); now.Host != want {
		s.log.t.Errorf("%s is on %q, want %s", id, now.Host, want)
	}
}

func TestAServerGoesOnlyWhereItsNetworkSegmentIs(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("routed-east", "routed-wide", "sriov", "plain")
		s.HostAggregates = []room.Aggregate{segment("east", "a1", "a2"), segment("wide", "a1", "b2")}
		s.wantForecast(instances.Question{}, map[string]string{ // without Neutron
			"routed-east": "unknown segment",
			"routed-wide": "unknown segment",
			"sriov":       "unknown segment",
			"plain":       "unknown segment",
		})

		s.addNeutron().put("b1", instances.DeviceAgent)
		s.wantForecast(instances.Question{}, map[string]string{
			"routed-east": "blocked segment",
			"routed-wide": "follows",
			"sriov":       "unknown devices",
			"plain":       "follows",
		})
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.want("routed-east", "blocked active az1/ []")
		s.wantHost("routed-wide", "b2")
	})
}

func TestAHostWithoutNeutronsAgentIsAvoidedAndPreventsOnlyAPlannedFailover(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		neutron := s.addNeutron()
		neutron.kill("b1")
		s.failOver("site-b", fsm.Planned)
		s.wantHost("plain", "b2")
		s.want("plain", "followed active az2/ [os-stop shelve unshelve]")

		neutron.kill("a1", "a2")
		s.wantForecast(instances.Question{Target: "default"}, map[string]string{"plain": "blocked no_network"})
		s.failOver("default", fsm.Planned)
		s.want("plain", "waiting active az2/ []")

		s.Kill("b1")
		s.Kill("b2")
		s.before = func(string, instances.Action) { neutron.put("a1", instances.Chassis) } // the message bus is back
		s.failOver("default", fsm.Forced)
		s.want("plain", "followed active az1/ [evacuate]")
	})
}

func TestANeutronThatDoesNotAnswerIsADoubtAndStopsNoRecovery(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain")
		s.addNeutron().err = io.EOF
		s.wantForecast(instances.Question{Forced: true}, map[string]string{"plain": "unknown network"})
		s.lose()
		s.failOver("site-b", fsm.Forced)
		s.log.want("plain", "followed active [evacuate]", "its ports were not checked")
	})
}

func TestAPlannedFailbackToFencedHostsStopsNothing(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("plain", "a2")
		s.fenceByGuards("a1", "a2")
		s.want("plain", "followed active az2/ [evacuate]")
		s.Revive("a1")
		s.Revive("a2")

		s.wantForecast(instances.Question{Target: "default"}, map[string]string{"plain": "blocked host_fenced", "a2": "blocked host_fenced"})
		s.request(cluster, "default", fsm.Planned)
		s.play(nil)
		s.want("plain", "waiting active az2/ []")

		s.confirmOrder("a2")
		s.log.do(fsm.ReadmitGuard{Host: "a2"}, fsm.RetryRun{ID: s.log.last().ID})
		s.play(nil)
		s.wantHost("plain", "a2")
	})
}

func (s *twoSites) confirmOrder(host string) {
	guard, _ := s.log.Applied().Guard(host)
	s.log.do(fsm.ReportGuard{Host: host, Version: guard.Version, Enforcing: true})
}

// fenceByGuards loses the primary site, and has the built-in fence revoke the guards of its hosts.
func (s *twoSites) fenceByGuards(hosts ...string) {
	l := s.log
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "n1", Site: "default"}}, fsm.RegisterNode{Node: fsm.Node{ID: "n2", Site: "site-b"}})
	for _, host := range hosts {
		l.do(fsm.AddGuard{Host: host, Site: "default", TokenHash: "hash of " + host},
			fsm.SetGuardMode{Host: host, Enforce: true})
		s.confirmOrder(host)
	}
	s.lose()
	s.request(cluster, "site-b", fsm.Forced)
	for range 3 {
		s.lead()
	}
	for _, owed := range l.Applied().StepsOf(member) {
		if owed.Task.Kind == fsm.StepFence {
			l.do(fsm.ClaimStep{Task: owed.Task}, fsm.RevokeGuards{Task: owed.Task}, fsm.EndStep{Task: owed.Task})
		}
	}
	s.play(nil)
}

// withGlance knows the images of the servers with the word "tpm" in their id, and has lost the others.
type withGlance struct{ *twoSites }

func (withGlance) ImageProperty(_ context.Context, s *instances.Server, key string) (string, error) {
	if strings.Contains(s.Image, "tpm") && key == "hw_tpm_version" {
		return "2.0", nil
	}
	return "", io.EOF
}

func TestAVTPMOfTheImagePreventsAPlannedFailover(t *testing.T) {
	atTwoSites(t, func(_ *testing.T, s *twoSites) {
		s.add("local-tpm", "local")
		s.compute = withGlance{s}
		s.wantForecast(instances.Question{}, map[string]string{
			"local-tpm": "blocked vtpm",
			"local":     "follows", // its host cannot emulate a TPM
		})
		s.failOver("site-b", fsm.Planned)
		s.want("local-tpm", "waiting active az1/ []")

		s.NoPlacement = io.EOF
		s.wantForecast(instances.Question{}, map[string]string{"local-tpm": "blocked vtpm", "local": "unknown capacity vtpm"})
	})
}
