package fsm_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// remove returns the command that the leader proposes for an operator after the service's
// lease has expired.
func (l *log) remove(host string) fsm.DeleteService {
	return fsm.DeleteService{Host: host, Term: l.term, Registered: l.service(host).Registered}
}

// A service can be removed only if nothing depends on it. The refusal names the
// dependency.
func TestServiceIsRemovedOnceNothingDependsOnIt(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		before func(*log)
		host   string
		code   fsm.Code
		says   string
	}{
		"unfinished operations of the last member": {
			before: func(l *log) { l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: lone}}) },
			host:   lone, code: fsm.ErrConflict, says: "owes volume operations",
		},
		"volumes of the last member": {
			before: func(l *log) {
				l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: lone}})
				l.finishOps(lone)
			},
			host: lone, code: fsm.ErrConflict, says: "1 volume",
		},
		"a driver that cannot be ended": {
			before: func(l *log) { l.do(fsm.ReportStuck{Host: n1, Stuck: true}) },
			host:   n1, code: fsm.ErrConflict, says: "cannot be ended",
		},
		"an unfinished failover":           {before: (*log).asks, host: n1, code: fsm.ErrFailingOver, says: "f1"},
		"volumes that other members serve": {before: func(l *log) { l.volume("v", true) }, host: n1},
		"nothing":                          {host: lone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			if tc.before != nil {
				tc.before(l)
			}
			if tc.code == "" {
				l.do(l.remove(tc.host))
				equal(t, "the service", l.service(tc.host).Host, "")
				return
			}
			if r := l.refusal(l.remove(tc.host), tc.code); !strings.Contains(explain.Refusal(r), tc.says) {
				t.Errorf("%q does not contain %q", explain.Refusal(r), tc.says)
			}
		})
	}
}

// A late removal spares a service that has been registered again.
func TestLateRemovalSparesTheServiceThatHasComeBack(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	late := l.remove(n3)
	l.do(late, fsm.RegisterService{Host: n3, Node: "node3", Cluster: "other@files"})
	l.refused(late, fsm.ErrConflict)
	equal(t, "its cluster", l.service(n3).Cluster, "other@files")
	l.do(fsm.RegisterService{Host: n3, Node: "node3", Cluster: "other@files", Targets: []string{"site-b"}})
	l.do(l.remove(n3)) // an update of the service is not a new registration
}

// A cluster, its epoch and the bindings of its sites can be removed once it has no
// service, volume, group or failover. The refusal names what is left.
func TestClusterIsRemovedOnceNothingDependsOnIt(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.binds()
	l.volume("v", true)
	l.failsOver("f1", "site-b")
	says := func(part string, code fsm.Code) {
		t.Helper()
		if r := l.refusal(fsm.RemoveCluster{Cluster: dev}, code); !strings.Contains(explain.Refusal(r), part) {
			t.Errorf("%q does not contain %q", explain.Refusal(r), part)
		}
	}
	says(n1, fsm.ErrConflict)
	l.ask("f2", "default")
	says("f2", fsm.ErrFailingOver)
	l.do(fsm.AbortFailover{ID: "f2"})
	for _, host := range []string{n1, n2, n3} {
		l.do(fsm.DeleteService{Host: host, Term: l.term, Lost: true})
	}
	says("1 volume", fsm.ErrConflict)
	l.do(fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev})
	l.do(fsm.DeleteVolume{ID: "v"})
	l.tell()
	l.finishOps(n1)
	l.group("g", "replication")
	l.do(fsm.DeleteService{Host: n1, Term: l.term, Lost: true})
	says("groups", fsm.ErrConflict)
	l.do(fsm.DeleteGroup{ID: "g"})
	if _, bound := l.s.Site(dev, "default"); !bound || l.cluster(dev).Epoch == 1 {
		t.Fatal("the cluster has no site or epoch to forget")
	}
	l.do(fsm.RemoveCluster{Cluster: dev})
	if _, bound := l.s.Site(dev, "default"); bound || l.cluster(dev).Name != "" {
		t.Errorf("the cluster still exists: %+v", l.cluster(dev))
	}
	l.refused(fsm.RemoveCluster{Cluster: dev}, fsm.ErrNotFound)
	l.do(fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev})
	equal(t, "epoch of a new cluster of the same name", l.cluster(dev).Epoch, 1)
}

// passing creates a cluster with one service, adopts its storage, and removes the service
// and the cluster.
func (g *generator) passing(s *fsm.State) fsm.Command {
	const cluster, host = "passing@files", "node5@files"
	cl, known := s.Cluster(cluster)
	svc, has := s.Service(host)
	site, ahead := s.Ahead(cluster)
	switch {
	case g.odds(8):
		return fsm.RemoveCluster{Cluster: pick(g, cluster, g.clusterName())}
	case !known:
		return fsm.RegisterService{Host: host, Node: "node5", Cluster: cluster}
	case !has:
		return fsm.RemoveCluster{Cluster: cluster}
	case ahead:
		return fsm.AdoptCluster{Cluster: cluster, ActiveBackendID: "default", Epoch: g.off(site.Seen.Epoch), Claim: site.Seen.Claim}
	case cl.Epoch == 1:
		return fsm.ReportSites{Host: host, Sites: []fsm.SiteReport{{BackendID: "default", Identity: cluster, Epoch: 9, Claim: 3, InUse: true, SinceEpoch: 9, SinceClaim: 3}}}
	}
	return fsm.DeleteService{Host: host, Term: g.off(g.term), Registered: g.off(svc.Registered), Lost: g.odds(4)}
}
