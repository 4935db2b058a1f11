package worker_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A driver may answer a call that it does not know in any way, or end. The agent therefore
// never makes an optional call that the driver does not declare.
func TestUndeclaredCallsAreNeverMade(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		lacks func(*driverhost.Capabilities)
		ask   func(*node)
		heard []string // calls after the start
	}{
		"failover": {
			lacks: func(c *driverhost.Capabilities) { *c = driverhost.Capabilities{} },
			ask:   func(n *node) { n.promote(fsm.Forced) },
		},
		"failover_completed": {
			lacks: func(c *driverhost.Capabilities) { c.ActiveActive = false },
			ask:   func(n *node) { n.switchTo("f") },
		},
		"demote": {
			lacks: func(c *driverhost.Capabilities) { c.Demote, c.Reprotect = false, false },
			ask: func(n *node) {
				request := fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Planned, Attached: true}
				if _, err := n.apply("", request); fsm.CodeOf(err) != fsm.ErrInvalid {
					n.tb.Errorf("RequestFailover = %v", err)
				}
				n.must(fsm.MemberSwitched{Host: otherHost, Epoch: 1, ActiveBackendID: "default"}) // its driver can
				n.promote(fsm.Planned)
			},
		},
		"groups": {
			lacks: func(c *driverhost.Capabilities) { c.Groups = false },
			ask: func(n *node) {
				replicated := []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}
				n.must(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t", ExtraSpecs: replicated}},
					fsm.CreateGroupType{Type: fsm.GroupType{ID: "gt", Name: "gt", Specs: []fsm.KeyValue{{Key: "consistent_group_replication_enabled", Value: "<is> True"}}}},
					fsm.CreateGroup{Group: fsm.Group{ID: "g", Name: "g", GroupType: "gt", VolumeTypes: []string{"t"}, Cluster: clusterName}},
					fsm.SetGroupReplication{ID: "g", Enabled: true})
				request := fsm.RequestFailover{ID: "f", Cluster: clusterName, Group: "g", Target: "site-b", Mode: fsm.Forced}
				if _, err := n.apply("", request); fsm.CodeOf(err) != fsm.ErrInvalid {
					n.tb.Errorf("RequestFailover = %v", err)
				}
				n.must(fsm.MemberSwitched{Host: otherHost, Epoch: 1, ActiveBackendID: "default"}, request) // its driver can
				synctest.Wait()
				n.assign("f", hostName)
			},
		},
		"copy": {
			lacks: func(c *driverhost.Capabilities) { c.Copy = false },
			ask: func(n *node) {
				n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "copy", Size: 1, Host: hostName, SourceVolumeID: "v"}})
			},
		},
		"manage": {
			lacks: func(c *driverhost.Capabilities) { c.Manage = false },
			ask: func(n *node) {
				n.must(fsm.ManageVolume{Volume: fsm.Volume{ID: "w", Host: hostName, Reference: "lun"}}, fsm.UnmanageVolume{ID: "v"})
				if got, err := n.host.Manageable(n.tb.Context(), clusterName, "", 10); err == nil {
					n.tb.Errorf("Manageable = %v", got)
				}
			},
		},
		"retype": {
			lacks: func(c *driverhost.Capabilities) { c.Retype = false },
			ask:   func(n *node) { n.must(retypes()...) },
		},
		"reprotect": {
			lacks: func(c *driverhost.Capabilities) { c.Reprotect = false },
			ask: func(n *node) {
				n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
				n.assign("f", otherHost)
				n.must(fsm.Claim{Failover: "f", Attempt: 1, Host: otherHost})
				n.must(fsm.FailoverCompleted{Failover: "f", Attempt: 1, ClaimIndex: n.failover("f").ClaimIndex, OldSite: fsm.OldSiteOpen},
					fsm.MoveOperations{From: otherHost, To: hostName, Term: 1})
			},
			heard: []string{"completed site-b@2"},
		},
	}
	for name, test := range tests {
		bubble(t, name, func(t *testing.T) {
			d := newDriver()
			test.lacks(&d.can)
			n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
				svc.Targets = nil // a service with targets does not start without failover
			})
			n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
			n.lease.grant()
			synctest.Wait()
			n.create("v")
			before := len(n.heard())
			test.ask(n)
			time.Sleep(time.Second)
			synctest.Wait()
			if got := n.heard()[before:]; !slices.Equal(got, test.heard) {
				t.Errorf("the driver got the calls %q, want %q", got, test.heard)
			}
		})
	}
}
