package instances

import (
	"slices"
	"sync"
	"time"
)

// No slow request may hold up the other servers. So the work on one server is a job with its own goroutine, and a
// round waits only briefly for its jobs. A later round collects those that take longer.
//
// One lock guards the [stepWorker] and its servers. The rounds and the jobs hold it all the time, except in
// [stepWorker.unlocked]. The rounds leave a server alone until they have collected its job.

const (
	// jobPatience is how long a round waits for the jobs that it has started.
	jobPatience = 250 * time.Millisecond
	// overdueAfter is when a running job stops counting against [throttle.calls].
	overdueAfter = 2 * slowResponse
)

// job is work that needs Nova.
type job struct {
	server    *trackedServer // nil for work on a host
	do        func()
	ended     chan struct{}
	startedAt time.Time
	isOverdue bool
}

// jobQueue has the jobs that no round has collected yet.
type jobQueue struct {
	waiting []*job
	started []*job
	counted int // the started ones that have neither ended nor become overdue

	goroutines sync.WaitGroup // of the jobs, and of repeated reads
}

func newJob(t *trackedServer, do func()) *job {
	return &job{server: t, do: do, ended: make(chan struct{})}
}

func jobsFor(servers []*trackedServer, do func(*trackedServer)) []*job {
	jobs := make([]*job, len(servers))
	for i, t := range servers {
		jobs[i] = newJob(t, func() { do(t) })
	}
	return jobs
}

func (j *job) hasEnded() bool {
	select {
	case <-j.ended:
		return true
	default:
		return false
	}
}

// The lock is a channel, because a goroutine that waits for a mutex would stop the simulated clock of a test.
func (w *stepWorker) lock()   { w.owner <- struct{}{} }
func (w *stepWorker) unlock() { <-w.owner }

// unlocked lets the others work during a call, which must not use the worker. The caller keeps its own copy of
// the log's state, because some decisions need a state that is older than Nova's answer.
func (w *stepWorker) unlocked(call func()) {
	state := w.state
	w.unlock()
	call()
	w.lock()
	w.state = state
}

// await is [stepWorker.unlocked] for a call that returns an error.
func (w *stepWorker) await(call func() error) (err error) {
	w.unlocked(func() { err = call() })
	return err
}

// awaitValue is [stepWorker.unlocked] for a call that also returns a value.
func awaitValue[T any](w *stepWorker, call func() (T, error)) (value T, err error) {
	w.unlocked(func() { value, err = call() })
	return value, err
}

// runJobs queues jobs, waits for them for a limited time, and collects all jobs that have ended.
func (w *stepWorker) runJobs(jobs []*job, patience time.Duration) {
	var urgent []*job
	for _, j := range jobs {
		if j.server != nil {
			j.server.job = j
		}
		if j.server == nil || j.server.intent != noAction {
			urgent = append(urgent, j)
		} else {
			w.jobs.waiting = append(w.jobs.waiting, j)
		}
	}
	w.jobs.waiting = append(urgent, w.jobs.waiting...)
	w.startJobs()

	if w.hosts.slow { // the next round is a minute away
		patience = CellWait
	}
	timeout := time.After(patience)
	w.unlocked(func() {
		for _, j := range jobs {
			select {
			case <-j.ended:
			case <-timeout:
				return
			}
		}
	})
	w.collectJobs()
}

// startJobs starts as many of the waiting jobs as the throttle allows.
func (w *stepWorker) startJobs() {
	q := &w.jobs
	for len(q.waiting) > 0 && q.counted < w.throttle.calls() {
		j := q.waiting[0]
		q.waiting = q.waiting[1:]
		q.started = append(q.started, j)
		q.counted++
		j.startedAt = time.Now()

		q.goroutines.Go(func() {
			w.lock()
			defer w.unlock()
			w.refreshState()
			j.do()
			close(j.ended)
			if !j.isOverdue {
				q.counted--
			}
			w.startJobs()
		})
	}
}

// collectJobs returns the servers of the ended jobs to the rounds, and replaces the overdue jobs.
func (w *stepWorker) collectJobs() {
	q := &w.jobs
	var collected []*trackedServer
	for _, j := range q.started {
		switch hasEnded := j.hasEnded(); {
		case hasEnded && j.server != nil:
			j.server.leaveJob()
			collected = append(collected, j.server)
		case !hasEnded && !j.isOverdue && time.Since(j.startedAt) >= overdueAfter:
			j.isOverdue = true
			q.counted--
		}
	}
	q.started = slices.DeleteFunc(q.started, (*job).hasEnded)

	w.retryTransientFaults(collected)
	w.startJobs()
}

// finishJobs waits for all jobs. Each request has a deadline.
func (w *stepWorker) finishJobs() {
	for len(w.jobs.started) > 0 {
		ended := w.jobs.started[0].ended
		w.unlocked(func() { <-ended })
		w.collectJobs()
	}
}

func (t *trackedServer) hasJob() bool { return t.job != nil }

func (t *trackedServer) leaveJob() {
	t.job = nil
	if t.missedChange {
		t.missedChange = false
		t.observedAt = time.Time{}
	}
}
