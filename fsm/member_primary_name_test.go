package fsm_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestNamePrimary(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.NamePrimary{Cluster: dev, Name: "fra1"})
	equal(t, "name", restored(t, l.s).PrimaryName(dev), "fra1")
	equal(t, "name in another cluster", l.s.PrimaryName(lone), "")
	equal(t, "active site", l.cluster(dev).ActiveBackendID, fsm.DefaultBackendID)

	l.refused(fsm.NamePrimary{Cluster: "none", Name: "fra1"}, fsm.ErrNotFound)
	l.refused(fsm.NamePrimary{Cluster: dev, Name: "site-c"}, fsm.ErrConflict)
	for _, name := range []string{"a b", "-a", "a;b", strings.Repeat("a", 64)} {
		l.refused(fsm.NamePrimary{Cluster: dev, Name: name}, fsm.ErrInvalid)
	}

	// The target of one cluster may be the primary site of another.
	l.do(fsm.NamePrimary{Cluster: lone, Name: "site-c"})

	l.do(fsm.NamePrimary{Cluster: dev, Name: fsm.DefaultBackendID})
	equal(t, "removed name", l.s.PrimaryName(dev), "")
}

func TestLaterTargetTakesTheNameOfThePrimary(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.NamePrimary{Cluster: dev, Name: "fra1"})
	l.do(fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev, Targets: []string{"site-b", "fra1"}})
	equal(t, "name", l.s.PrimaryName(dev), "")
}

func TestRestoreBringsBackOnlyAMissingPrimaryName(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.NamePrimary{Cluster: dev, Name: "fra1"}, fsm.NamePrimary{Cluster: lone, Name: "fra1"})
	saved := backup(t, l.s)
	l.do(fsm.NamePrimary{Cluster: dev}, fsm.NamePrimary{Cluster: lone, Name: "fra2"})
	l.do(l.upload(saved))
	equal(t, "missing name", l.s.PrimaryName(dev), "fra1")
	equal(t, "newer name", l.s.PrimaryName(lone), "fra2")
}
