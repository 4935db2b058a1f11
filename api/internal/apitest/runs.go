package apitest

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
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
	r, _ := n.Known().OpenRun(ClusterAA)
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
