package audit

import (
	"net/http"
	"strconv"

	"github.com/lockstep-storage/lockstep/api"
)

// recovered records the last recovery, unless the files have it. An operator made it while the node was stopped, so
// the record has the command in place of a request's method. A restore through the Raft log is skipped, because its
// request already has a record.
func (w *writer) recovered() error {
	if w.cfg.State == nil {
		return nil
	}
	last, ok := w.cfg.State().Recovered()
	if !ok || last.Committed || last.Incarnation == w.incarnation {
		return nil
	}

	d := api.Decision{
		At: last.At.Time(), User: last.By, Reason: last.Reason, Method: "recover", Path: last.Node, Status: http.StatusOK,
		Asked: map[string]string{"incarnation": strconv.FormatUint(last.Incarnation, 10)},
	}
	if last.Backup {
		d.Method = "snapshot restore"
	}

	// An earlier process may have recorded this recovery already.
	known, err := containing(w.dir, `"incarnation":`, func(r *Record) bool { return r.Method == d.Method && r.Asked.String() == d.Asked.String() })
	if err != nil { // then it may record the recovery twice
		w.cfg.Logger.Warn("audit files not read completely", "dir", w.dir, "error", err)
	}
	if len(known) == 0 {
		if err := w.put(Record{Decision: d}); err != nil {
			return err
		}
	}
	w.incarnation = last.Incarnation
	return nil
}
