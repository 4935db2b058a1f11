package preflight_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestTheNameOfThePrimarySiteFindsItsVoters(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"":     "lockstep cluster site name " + cluster,
		"fra1": "",
		"ams2": "site ams2",
	} {
		s := newScene(t)
		s.Nodes = nil
		for id, site := range map[string]string{"n1": "fra1", "n2": "ams2", "n3": "ams2"} {
			s.do(fsm.RegisterNode{Node: fsm.Node{ID: id, Site: site}})
			s.Nodes = append(s.Nodes, preflight.Node{ID: id, Site: site, Voter: true, Alive: true, LastIndex: 9})
		}
		s.do(fsm.NamePrimary{Cluster: cluster, Name: name})

		_, target := s.survey()
		got := target.NotReady()
		if (got.Err == nil) != (want == "") ||
			(got.Err != nil && (got.Code != preflight.CodeNoSurvivingQuorum || !strings.Contains(got.Err.Error(), want))) {
			t.Errorf("with the name %q: got %s (%v), want %q", name, got.Code, got.Err, want)
		}
	}
}
