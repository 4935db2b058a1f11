package preflight_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestAForcedFailoverWarnsOfDamageSinceTheLastVerification(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	for _, host := range hosts {
		s.do(fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Verify: true, Ancestry: true}})
	}
	s.create(fsm.Volume{ID: "v", Replicated: true})
	s.wantCheck(fsm.Forced, "copies", preflight.Passed)

	pass := fsm.VerificationReport{VolumeID: "v", Site: "site-b", Pass: fsm.VerificationPass{BeganIn: 1}, Ended: true, AtRisk: true}
	s.do(fsm.ReportVerification{Host: hosts[0], Epoch: 1, Reports: []fsm.VerificationReport{pass}})
	verifiedAt := fsm.TimeOf(s.Now)
	s.wantCheck(fsm.Planned, "copies", preflight.Passed)
	s.lose()
	wantIn(t, s.plan(fsm.Forced), checkWith("copies", preflight.Warning, func(c preflight.Copies) bool {
		return c.DamageRisk == fsm.DamageRisk{Volumes: 1, VerifiedAt: verifiedAt}
	}))
	s.wantCheck(fsm.Forced, "copies", preflight.Warning, "rescue") // the remedy exists only in words
	if _, target := s.survey(); target.Loss().AtRisk != 1 {
		t.Errorf("a forced failover loses %+v", target.Loss())
	}
}

func TestAPlanNamesUnreadableReplicasAfterASiteLoss(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.lose()
	s.target.SetupFaults = []preflight.SetupFault{{Code: preflight.SetupUnreadable, BackendID: "site-b", Message: "placement group 2.1f"}}
	s.wantCheck(fsm.Forced, "setup", preflight.Warning, "site-b cannot read some replicas", "placement group 2.1f")
}

func TestALagThatCoversNoReplicaSaysSo(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.target.Replicas = &preflight.ReplicaReport{At: s.Now, Syncing: 6, Lag: -1}
	s.wantCheck(fsm.Forced, "replication", preflight.Passed, "every replica is broken or syncing")
}
