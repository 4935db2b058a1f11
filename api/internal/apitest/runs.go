package apitest

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const stepper = "vol1@aa"

// Offer finalizes the newest format, and lets a member announce Nova and some programs.
func (n *Node) Offer(t *testing.T, programs ...fsm.StepOffer) {
	t.Helper()
	n.Upgraded(t)
	n.Do(t, fsm.AnnounceSteps{Host: stepper, Offer: fsm.Offer{Nova: true, Steps: programs}})
}

// ClaimStep lets that member claim the first step that is due.
func (n *Node) ClaimStep(t *testing.T) fsm.StepTask {
	t.Helper()
	r, open := n.Known().OpenRun(ClusterAA)
	if !open {
		r, _ = n.Known().OpenDrill(ClusterAA)
	}
	for i, st := range r.Steps {
		if st.State == fsm.StepDue {
			task := fsm.StepTask{Run: r.ID, Step: i, Attempt: st.Attempt, Host: st.Host, Kind: st.Kind, Name: st.Name}
			n.Do(t, fsm.AssignStep{Task: task, State: st.State, Term: 1, To: stepper})
			task.Attempt, task.Host = st.Attempt+1, stepper
			n.Do(t, fsm.ClaimStep{Task: task})
			return task
		}
	}
	t.Fatalf("no step is due in %+v", r)
	return fsm.StepTask{}
}

// FailStep fails the first step that is due, with the message "no luck".
func (n *Node) FailStep(t *testing.T) {
	t.Helper()
	n.Do(t, fsm.EndStep{Task: n.ClaimStep(t), Failed: true, Message: "no luck"})
}

// Drillable lets the drivers drill, and creates a replicated volume.
func (n *Node) Drillable(t *testing.T) {
	t.Helper()
	n.Upgraded(t)
	n.Report(t, ClusterAA, fsm.Abilities{Drill: true})
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "drilled", ProjectID: Project, Size: 1, Cluster: ClusterAA, Host: stepper, Replicated: true}})
	n.Locate(t)
}

// TestDrill ends the copy and the forecast of the open drill, with some findings.
func (n *Node) TestDrill(t *testing.T, found ...fsm.DrilledVolume) {
	t.Helper()
	task := n.ClaimStep(t)
	drill, _ := n.Known().OpenDrill(ClusterAA)
	all := preflight.CoverageOf(n.Known(), &drill)
	drillable := fsm.DrillableCount{Total: all.Replicated, Disks: all.Disks}
	n.Do(t, fsm.ReportDrill{Task: task, Chosen: len(found), Volumes: found, Drillable: drillable}, fsm.EndStep{Task: task})
	task, staying := n.ClaimStep(t), fsm.Stragglers{Count: 2, Named: []fsm.Straggler{{ID: "plain", Why: "it is not replicated"}}}
	n.Do(t, fsm.ReportDrill{Task: task, StayingVolumes: staying, StayingServers: staying}, fsm.EndStep{Task: task})
}
