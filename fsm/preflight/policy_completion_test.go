package preflight_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// leavesPending runs a failover to site-b that cannot read the volume "sick".
func (s *scene) leavesPending(request fsm.RequestFailover, id string) {
	s.t.Helper()
	request.ID = id
	s.do(request)
	s.do(fsm.Assign{Failover: id, Executor: hosts[0]})
	s.do(fsm.Claim{Failover: id, Attempt: 1, Host: hosts[0]})
	claim := s.state.Index()
	s.do(fsm.StageResults{Failover: id, Attempt: 1, ClaimIndex: claim, Results: []fsm.VolumeResult{{VolumeID: "sick", Failed: true, PendingAt: "site-b"}}})
	s.do(fsm.FailoverCompleted{Failover: id, Attempt: 1, ClaimIndex: claim, Results: 1})
	s.do(fsm.FinishFailover{Failover: id, Attempt: 1})
	cl, _ := s.state.Cluster(cluster)
	s.do(fsm.SettleResults{Cluster: cluster, Epoch: cl.Epoch})
}

func TestPolicyCompletesItsFailoverOnceAVolumeIsReadable(t *testing.T) {
	t.Parallel()
	type situation struct {
		*scene

		policy *fsm.AutoPolicy
		probed *preflight.ProbeReport
	}
	for name, test := range map[string]struct {
		change func(situation)
		due    bool
	}{
		"readable":         {func(situation) {}, true},
		"still unreadable": {func(s situation) { s.probed.Unreadable = []string{"sick"} }, false},
		"target lost":      {func(s situation) { s.probed.TargetReachable = false }, false},
		"old report":       {func(s situation) { s.probed.Age = time.Hour }, false},
		"only advises":     {func(s situation) { s.policy.Terms.Mode = fsm.AutoAdvise }, false},
		"paused":           {func(s situation) { s.policy.PausedUntil = fsm.TimeOf(s.Now.Add(time.Hour)) }, false},
		"frozen":           {func(s situation) { s.do(fsm.SetFrozen{Cluster: cluster, Frozen: true}) }, false},
		"not its failover": {func(s situation) { s.policy.Name = "other" }, false},
		"soon after a try": {func(s situation) {
			s.leavesPending(s.policy.Completion(cluster), "f2")
			s.Now = s.Now.Add(20 * time.Second)
		}, false},
		"long after a try": {func(s situation) {
			s.leavesPending(s.policy.Completion(cluster), "f2")
			s.aMinuteLater()
		}, true},
	} {
		s := situation{scene: newScene(t), policy: &fsm.AutoPolicy{Name: "p", Terms: fsm.AutoTerms{Clusters: []string{cluster}, Target: "site-b", Mode: fsm.AutoOn}}}
		s.do(fsm.FinalizeFormat{Format: fsm.Format})
		s.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "gold", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}})
		s.create(fsm.Volume{ID: "sick", VolumeType: "gold", Replicated: true})
		s.leavesPending(s.policy.Request(cluster), "f1")
		s.Now = s.Now.Add(20 * time.Second)
		cl, _ := s.state.Cluster(cluster)
		s.probed = &preflight.ProbeReport{Host: hosts[0], Cluster: cluster, SiteEpoch: cl.SiteEpoch, Target: "site-b", TargetReachable: true}
		test.change(s)
		in := &preflight.PolicyInputs{Now: s.Now, Reports: []preflight.ProbeReport{*s.probed}}
		if _, due := preflight.DueCompletion(s.state, s.policy, cluster, in); due != test.due {
			t.Errorf("%s: due is %v", name, due)
		}
	}
}

func TestThePlanOfACompletionCountsVolumesThatAreStillUnreadable(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	s.create(fsm.Volume{ID: "sick", Replicated: true})
	request := fsm.RequestFailover{Cluster: cluster, Target: "site-b", Mode: fsm.Forced}
	s.leavesPending(request, "f1")
	plan := func() preflight.Plan { return preflight.NewPlan(s.state, preflight.Try(s.state, request), s.Evidence) }

	s.Measured = []preflight.Measurement{{BackendID: "default", At: s.Now, Unreadable: []string{"sick"}}}
	wantIn(t, plan(), checkWith("volumes", preflight.Warning, func(v preflight.Volumes) bool {
		return v.Unreadable == 1 && v.Follow+v.Broken+v.Uncopied+v.Unreplicated+v.Missed == 0
	}))
	s.Measured[0].Unreadable = nil
	wantIn(t, plan(), volumes(preflight.Passed, 1, 0, 0))
}
