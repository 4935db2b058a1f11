package servers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// batch bounds the servers in one entry of the log.
const batch = 64

func (w *work) refresh() { w.state = w.Log.Applied() }

// takeChanges returns the records that have changed, by [fsm.ReportServers.For]. Other runs that
// list a server learn what is sent for it.
func (w *work) takeChanges() map[string][]fsm.RunServer {
	changed := map[string][]fsm.RunServer{}
	for _, t := range w.trips {
		if t.RunServer == t.saved {
			continue
		}
		if t.saved = t.RunServer; !t.borrowed {
			changed[""] = append(changed[""], t.RunServer)
		}
		for _, run := range t.sharers {
			if t.Sent != "" {
				changed[run] = append(changed[run], t.RunServer)
			}
		}
	}
	return changed
}

// save commits the changes.
func (w *work) save(ctx context.Context) error {
	changed := w.takeChanges()
	for _, run := range slices.Backward(slices.Sorted(maps.Keys(changed))) { // its own last: after a crash, that one is read
		for some := range slices.Chunk(changed[run], batch) {
			if err := w.propose(ctx, w.report(run, some)); err != nil {
				return fmt.Errorf("record servers: %w", err)
			}
		}
	}
	w.refresh()
	return ctx.Err()
}

// report omits what the log cannot take before an upgrade is finalized.
func (w *work) report(run string, records []fsm.RunServer) fsm.Command {
	cmd := fsm.ReportServers{Task: w.task, Servers: records, For: run}
	if w.state.Supports(cmd) != nil {
		for i := range records {
			records[i].LostZone, records[i].VolumeRoot = "", false
		}
	}
	return cmd
}

// propose repeats a command under one request id, so that a late copy cannot undo a newer report.
func (w *work) propose(ctx context.Context, cmd fsm.Command) error {
	request := fmt.Sprintf("servers/%d/%d/%d/%d", w.run.RequestedIn, w.task.Step, w.task.Attempt, w.requests.Add(1))
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		_, err := w.Log.Propose(ctx, request, cmd)
		_, refused := errors.AsType[*fsm.Refusal](err)
		if err == nil || refused && !errors.Is(err, fsm.ErrNoLeader) || pause(ctx, minPause) != nil {
			return err
		}
	}
}
