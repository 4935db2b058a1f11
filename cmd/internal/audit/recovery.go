package audit

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api"
)

// Recovery names a recovery that began an incarnation of the deployment without a request.
type Recovery struct {
	Incarnation uint64 `json:"incarnation"`
	Node        string `json:"node"`   // that had the copy
	Backup      bool   `json:"backup"` // the copy was a backup, and not the node's own log
}

// String returns the command that has made the recovery.
func (r *Recovery) String() string {
	if r.Backup {
		return "snapshot restore on " + r.Node
	}
	return "recover on " + r.Node
}

// recovered records the last recovery, unless the files have it. A restore through the log has
// the record of its request.
func (w *writer) recovered() error {
	if w.cfg.State == nil {
		return nil
	}
	last, ok := w.cfg.State().Recovered()
	if !ok || last.Committed || last.Incarnation == w.incarnation {
		return nil
	}
	known, err := withField(w.dir, "recovered", func(r *Record) bool { return r.Recovered != nil })
	if err != nil { // then it may record the recovery twice
		w.cfg.Logger.Warn("audit files not read completely", "dir", w.dir, "error", err)
	}
	if !slices.ContainsFunc(known, func(r Record) bool { return r.Recovered.Incarnation == last.Incarnation }) {
		err := w.put(Record{
			Decision:  api.Decision{At: last.At.Time(), User: last.By, Reason: last.Reason},
			Recovered: &Recovery{Incarnation: last.Incarnation, Node: last.Node, Backup: last.Backup},
		})
		if err != nil {
			return err
		}
	}
	w.incarnation = last.Incarnation
	return nil
}
