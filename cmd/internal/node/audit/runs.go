package audit

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Outcome says how a run has ended, or one of its servers, or one attempt at a step.
type Outcome struct {
	Run     string `json:"run"`
	State   string `json:"state"`
	Problem string `json:"problem,omitempty"`

	Step    string `json:"step,omitempty"`
	Attempt uint64 `json:"attempt,omitempty"` // 0 if no member has ended the step
	Member  string `json:"member,omitempty"`

	Server string        `json:"server,omitempty"`
	Name   string        `json:"name,omitempty"`
	Way    fsm.ServerWay `json:"way,omitempty"`

	// Only the record of the run itself has these.
	Failover string `json:"failover,omitempty"`
	SHA256   string `json:"run_sha256,omitempty"` // of [api.RunRecord], in hex
}

// Subject names what has ended.
func (o *Outcome) Subject() string {
	switch {
	case o.Server != "":
		return fmt.Sprintf("server %s (%s)", o.Server, o.Name)
	case o.Attempt > 0:
		return fmt.Sprintf("step %s, attempt %d on %s", o.Step, o.Attempt, o.Member)
	case o.Step != "" && o.Name != "": // a check of a policy
		return o.Step + ": " + o.Name
	case o.Step != "":
		return "step " + o.Step
	case o.State == abridged:
		return "report of drill " + o.Run
	}
	return "end of run " + o.Run
}

// RunEnds is like [Ends] for runs.
func RunEnds(dir string) ([]Record, error) {
	return containing(dir, `"run_sha256":`, func(r *Record) bool { return r.Outcome != nil && r.Outcome.SHA256 != "" })
}

// abridged is the state of the record that proves a drill once the log keeps only [fsm.Run.Abridged].
const abridged = "abridged"

// freezeRuns records each run that has ended and is not in the files yet.
func (w *writer) freezeRuns() error {
	for _, r := range slices.Backward(slices.Collect(w.cfg.State().Runs(0))) {
		if !r.State.Terminal() {
			continue
		}
		if err := cmp.Or(w.freezeRun(&r), w.freezeAbridged(&r)); err != nil {
			return err
		}
	}
	return nil
}

// freezeRun writes the record with the hash last, so a crash may repeat the others, but loses none.
func (w *writer) freezeRun(r *fsm.Run) error {
	key := ended{run: r.ID, at: r.FinishedAt}
	if w.frozen[key] {
		return nil
	}
	text, err := api.RunRecord(r)
	if err != nil {
		return err
	}
	hash := hashOf(text)
	for _, record := range outcomes(r, hash) {
		if err := w.put(record); err != nil {
			return err
		}
	}
	w.frozen[key] = true
	w.cfg.Logger.Info("recorded end of run", "run", r.ID, "state", r.State, "sha256", hash)
	return nil
}

func (w *writer) freezeAbridged(r *fsm.Run) error {
	key := ended{run: r.ID, at: r.FinishedAt, abridged: true}
	if r.Drill == nil || w.frozen[key] {
		return nil
	}
	text, err := api.RunRecord(r.Abridged())
	if err == nil {
		err = w.put(Record{At: r.FinishedAt.Time(), Outcome: &Outcome{Run: r.ID, State: abridged, SHA256: hashOf(text)}})
	}
	w.frozen[key] = err == nil
	return err
}

func outcomes(r *fsm.Run, hash string) (all []Record) {
	add := func(at fsm.Time, o Outcome) {
		o.Run = r.ID
		all = append(all, Record{At: cmp.Or(at, r.FinishedAt).Time(), Outcome: &o})
	}

	if r.Auto != nil {
		for _, c := range r.Auto.Checks {
			add(r.Auto.JudgedAt, Outcome{Step: "check " + c.Name, State: string(fsm.StepDone), Name: c.Message})
			all[len(all)-1].User = r.RequestedBy
		}
	}

	for _, s := range r.Steps {
		last := ""
		for _, a := range s.Attempts {
			last = string(a.End)
			add(a.EndedAt, Outcome{Step: s.Name, Attempt: a.Number, Member: a.Host, State: last, Problem: explain.Refusal(a.Error)})
		}
		if last != string(s.State) {
			add(s.FinishedAt, Outcome{Step: s.Name, State: string(s.State), Problem: explain.Refusal(s.Error)})
			all[len(all)-1].User = s.SkippedBy
		}
	}

	for _, s := range r.Servers {
		add(s.EndedAt, Outcome{Server: s.ID, Name: s.Name, Way: s.Way, State: string(s.State), Problem: s.Problem})
	}

	// The record of the run itself comes last, see freezeRun.
	slices.SortStableFunc(all, func(a, b Record) int { return a.At.Compare(b.At) })
	add(r.FinishedAt, Outcome{State: string(r.State), Problem: explain.Refusal(r.Error), Failover: r.Failover, SHA256: hash})
	return all
}
