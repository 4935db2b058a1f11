package failover

import (
	"cmp"
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// A fenced host returns in this order, so that it starts no guest before Nova has cleaned it up:
//
//  1. Its guard confirms that the old guests are gone.
//  2. The guard starts nova-compute, which removes the evacuated instances, and works off its queue.
//  3. nova-compute sends heartbeats, and Nova agrees to mark the host as up.
//  4. The guard is readmitted.

// heartbeatsOfAStart is how many heartbeats a fenced host must send. The first comes before its queue is empty.
const heartbeatsOfAStart = 2

// hostWait says why a host is not in service yet. The reason is empty if only its readmission is left.
type hostWait struct {
	host, reason string
	endsSoon     bool // the host is alive, and probably needs no operator
}

// hostProgress is what the command has seen of one host.
type hostProgress struct {
	isWatched  bool
	updatedAt  time.Time // as Nova last showed it
	heartbeats int

	refusal   string // Nova's last answer to the request to mark the host as up
	refusedAt time.Time
}

func (r *hostReturn) progressOf(host string) *hostProgress {
	if r.progress[host] == nil {
		r.progress[host] = &hostProgress{}
	}
	return r.progress[host]
}

// advance takes a host one step further.
func (r *hostReturn) advance(ctx context.Context, h absentHost) (hostWait, error) {
	if h.isFenced() {
		if wait, err := r.startCompute(ctx, h); err != nil || wait.reason != "" {
			return wait, err
		}
	}
	switch {
	case h.nova.Name == "", h.nova.Up:
		return hostWait{}, nil
	case h.nova.ForcedDown && h.nova.Reporting:
		return r.markUp(ctx, h)
	}
	if r.queuedOn[h.name] {
		return harmfulQueueWait(h.name, "and then start nova-compute there"), nil
	}
	return hostWait{host: h.name, reason: "nova-compute does not run there: start the host, and that service"}, nil
}

func harmfulQueueWait(host, afterwards string) hostWait {
	return hostWait{host: host, reason: "a request in its queue may harm a recovered instance: " +
		"run '" + explain.PurgeQueues(host) + "', " + afterwards}
}

// startCompute waits for new heartbeats, because Nova calls a host up for a minute after on_fence has stopped it.
func (r *hostReturn) startCompute(ctx context.Context, h absentHost) (hostWait, error) {
	const checkGuard = "start the host, and check 'systemctl status lockstep-guard' there"
	guard := h.guard
	progress := r.progressOf(h.name)
	switch {
	case guard.Down:
		return hostWait{host: h.name, reason: "its guard does not respond: " + checkGuard}, nil
	case !guard.Confirmed && !guard.StartsCompute:
		return hostWait{host: h.name, reason: "its guard has not confirmed the fence: " + cmp.Or(guard.Problem, checkGuard)}, nil
	case guard.Confirmed && h.nova.Name == "":
		return hostWait{}, nil
	}

	starting := hostWait{host: h.name, reason: "its guard has yet to start nova-compute", endsSoon: true}
	if !guard.StartsCompute && !r.queuedOn[h.name] {
		return starting, r.client.StartCompute(ctx, h.name)
	}
	if !guard.Confirmed {
		return starting, nil
	}

	// A heartbeat does not show that a queue is empty. For a harmful request, only the operator can say so.
	if r.queuedOn[h.name] {
		return harmfulQueueWait(h.name, "start nova-compute there, and run 'lockstep guard readmit "+h.name+" --queues-emptied'"), nil
	}

	progress.countHeartbeat(h.nova.UpdatedAt)
	if progress.heartbeats >= heartbeatsOfAStart {
		return hostWait{}, nil
	}
	starting.reason = "nova-compute does not send heartbeats yet: " +
		cmp.Or(guard.Problem, "if that lasts, start it there, and check on_readmit in guard.yaml")
	return starting, nil
}

func (p *hostProgress) countHeartbeat(updatedAt time.Time) {
	if p.isWatched && updatedAt.After(p.updatedAt) {
		p.heartbeats++
	}
	p.isWatched = true
	p.updatedAt = updatedAt
}

// markUp asks Nova once for each heartbeat. Nova refuses until nova-compute has restarted, and has removed the
// evacuated instances.
func (r *hostReturn) markUp(ctx context.Context, h absentHost) (hostWait, error) {
	progress := r.progressOf(h.name)
	if progress.refusal == "" || h.nova.UpdatedAt.After(progress.refusedAt) {
		err := r.client.MarkHostUp(ctx, h.name)
		if err == nil {
			r.Err.Printf("compute host %s is up in Nova\n", h.name)
			r.nextCheck = time.Time{}
			return hostWait{}, nil
		}
		if term.ExitCode(err) != term.ExitRefused {
			return hostWait{}, err
		}
		progress.refusal = err.Error()
		progress.refusedAt = h.nova.UpdatedAt
	}
	return hostWait{host: h.name, reason: progress.refusal, endsSoon: h.isFenced()}, nil
}
