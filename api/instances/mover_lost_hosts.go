package instances

import (
	"context"
	"fmt"
	"time"
)

// forceDownRequest is the last request to force a host down.
type forceDownRequest struct {
	endedAt time.Time // zero until Nova has answered
	err     error
}

// isOver reports whether the request may be repeated. After a success, a list of hosts may still be older than it.
func (r *forceDownRequest) isOver() bool {
	wait := requestTimeout
	if r.err != nil {
		wait = time.Second
	}
	return !r.endedAt.IsZero() && time.Since(r.endedAt) >= wait
}

// awaitsForceDown reports whether Nova still calls a lost host up that has missed a heartbeat.
func (w *stepWorker) awaitsForceDown(name string) bool {
	return w.isMove() && w.hostLost(name) && w.hosts.byName[name].Up && w.hosts.missed[name] && !w.hosts.alive[name]
}

// forceDownLostHosts lets Nova evacuate the lost hosts that have missed a heartbeat, and keeps its scheduler
// from them. Nova itself would wait a minute.
func (w *stepWorker) forceDownLostHosts(ctx context.Context) {
	if !w.isMove() {
		return
	}
	w.forgetEndedHeartbeats()

	var jobs []*job
	for _, name := range w.lostHostSet.sorted() {
		if last := w.forcedDown[name]; w.awaitsForceDown(name) && (last == nil || last.isOver()) {
			request := &forceDownRequest{}
			if last != nil {
				request.err = last.err
			}
			w.forcedDown[name] = request
			jobs = append(jobs, newJob(nil, func() { w.forceDown(ctx, w.hosts.byName[name], request) }))
		}
	}
	w.runJobs(jobs, slowResponse) // servers keep their order if their hosts are down in the same round
}

func (w *stepWorker) forceDown(ctx context.Context, host Host, request *forceDownRequest) {
	request.err = w.await(func() error { return w.Compute.ForceDown(ctx, host) })
	request.endedAt = time.Now()
	if now, exists := w.hosts.byName[host.Name]; exists && request.err == nil {
		now.Up = false
		w.hosts.byName[host.Name] = now
	}
}

// delayByLostHost keeps a server waiting until Nova would evacuate its host. Only a failure is worth recording.
func (w *stepWorker) delayByLostHost(t *trackedServer) *delay {
	host := t.server.Host
	if !w.awaitsForceDown(host) {
		return nil
	}
	if request := w.forcedDown[host]; request != nil && request.err != nil {
		return &delay{reason: fmt.Sprintf("waits until Nova calls compute host %s down, because forcing that has failed: %.600v", host, request.err)}
	}
	return &delay{}
}
