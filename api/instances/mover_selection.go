package instances

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

const (
	// maxMovesPerHost limits the servers that leave or enter one host at once. Nova has no such limit: its
	// max_concurrent_builds applies only to new servers. Two more than a host should work on are in the scheduler,
	// or have ended unnoticed.
	maxMovesPerHost = room.ArrivalsAtOnce + 2
	// maxStopsPerHost is higher, because a host only waits while a guest shuts down.
	maxStopsPerHost = 32
	// idleServersPerCall sets how many servers that need no action one round confirms.
	idleServersPerCall = 4
)

// workload counts the servers that a round works on.
type workload struct {
	total   int
	byHost  map[string]int
	perHost int

	spareChecks int // for servers that need no action
}

func (l *workload) add(hosts [2]string) {
	l.total++
	for _, host := range hosts {
		if host != "" {
			l.byHost[host]++
		}
	}
}

func (l *workload) hasRoomOn(hosts [2]string) bool {
	return l.byHost[hosts[0]] < l.perHost && l.byHost[hosts[1]] < l.perHost
}

// workingHosts returns the live host that a server is on, and the other one that it is to go to. Each may be "".
// If Nova's scheduler chooses, the second one is the plan's guess.
func (w *stepWorker) workingHosts(t *trackedServer) (hosts [2]string) {
	if !w.hostLost(t.server.Host) {
		hosts[0] = t.server.Host
	}
	if w.isMove() && t.plannedHost != hosts[0] {
		hosts[1] = t.plannedHost
	}
	return hosts
}

// countWorkingHosts returns how many hosts share the work of the step.
func (w *stepWorker) countWorkingHosts() int {
	sources := hostSet{}
	destinations := hostSet{}
	for _, t := range w.tracked {
		hosts := w.workingHosts(t)
		sources[hosts[0]] = true
		destinations[hosts[1]] = true
	}
	delete(sources, "")
	delete(destinations, "")
	return max(len(sources), len(destinations))
}

// selectActive returns the servers of this round: those that are under way, and then the first of the others that
// nothing delays, as far as the limits allow. Among those, the servers with the fewest setbacks come first.
func (w *stepWorker) selectActive() []*trackedServer {
	load := w.currentWorkload()
	w.judgeHosts(&load)
	w.throttle.isFull = false

	var active, retries []*trackedServer
	for _, t := range w.tracked {
		switch {
		case t.done || t.hasJob() || t.intent != noAction || t.postponed():
		case t.setbacks > 0 && !t.isUnderWay:
			retries = append(retries, t)
		case w.takePlace(t, &load):
			active = append(active, t)
		}
	}

	slices.SortStableFunc(retries, func(a, b *trackedServer) int { return cmp.Compare(a.setbacks, b.setbacks) })
	for _, t := range retries {
		if w.takePlace(t, &load) {
			active = append(active, t)
		}
	}
	w.throttle.working = load.total
	return active
}

// takePlace reports whether a server is active in this round, and then counts it.
func (w *stepWorker) takePlace(t *trackedServer, load *workload) bool {
	// Check the limits first, because that is cheap.
	needsPlace := !t.isUnderWay && !t.needsNoAction
	switch {
	case t.isUnderWay:
	case t.needsNoAction && load.spareChecks == 0:
		return false
	case t.needsNoAction:
		load.spareChecks--
	case load.total >= int(w.throttle.limit):
		w.throttle.isFull = w.throttle.isFull || load.hasRoomOn(w.workingHosts(t))
		t.queue()
		return false
	case !load.hasRoomOn(w.workingHosts(t)):
		t.queue()
		return false
	}

	if d := w.delayOf(t); d != nil {
		t.isUnderWay = false
		t.applyDelay(d)
		return false
	}

	if needsPlace {
		load.add(w.workingHosts(t))
	}
	t.admit()
	t.sharedWith = w.sharingRuns(t)
	w.mergePeerRecords(t)
	return true
}

// currentWorkload counts the servers that are under way. One that is postponed or has arrived frees its place.
// One that Nova already works on for a run takes its place, whatever the limits.
func (w *stepWorker) currentWorkload() workload {
	load := workload{byHost: map[string]int{}, perHost: maxMovesPerHost, spareChecks: idleServersPerCall * w.throttle.calls()}
	if w.isStop() {
		load.perHost = maxStopsPerHost
	}
	for _, t := range w.tracked {
		if t.done || t.postponed() {
			t.isUnderWay = false
			continue
		}
		hasTask := t.server.Task != "" && !t.observedAt.IsZero() // a prepared plan may show one that has ended
		t.isUnderWay = t.isUnderWay || (hasTask && touchedByRun(t) && t.delayedSince.IsZero())
		if t.isUnderWay && !w.hasReachedGoal(t) && !w.hangsAlone(t) {
			load.add(w.workingHosts(t))
		}
	}
	return load
}

// hangsAlone reports whether a server waits for a read, while Nova answers others promptly. It then frees its place.
func (w *stepWorker) hangsAlone(t *trackedServer) bool {
	return t.hasJob() && t.job.isOverdue && t.intent == noAction && !w.novaAPI.isStruggling
}

// hasReachedGoal reports whether the last action of a server seems to be the last one that the step needs.
func (w *stepWorker) hasReachedGoal(t *trackedServer) bool {
	s := &t.server
	action := t.lastAction()
	switch {
	case s.Task != "" || t.observedAt.IsZero():
		return false
	case w.isStop():
		return action == Stop && s.State == Stopped
	}
	boots := action == Evacuate || action == Unshelve || action == Start
	return boots && s.State == Active && !w.hostLost(s.Host)
}

// queue notes that a limit holds the server back.
func (t *trackedServer) queue() {
	if t.queuedAt.IsZero() {
		t.queuedAt = time.Now()
	}
}

// admit lets the server into the rounds. The time in the queue does not count towards its progress timeout.
func (t *trackedServer) admit() {
	if !t.queuedAt.IsZero() && !t.progressAt.IsZero() {
		t.progressAt = t.progressAt.Add(time.Since(later(t.queuedAt, t.progressAt)))
	}
	t.queuedAt = time.Time{}
	t.delayedSince = time.Time{}
	t.isUnderWay = true
}
