package preflight_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const cluster = "east@files"

var hosts = []string{"n1@files", "n2@files"}

// scene is a healthy cluster of two members, whose target site-b is a second behind.
type scene struct {
	preflight.Evidence

	t      *testing.T
	state  *fsm.State
	target *preflight.Measurement
}

func newScene(t *testing.T) *scene {
	t.Helper()
	s := &scene{t: t, state: fsm.NewState()}
	s.Now, s.Live = time.Date(2026, 1, 1, 3, 0, 0, 0, time.UTC), map[string]bool{}
	for _, host := range hosts {
		s.do(fsm.RegisterService{Host: host, Node: host[:2], Cluster: cluster, Targets: []string{"site-b"}})
		s.report(host, "")
		s.Live[host] = true
	}
	s.do(fsm.FinalizeFormat{Format: fsm.PreviousFormat})
	for _, site := range []string{"default", "site-b", "site-c"} {
		s.Nodes = append(s.Nodes, preflight.Node{ID: site, Site: site, Voter: true, Alive: true, LastIndex: 9})
	}
	s.Measured = []preflight.Measurement{{
		BackendID: "site-b", At: s.Now, Reachable: true, Healthy: true, Lag: time.Second, SourceAnswers: true,
		Contact: fsm.Contact{At: fsm.TimeOf(s.Now), LagKnown: true, LagMS: 1000},
	}}
	s.target = &s.Measured[0]
	return s
}

func (s *scene) do(cmd fsm.Command) {
	s.t.Helper()
	if err := s.state.Apply(fsm.Meta{Index: s.state.Index() + 1, At: fsm.TimeOf(s.Now)}, cmd); err != nil {
		s.t.Fatalf("%T: %v", cmd, err)
	}
}

func (s *scene) report(host, problem string) {
	s.do(fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: "default", Error: problem})
}

func (s *scene) create(v fsm.Volume) {
	v.Host, v.ProjectID, v.Size = hosts[0], "p", 1
	s.do(fsm.CreateVolume{Volume: v})
	s.do(fsm.EndOperation{Operation: s.state.Owed(v.Host, 1)[0].ID, Host: v.Host, Epoch: 1})
}

// aMinuteLater lets time pass, and the member measure again.
func (s *scene) aMinuteLater() {
	s.Now = s.Now.Add(time.Minute)
	s.target.At = s.Now
}

// loseUnreported loses the site in use, as only the measurement shows it.
func (s *scene) loseUnreported() {
	s.aMinuteLater()
	s.target.Lag += time.Minute
	s.target.Healthy, s.target.SourceAnswers, s.target.Contact.Down = false, false, true
}

func (s *scene) lose() {
	s.loseUnreported()
	for _, host := range hosts {
		s.report(host, "no such directory")
	}
}

func (s *scene) try(mode fsm.Mode) preflight.Request {
	return preflight.Try(s.state, fsm.RequestFailover{Cluster: cluster, Mode: mode})
}

func (s *scene) plan(mode fsm.Mode) preflight.Plan {
	return preflight.NewPlan(s.state, s.try(mode), s.Evidence)
}

func (s *scene) survey() (primary, target preflight.Outlook) {
	cl, _ := s.state.Cluster(cluster)
	all := preflight.Survey(s.state, s.state, &cl, s.Evidence)
	return all[0], all[1]
}
