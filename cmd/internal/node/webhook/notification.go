package webhook

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// notification is an event in the envelope of OpenStack's notifications.
type notification struct {
	MessageID   string `json:"message_id"`
	PublisherID string `json:"publisher_id"`
	Timestamp   string `json:"timestamp"` // UTC, as Python's str(datetime) writes it
	Priority    string `json:"priority"`
	EventType   string `json:"event_type"`
	Payload     any    `json:"payload"`
}

// failoverPayload has the names of the fields of GET /v1/failovers.
type failoverPayload struct {
	Number      uint64    `json:"number"` // counts the events of the deployment
	Cluster     string    `json:"cluster"`
	ID          string    `json:"id"`
	Group       string    `json:"group"`
	From        string    `json:"from"`
	Target      string    `json:"target"`
	Mode        fsm.Mode  `json:"mode"`
	Phase       fsm.Phase `json:"phase"`
	Attempt     uint64    `json:"attempt"`
	Executor    string    `json:"executor"`
	Epoch       uint64    `json:"epoch"`
	Reason      string    `json:"reason"`
	RequestedBy string    `json:"requested_by"`
	Error       string    `json:"error"`
}

// progress is what the events of drills share with those of other runs.
type progress struct {
	Number      uint64       `json:"number"`
	Cluster     string       `json:"cluster"`
	ID          string       `json:"id"`
	State       fsm.RunState `json:"state"`
	Target      string       `json:"target"`
	RequestedBy string       `json:"requested_by"`
	Step        string       `json:"step"`  // empty unless a step has ended
	Error       string       `json:"error"` // of that step, or else of the run
}

func progressOf(number uint64, e *fsm.RunEvent) progress {
	r := &e.Run
	p := progress{
		Number: number, Cluster: r.Cluster, ID: r.ID, State: r.State, Target: r.Target, RequestedBy: r.RequestedBy, Error: explain.Refusal(r.Error),
	}
	if e.Step != nil {
		p.Step, p.Error = e.Step.Name, explain.Refusal(cmp.Or(e.Step.Error, e.Step.Fault))
	}
	return p
}

// runPayload only counts servers. GET /v1/runs/ID lists them.
type runPayload struct {
	progress

	Kind     fsm.RunKind `json:"kind"`
	Failover string      `json:"failover"`
	Servers  int         `json:"servers"`
	Followed int         `json:"servers_followed"`
	Failed   int         `json:"servers_failed"`
}

func newRunPayload(number uint64, e *fsm.RunEvent) runPayload {
	return runPayload{progress: progressOf(number, e), Kind: e.Run.Kind, Failover: e.Run.Failover, Servers: e.Servers, Followed: e.Followed, Failed: e.Failed}
}

// drillPayload only counts volumes. GET /v1/runs/ID lists them.
type drillPayload struct {
	progress

	Scheduled bool `json:"scheduled"`
	Volumes   int  `json:"volumes"`
	Failed    int  `json:"volumes_failed"`
}

func newDrillPayload(number uint64, e *fsm.RunEvent) drillPayload {
	return drillPayload{progress: progressOf(number, e), Scheduled: e.Run.Drill.Scheduled, Volumes: e.Run.Drill.Chosen, Failed: e.Failed}
}

type promisePayload struct {
	targetPayload

	Breach fsm.Breach `json:"breach"`
}

type autoPayload struct {
	Number   uint64          `json:"number"`
	Policy   string          `json:"policy"`
	Mode     fsm.AutoMode    `json:"mode"`
	Clusters []string        `json:"clusters"`
	Target   string          `json:"target"`
	Checks   []fsm.AutoCheck `json:"checks"`
	Command  string          `json:"command"`
}

type clusterPayload struct {
	Number  uint64 `json:"number"`
	Cluster string `json:"cluster"`
}

type targetPayload struct {
	Number    uint64 `json:"number"`
	Cluster   string `json:"cluster"`
	BackendID string `json:"backend_id"`
	Reason    string `json:"reason"` // empty if the target is ready, or keeps its promise
}

type quorumPayload struct {
	Number    uint64 `json:"number"`
	Leader    string `json:"leader"`
	Voters    uint8  `json:"voters"`
	VotersUp  uint8  `json:"voters_up"`
	Tolerance int    `json:"failure_tolerance"` // how many more voters may be lost
}

// encode returns the body for an event. It is the same on every node, so a receiver can
// recognise an event that it gets twice.
func encode(deployment string, e *fsm.Event) ([]byte, error) {
	origin := fmt.Sprintf("lockstep:%s:%d:%d:%d", deployment, e.Number, e.Index, e.At)
	return json.Marshal(notification{
		MessageID: uuid.NewSHA1(uuid.NameSpaceURL, []byte(origin)).String(), PublisherID: "lockstep." + deployment,
		Timestamp: e.At.Time().Format("2006-01-02 15:04:05.000000"),
		Priority:  priority(e), EventType: "lockstep." + e.Kind + "." + e.What, Payload: payload(e),
	})
}

func payload(e *fsm.Event) any {
	switch {
	case e.Failover != nil:
		f := e.Failover
		return failoverPayload{
			Number: e.Number, Cluster: f.Cluster, ID: f.ID, Group: f.Group, From: f.From, Target: f.Target, Mode: f.Mode, Phase: f.Phase,
			Attempt: f.Attempt, Executor: f.Executor, Epoch: f.Epoch, Reason: f.Reason, RequestedBy: f.RequestedBy, Error: explain.Refusal(f.Error),
		}
	case e.Kind == fsm.KindDrill:
		return newDrillPayload(e.Number, e.Run)
	case e.Kind == fsm.KindPromise:
		return promisePayload{targetPayload{e.Number, e.Cluster, e.BackendID, e.Reason}, e.Breach}
	case e.Auto != nil:
		t := e.Auto.Terms
		return autoPayload{e.Number, e.Auto.Name, t.Mode, t.Clusters, t.Target, e.Auto.Checks, explain.ByHand(t, explain.IDs{})}
	case e.Run != nil:
		return newRunPayload(e.Number, e.Run)
	case e.Kind == fsm.KindTarget:
		return targetPayload{e.Number, e.Cluster, e.BackendID, e.Reason}
	case e.Kind == fsm.KindQuorum:
		return quorumPayload{e.Number, e.Quorum.Leader, e.Quorum.Voters, e.Quorum.Up, e.Quorum.Tolerance()}
	}
	return clusterPayload{e.Number, e.Cluster}
}

// priority returns one of the priorities of OpenStack's notifications.
func priority(e *fsm.Event) string {
	switch {
	case e.What == fsm.EventHeld, e.What == string(fsm.Failed), e.What == fsm.EventStepFailed, e.What == string(fsm.RunStopped),
		e.What == string(fsm.AutoRefused), e.What == string(fsm.AutoDue), e.What == string(fsm.AutoActing):
		return "ERROR"
	case e.What == fsm.EventNotReady, e.What == fsm.EventBroken, e.Kind == fsm.KindQuorum && e.Quorum.Tolerance() < 1,
		e.What == fsm.EventStepWaiting, e.Auto != nil && e.What != string(fsm.AutoReady):
		return "WARN"
	}
	return "INFO"
}
