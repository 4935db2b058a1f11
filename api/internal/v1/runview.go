package v1

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// runView returns a run as lists show it, without its servers.
func runView(state *fsm.State, r *fsm.Run) client.Run {
	naming := web.NamingOf(state, r.Cluster)
	v := client.Run{
		ID: r.ID, Cluster: r.Cluster, Kind: string(r.Kind), State: string(r.State), Error: explain.NamedRefusal(runError(r), naming),
		Failover: r.Failover, Target: r.Target, Mode: string(r.Mode), Asked: client.RunOptions(r.Options),
		Reason: r.Reason, RequestedBy: r.RequestedBy, CancelledBy: r.CancelledBy,
		RequestedAt: r.RequestedAt.Time(), FinishedAt: r.FinishedAt.Time(), Index: r.Index,
		FencedHosts: r.Fenced, Counts: map[string]int{}, Naming: naming,
	}

	if isDrill(r) {
		v.Drill = drillView(r, naming)
	}
	if r.Auto != nil {
		v.Policy, v.Evidence = r.Auto.Policy, autoChecks(r.Auto.Checks)
	}
	if r.Mode == fsm.Forced {
		v.LostAt = r.Contact.At.Time()
	}

	for _, st := range r.Steps {
		v.Steps = append(v.Steps, stepView(r, &st, naming))
	}
	for i := range r.Servers {
		v.Counts[string(r.Servers[i].State)]++
	}

	v.Progress = progressOf(r)
	v.Causes = causesOf(r)
	return v
}

// maxCauses bounds the causes in the view of a run, which lists and events have too.
const maxCauses = 20

func causesOf(r *fsm.Run) []client.RunCause {
	var troubled []client.RunServer
	for i := range r.Servers {
		if s := &r.Servers[i]; s.Problem != "" {
			troubled = append(troubled, serverView(s))
		}
	}
	causes := advice.RunCauses(troubled)
	return causes[:min(len(causes), maxCauses)]
}

// progressOf counts the servers that are back. It returns nil for a run without servers.
func progressOf(r *fsm.Run) *client.RunProgress {
	if len(r.Servers) == 0 {
		return nil
	}
	p := &client.RunProgress{}
	for i := range r.Servers {
		s := &r.Servers[i]
		if s.State == fsm.ServerLeft {
			continue
		}
		p.Total++
		if s.State.Settled() && !s.Unreachable {
			p.Back++
		}
		if s.AwaitsTier && !s.State.Terminal() {
			p.AwaitingTier++
		}
	}
	return p
}

// estimateView returns nil for an estimate that is not known.
func estimateView(e instances.Estimate, known bool) *client.Estimate { //nolint:revive // it takes both results of an estimate
	if !known {
		return nil
	}
	v := &client.Estimate{
		Seconds: math.Ceil(e.Time.Seconds()), WithFailover: e.WithFailover,
		Run: e.From.ID, Kind: string(e.From.Kind), RequestedAt: e.From.RequestedAt.Time(), Servers: e.Measured,
	}
	if !isDrill(&e.From) {
		v.Mode = string(e.From.Mode)
	}
	return v
}

// runError returns why a run has ended early or has stopped, or nil.
func runError(r *fsm.Run) *fsm.Refusal {
	if failed := r.FailedSteps(); r.Error == nil && len(failed) > 0 && !isDrill(r) {
		return withServerName(r, r.Steps[failed[0]].Error)
	}
	return withServerName(r, r.Error)
}

// withServerName returns a step's error with the name of its instance. The log has only the ID.
func withServerName(r *fsm.Run, why *fsm.Refusal) *fsm.Refusal {
	const serverArg = 1
	if why == nil || why.Reason != fsm.ServersBehind || len(why.Args) <= serverArg {
		return why
	}
	s, _ := r.Server(why.Args[serverArg])
	if s.Name == "" {
		return why
	}
	named := *why
	named.Args = slices.Clone(why.Args)
	named.Args[serverArg] = fmt.Sprintf("%s (%.8s)", s.Name, s.ID)
	return &named
}

func stepView(r *fsm.Run, st *fsm.Step, naming client.Naming) client.RunStep {
	v := client.RunStep{
		Name: st.Name, Stage: string(st.Kind), State: string(st.State), Executor: st.Host, Attempt: st.Attempt,
		Message:   cmp.Or(explain.NamedRefusal(withServerName(r, st.Error), naming), st.Message),
		RetriedBy: st.RetriedBy, SkippedBy: st.SkippedBy,
		StartedAt: st.StartedAt.Time(), FinishedAt: st.FinishedAt.Time(),
	}
	v.Retries = st.Retries
	if r.Outcome == "" {
		v.WaitsFor = explain.NamedRefusal(withServerName(r, st.Fault), naming)
	}

	switch begins := st.State == fsm.StepDue || st.State == fsm.StepAssigned; {
	case begins && st.Kind == fsm.StepFence && r.FencePending():
		v.State, v.Message = client.StepWaiting, "it begins only while the site is unreachable: see `lockstep auto show "+r.Auto.Policy+"`"
	case begins: // its attempts tell these apart
		v.State = client.StepRunning
	}
	if st.State == fsm.StepDue || st.State == fsm.StepWaiting { // the member of an earlier attempt may be lost
		v.Executor = ""
	}

	for _, a := range st.Attempts {
		v.Attempts = append(v.Attempts, client.StepAttempt{
			Number: a.Number, Executor: a.Host, AssignedAt: a.AssignedAt.Time(), ClaimedAt: a.ClaimedAt.Time(),
			EndedAt: a.EndedAt.Time(), End: string(a.End), Error: explain.NamedRefusal(withServerName(r, a.Error), naming),
		})
	}
	return v
}

func serverView(s *fsm.RunServer) client.RunServer {
	arrivedOn := ""
	if s.State == fsm.ServerFollowed {
		arrivedOn = s.NewHost
	}
	queuedOn := ""
	if s.State == fsm.ServerFollowed && instances.HarmsWhenQueued(s.Tasks) {
		queuedOn = s.Host
	}
	return client.RunServer{
		ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host, NewHost: arrivedOn, QueuedOn: queuedOn, Priority: s.Priority,
		Running: s.Running, Way: string(s.Way), State: string(s.State), Problem: s.Problem, EndedAt: s.EndedAt.Time(),
		Unreachable: s.Unreachable && s.State.Settled(), AwaitsTier: s.AwaitsTier && !s.State.Terminal(), StaysOff: s.StaysOff,
	}
}

// withServers returns a run with its servers, the highest priority first, or a drill with its volumes.
func withServers(state *fsm.State, r *fsm.Run) client.Run {
	v := runView(state, r)
	if isDrill(r) {
		addFindings(v.Drill, r.Drill)
	}
	for _, s := range r.Servers {
		v.Servers = append(v.Servers, serverView(&s))
	}
	slices.SortStableFunc(v.Servers, func(a, b client.RunServer) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Name, b.Name))
	})
	return v
}

// wholeRun returns a run with its servers, and with its record if it has ended.
func wholeRun(state *fsm.State, r *fsm.Run) (v client.Run, err error) {
	v = withServers(state, r)
	v.Record, err = RunRecord(r)
	return v, err
}

// runsOf returns the run of a failover and those that have followed it, oldest first.
func runsOf(state *fsm.State, failover string) (all []client.Run, err error) {
	for r := range state.Runs(0) {
		if r.ID != failover && r.Failover != failover {
			continue
		}
		v, err := wholeRun(state, &r)
		if err != nil {
			return nil, err
		}
		all = append(all, v)
	}
	slices.Reverse(all)
	return all, nil
}

// RunRecord is [Record] for a run.
func RunRecord(r *fsm.Run) ([]byte, error) {
	frozen, ended := r.Frozen()
	if !ended {
		return nil, nil
	}
	return json.Marshal(frozen)
}

// RecordedRun returns the run of a record as GET /v1/runs/{id} shows it.
func RecordedRun(record []byte) ([]byte, error) {
	var r fsm.Run
	if err := json.Unmarshal(record, &r); err != nil {
		return nil, fmt.Errorf("record of a run: %w", err)
	}
	return json.Marshal(withServers(fsm.NewState(), &r))
}

// findFailover returns a failover, or makes one up for a run that has not begun its own. So a
// client that knows no runs can follow every request to its end.
func findFailover(state *fsm.State, id string) (fsm.Failover, bool) {
	r, _ := state.Run(id)
	step := slices.IndexFunc(r.Steps, func(st fsm.Step) bool { return st.Kind == fsm.StepFailover })
	if step < 0 || r.Failover != "" {
		return state.Failover(id)
	}
	f := fsm.Failover{
		ID: id, Cluster: r.Cluster, From: r.From, Target: r.Target, Mode: r.Mode, Reason: r.Reason, RequestedBy: r.RequestedBy,
		Phase: client.PhasePreparing, Error: runError(&r), RequestedAt: r.RequestedAt, FinishedAt: r.Steps[step].FinishedAt, Index: r.Index,
	}
	if r.Outcome == fsm.RunFailed {
		f.Phase = fsm.Failed
	} else if r.Outcome != "" {
		f.Phase = fsm.Aborted
	}
	return f, true
}
