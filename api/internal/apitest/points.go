package apitest

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// PointInstance is the instance of [Node.AddTwoDisks].
const PointInstance = "00000000-0000-4000-8000-0000000000d2"

// AddTwoDisks lets [ClusterAA] take recovery points, and attaches the replicated volumes "data" and "root" to [PointInstance].
func (n *Node) AddTwoDisks(t *testing.T) {
	t.Helper()
	n.Upgraded(t)
	n.Report(t, ClusterAA, fsm.Abilities{Points: true, Drill: true})
	for _, id := range []string{"data", "root"} {
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: id, Name: "db-" + id, ProjectID: Project, Size: 1, Cluster: ClusterAA, Host: stepper, Replicated: true}})
		n.Locate(t)
		n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "of-" + id, VolumeID: id, Instance: PointInstance}})
	}
}

// TakePoint records a point of those volumes that has arrived at all sites.
func (n *Node) TakePoint(t *testing.T, id string, at time.Time) {
	t.Helper()
	cl, _ := n.Known().Cluster(ClusterAA)
	point := fsm.NewPoint{Set: PointInstance, ID: id, Volumes: []string{"data", "root"}}
	report := fsm.PointReport{Set: PointInstance, ID: id, Sites: n.Known().BackendIDs(ClusterAA)}
	n.Do(t,
		fsm.BeginPoints{Host: stepper, Epoch: cl.Epoch, At: fsm.TimeOf(at), Points: []fsm.NewPoint{point}},
		fsm.ReportPoints{Host: stepper, Epoch: cl.Epoch, Reports: []fsm.PointReport{report}})
}

// RenewPoint reports an inspection of the disks of their newest point.
func (n *Node) RenewPoint(t *testing.T, renewal fsm.PointRenewal) {
	t.Helper()
	cl, _ := n.Known().Cluster(ClusterAA)
	renewal.Set = PointInstance
	n.Do(t, fsm.RenewPoints{Host: stepper, Epoch: cl.Epoch, Renewals: []fsm.PointRenewal{renewal}})
}

// TrySave makes one attempt for their open request for a saved point.
func (n *Node) TrySave(t *testing.T, problem string) {
	t.Helper()
	cl, _ := n.Known().Cluster(ClusterAA)
	h := n.Known().PointHistory(ClusterAA, PointInstance)
	r, _ := h.OpenSave()
	n.Do(t,
		fsm.BeginSave{Host: stepper, Epoch: cl.Epoch, Set: h.Set, ID: r.ID},
		fsm.ReportSave{Host: stepper, Epoch: cl.Epoch, Set: h.Set, ID: r.ID, Tries: 1, At: fsm.TimeOf(time.Now()), Problem: problem})
}

// TryRollback reports a try of their open rollback, which ends it unless there is a problem.
func (n *Node) TryRollback(t *testing.T, problem string) {
	t.Helper()
	cl, _ := n.Known().Cluster(ClusterAA)
	r := n.Known().PointHistory(ClusterAA, PointInstance).Rollback
	if !r.IsOpen() {
		t.Fatal("no rollback is open")
	}
	n.Do(t, fsm.ReportRollback{Host: stepper, Epoch: cl.Epoch, Set: PointInstance, KeepAs: r.KeepAs, Volumes: r.Volumes, Problem: problem})
}
