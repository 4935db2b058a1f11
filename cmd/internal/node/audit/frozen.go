package audit

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// ended identifies the end of a failover or a run. A deployment that was recovered from an older copy
// may end a failover again, at another time.
type ended struct {
	failover, run string
	at            fsm.Time
	abridged      bool
}

// freeze records each failover that has ended and is not in the files yet. If a write fails, the next call tries
// that failover again.
func (w *writer) freeze() error {
	if w.cfg.State == nil {
		return nil
	}

	w.findFrozen()
	var fresh []fsm.Failover
	for f := range w.cfg.State().Failovers(0) {
		if f.Phase.Terminal() && !w.frozen[ended{failover: f.ID, at: f.FinishedAt}] {
			fresh = append(fresh, f)
		}
	}

	for _, f := range slices.Backward(fresh) { // the oldest first
		text, err := api.FailoverRecord(&f)
		if err != nil {
			return err
		}
		end := &End{Failover: f.ID, Phase: f.Phase, SHA256: hashOf(text)}
		if err := w.put(Record{At: f.FinishedAt.Time(), Ended: end}); err != nil {
			return err
		}

		w.frozen[ended{failover: f.ID, at: f.FinishedAt}] = true
		w.cfg.Logger.Info("recorded end of failover", "failover", f.ID, "phase", f.Phase, "sha256", end.SHA256)
	}

	return w.freezeRuns()
}

// findFrozen reads from the files which failovers and runs they hold, once.
func (w *writer) findFrozen() {
	if w.frozen != nil {
		return
	}
	records, err := Ends(w.dir)
	runs, errRuns := RunEnds(w.dir)
	if err := cmp.Or(err, errRuns); err != nil { // then it may record an end twice
		w.cfg.Logger.Warn("audit files not read completely", "dir", w.dir, "error", err)
	}
	w.frozen = make(map[ended]bool, len(records))
	for _, r := range records {
		w.frozen[ended{failover: r.Ended.Failover, at: fsm.TimeOf(r.At)}] = true
	}
	for _, r := range runs {
		w.frozen[ended{run: r.Outcome.Run, at: fsm.TimeOf(r.At), abridged: r.Outcome.State == abridged}] = true
	}
}

// Ends returns the records of failovers that have ended, the oldest first. It leaves out
// records that were changed.
func Ends(dir string) (ends []Record, err error) {
	return containing(dir, `"ended":{`, func(r *Record) bool { return r.Ended != nil })
}

// containing returns the unchanged records that match, the oldest first. Their lines contain a text.
func containing(dir, text string, matches func(*Record) bool) (found []Record, err error) {
	files, err := Files(dir)
	if err != nil {
		return nil, err
	}
	for _, path := range files {
		err = errors.Join(err, read(path, func(line []byte) {
			if !bytes.Contains(line, []byte(text)) {
				return // parsing every line would take long
			}
			if r, err := parse(line); err == nil && matches(&r) {
				found = append(found, r)
			}
		}))
	}
	return found, err
}
