package apitest

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Failover returns the failover of the cluster that has not ended.
func (n *Node) Failover() (f fsm.Failover, ok bool) {
	n.View(func(s *fsm.State) { f, ok = s.Unfinished(ClusterAA) })
	return f, ok
}

// Finish completes the cluster's unfinished failover on behalf of the members and the
// leader. The executor finds the old site in the given state.
func (n *Node) Finish(t *testing.T, left fsm.OldSiteState) {
	t.Helper()
	f, ok := n.Failover()
	if !ok {
		return
	}
	n.Claim(t)
	n.View(func(s *fsm.State) { f, _ = s.Failover(f.ID) })
	n.Do(t, fsm.FailoverCompleted{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, OldSite: left})
	for _, m := range f.Members {
		n.Switched(t, m.Host, "")
	}
	n.Do(t, fsm.FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: 1})
}

// Claim advances an unfinished failover to a claimed promotion.
func (n *Node) Claim(t *testing.T) {
	t.Helper()
	f, _ := n.Failover()
	for _, m := range f.Members {
		if m.State == fsm.MemberStateWaiting {
			n.Do(t, fsm.MemberDrained{Failover: f.ID, Attempt: f.Attempt, Host: m.Host})
		}
	}
	n.Do(t, fsm.Assign{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Executor: f.Members[0].Host, Term: 1})
	n.Do(t, fsm.Claim{Failover: f.ID, Attempt: f.Attempt + 1, Host: f.Members[0].Host})
}

// Switched reports how a member's driver took the committed site.
func (n *Node) Switched(t *testing.T, host, problem string) {
	t.Helper()
	var cl fsm.Cluster
	n.View(func(s *fsm.State) { cl, _ = s.Cluster(ClusterAA) })
	n.Do(t, fsm.MemberSwitched{Host: host, Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Error: problem})
}

// Work completes every pending operation of the services.
func (n *Node) Work(t *testing.T) {
	t.Helper()
	n.End(t, fsm.EndOperation{Size: 3})
}

// End ends every pending operation of the services in the same way.
func (n *Node) End(t testing.TB, end fsm.EndOperation) {
	t.Helper()
	var ends []fsm.Command
	n.View(func(s *fsm.State) {
		for svc := range s.Services() {
			cl, _ := s.Cluster(svc.ClusterName())
			for _, op := range s.Owed(svc.Host, 1000) {
				end.Operation, end.Host, end.Epoch = op.ID, svc.Host, cl.Epoch
				ends = append(ends, end)
			}
		}
	})
	n.Do(t, ends...)
}

// Locate ends every operation that the services owe, with a place for the volume.
func (n *Node) Locate(t testing.TB) {
	t.Helper()
	n.End(t, fsm.EndOperation{Update: fsm.VolumeUpdate{ProviderLocation: "/dev/v"}})
}

// Upgraded finalizes the newest format, and lets every driver offer all optional calls.
func (n *Node) Upgraded(t testing.TB) {
	t.Helper()
	if n.Known().Format() < fsm.Format {
		n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
	}
	for cl := range n.Known().Clusters() {
		n.Report(t, cl.Name, fsm.Abilities{
			Images: true, Revert: true, ManageSnapshots: true, GroupSnapshots: true,
			Blocks: true, Stores: []fsm.BackupStore{{Name: "backups", Service: "cinder.backup.drivers.posix.PosixBackupDriver"}},
		})
	}
}

// Report lets every member of a cluster report what its driver can do.
func (n *Node) Report(t testing.TB, cluster string, able fsm.Abilities) {
	t.Helper()
	for svc := range n.Known().Members(cluster) {
		n.Do(t, fsm.ReportAbilities{Host: svc.Host, Abilities: able})
	}
}
