package instances

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// maxReportSize bounds the bytes of the records in one entry of the log.
	maxReportSize = fsm.MaxEntry / 2
	// recordOverhead is more than the bytes of a record without its free texts.
	recordOverhead = 256
)

// ownRun is the value of [fsm.ReportServers.For] that means the reporting run. It sorts before every run id.
const ownRun = ""

func (w *stepWorker) refreshState() { w.state = w.Log.Applied() }

// takeChanges returns the records that have changed, by [fsm.ReportServers.For]. Other runs that
// list a server learn what is sent for it. The record of a server with a job may be incomplete.
func (w *stepWorker) takeChanges() map[string][]fsm.RunServer {
	changed := map[string][]fsm.RunServer{}
	for _, t := range w.tracked {
		if t.hasJob() || t.RunServer == t.committed {
			continue
		}
		t.committed = t.RunServer
		if !t.peerOnly {
			changed[ownRun] = append(changed[ownRun], t.RunServer)
		}
		for _, run := range t.sharedWith {
			if t.Sent != "" {
				changed[run] = append(changed[run], t.RunServer)
			}
		}
	}
	return changed
}

// commitRecords writes the changed records to the log, and refreshes the state.
func (w *stepWorker) commitRecords(ctx context.Context) error {
	changed := w.takeChanges()
	w.refreshState()
	if err := w.commitFault(ctx); err != nil {
		return fmt.Errorf("record what the step waits for: %w", err)
	}

	// A successor reads this run's records. They come last, so that the peers have all that it finds.
	for _, run := range slices.Backward(slices.Sorted(maps.Keys(changed))) {
		if err := w.reportRecords(ctx, run, changed[run]); err != nil {
			return err
		}
	}
	w.refreshState()
	return ctx.Err()
}

// reportRecords writes records in as few entries as possible, because each makes every node copy the run's list.
func (w *stepWorker) reportRecords(ctx context.Context, run string, records []fsm.RunServer) error {
	_, most := w.state.ServerLimits()
	for len(records) > 0 {
		count := 0
		for size := 0; count < min(len(records), most) && size < maxReportSize; count++ {
			size += recordSize(&records[count])
		}
		cmd := fsm.ReportServers{Task: w.task, Servers: records[:count], For: run, Fault: w.committedFault}
		if err := w.propose(ctx, cmd); err != nil {
			return fmt.Errorf("record servers: %w", err)
		}
		records = records[count:]
	}
	return nil
}

func recordSize(r *fsm.RunServer) int {
	size := recordOverhead
	for _, text := range []string{r.ID, r.Name, r.Project, r.Host, r.NewHost, r.Mark, r.Problem, r.LostZone, r.Detach, r.Tasks} {
		size += len(text)
	}
	return size
}

// commitFault tells operators what the step waits for, if that has changed.
func (w *stepWorker) commitFault(ctx context.Context) error {
	cmd := fsm.ReportServers{Task: w.task, Fault: w.currentFault()}
	if cmd.Fault != w.committedFault {
		w.committedFault = cmd.Fault
		return w.propose(ctx, cmd)
	}
	return nil
}

// propose repeats a command under one request id, so that a late copy cannot undo a newer report.
func (w *stepWorker) propose(ctx context.Context, cmd fsm.Command) error {
	request := fmt.Sprintf("servers/%d/%d/%d/%d", w.run.RequestedIn, w.task.Step, w.task.Attempt, w.requests.Add(1))
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	return w.await(func() error { return proposeUntilDecided(ctx, w.Log, request, cmd) })
}

func proposeUntilDecided(ctx context.Context, log Log, request string, cmd fsm.Command) error {
	for {
		_, err := log.Propose(ctx, request, cmd)
		_, refused := errors.AsType[*fsm.Refusal](err)
		permanent := refused && !errors.Is(err, fsm.ErrNoLeader)
		if err == nil || permanent {
			return err
		}
		if interrupted := pause(ctx, minPause); interrupted != nil {
			return err // more informative than the context's error
		}
	}
}
