package instances

import (
	"errors"
	"time"
)

// A control plane that gets too much work does not refuse it. Its queues grow, and then its requests time out or
// deadlock, which fails instances. So the mover limits the servers that it works on at once, much as TCP limits its
// window. The limit grows while hosts take their servers promptly. It is halved when Nova, Placement or Neutron
// get slow, or when requests and moves fail.

const (
	// The limit begins at firstPerHost for each host that has work, within these bounds. A Placement with a single
	// process has deadlocked under 32 evacuations.
	firstPerHost  = 2
	minFirstLimit = 24
	maxFirstLimit = 256
	// minLimit is the limit to which failures can lower it. Slowness alone stops at minFirstLimit.
	minLimit = 4

	// Each server that a host takes raises the limit by fastGrowth, or after an overload by slowGrowth. That is
	// divided by the square of the number of overloads with failures, because each of them has cost instances a try.
	fastGrowth    = 2.0
	slowGrowth    = 0.25
	maxBreakdowns = 3

	// An answer of Nova or Placement, or the wait for a host, is slow if it exceeds both its constant, and
	// slowFactor times the quickest one so far.
	slowResponse = 2 * time.Second
	slowWait     = 15 * time.Second
	slowFactor   = 3

	// serversPerCall is how many servers of the limit allow one request at a time, up to maxMoverCalls.
	serversPerCall = 8
	maxMoverCalls  = 128

	// maxSpareTries is how many failures under load do not count against a server's [maxTries].
	maxSpareTries = 3
)

// throttle is the limit of the servers that a step works on at once, and what it has learned about the cloud.
type throttle struct {
	limit     float64
	threshold float64 // of slow growth; zero until the first overload
	working   int     // the servers that count against the limit in this round
	isFull    bool    // the limit has held back a server in this round

	sentAt      time.Time // of the last request
	loweredAt   time.Time
	hasAdvanced bool // a host has taken a server since then
	breakdowns  int  // how often failures have ended a growth, up to maxBreakdowns

	failedProject   string // of the last failure
	hasManyProjects bool   // in this round

	failures, delays badShare
	answers, waits   quickest
	usual            map[Action]time.Duration // from the request until the server was seen idle
}

func newThrottle(hosts int) throttle {
	return throttle{
		limit:       float64(min(max(firstPerHost*hosts, minFirstLimit), maxFirstLimit)),
		hasAdvanced: true,
		usual:       map[Action]time.Duration{},
	}
}

// calls returns how many requests may wait for Nova at once.
func (th *throttle) calls() int {
	return min(max(int(th.limit)/serversPerCall, maxCalls), maxMoverCalls)
}

func (th *throttle) raise() {
	th.hasAdvanced = true
	switch {
	case !th.isFull: // nothing shows that the cloud would take more
	case th.threshold == 0 || th.limit < th.threshold:
		th.limit += fastGrowth
	default:
		th.limit += slowGrowth / float64(max(th.breakdowns*th.breakdowns, 1))
	}
}

// lower halves the limit, but not below least. After an outage, in which nothing has advanced, the limit quickly
// returns to its first half.
func (th *throttle) lower(least float64) {
	if th.limit <= least {
		return
	}
	th.limit = max(min(th.limit, float64(th.working))/2, least)
	if th.hasAdvanced {
		th.threshold = th.limit
	}
	if th.hasAdvanced && least == minLimit {
		th.breakdowns = min(th.breakdowns+1, maxBreakdowns)
	}
	th.hasAdvanced = false
	th.loweredAt = time.Now()
	th.failures = 0
	th.delays = 0
}

// noteSuccess, noteFailure and noteDelay take one outcome. A request from before the last overload says nothing about
// the present limit.
func (th *throttle) noteSuccess(r *sentRequest) {
	if r.sentAt.After(th.loweredAt) {
		th.failures.add(false)
	}
}

// noteFailure counts successive failures of one project once, so that its broken servers delay no other project.
// An overload fails those of several, because projects take turns.
func (th *throttle) noteFailure(r *sentRequest, project string) {
	isRepeated := th.hasManyProjects && project == th.failedProject
	th.failedProject = project
	if !isRepeated && r.sentAt.After(th.loweredAt) && th.failures.add(true) {
		th.lower(minLimit)
	}
}

func (th *throttle) noteDelay(r *sentRequest, isSlow bool) { //nolint:revive // the outcome is the datum
	if r.sentAt.After(th.loweredAt) && th.delays.add(isSlow) {
		th.lower(minFirstLimit)
	}
}

// badShare is the moving average of the outcomes that are bad.
type badShare float64

// add reports whether too many are bad. That takes four in a row, so single broken servers slow nothing down.
func (b *badShare) add(isBad bool) bool { //nolint:revive // the outcome is the datum
	const weight, tolerated = 0.05, 0.15
	*b *= 1 - weight
	if isBad {
		*b += weight
	}
	return *b > tolerated
}

// quickest is the shortest duration of its kind so far, or zero.
type quickest time.Duration

func (q *quickest) add(took time.Duration) {
	if *q == 0 || took < time.Duration(*q) {
		*q = quickest(took)
	}
}

func (q *quickest) isSlow(took, tolerated time.Duration) bool {
	return took > max(tolerated, slowFactor*time.Duration(*q))
}

// requestStage says what the throttle has yet to learn from a request.
type requestStage int

const (
	requestEnded    requestStage = iota
	requestAnswered              // or has failed
	requestQueued                // no host has been seen to take the server
	requestRunning
)

// sentRequest is the last request for a server.
type sentRequest struct {
	action      Action
	stage       requestStage
	sentAt      time.Time
	took        time.Duration // until the answer
	isUnderLoad bool
}

// adaptThrottle learns from what has happened to some servers.
func (w *stepWorker) adaptThrottle(servers []*trackedServer) {
	for _, t := range servers {
		if t.request.stage == requestAnswered {
			w.throttle.judgeAnswer(t)
		}
		if t.request.stage == requestQueued && !t.observedAt.IsZero() {
			w.throttle.judgeWait(t)
		}
		if t.request.stage == requestRunning && t.server.Task == "" {
			w.throttle.judgeEnd(t)
			t.isUnderWay = w.hasReachedGoal(t) // a further action must fit the present limits
		}
	}

	// Nova accepts a move whatever the state of Placement, so only the check of Placement shows its overload early.
	if th := &w.throttle; th.sentAt.After(th.loweredAt) {
		switch {
		case w.placement.failedAt.After(th.sentAt):
			th.lower(minLimit)
		case w.placement.slowAt.After(th.loweredAt):
			th.lower(minFirstLimit)
		}
	}
}

func (th *throttle) judgeAnswer(t *trackedServer) {
	r := &t.request
	th.sentAt = later(th.sentAt, r.sentAt)
	r.isUnderLoad = th.working > 2*minLimit
	r.stage = requestEnded
	switch {
	case t.responseErr == nil:
		r.stage = requestQueued
		th.noteSuccess(r)
		th.noteDelay(r, th.answers.isSlow(r.took, slowResponse))
		if r.action.choosesHost() || th.answers == 0 { // the others are much cheaper
			th.answers.add(r.took)
		}
	case errors.Is(t.responseErr, ErrRefused):
	case t.rejections < maxTries: // after that, the cause is probably the server itself
		t.rejections++
		th.noteFailure(r, t.Project)
	}
}

func (th *throttle) judgeWait(t *trackedServer) {
	r := &t.request
	waited := t.observedAt.Sub(r.sentAt)
	isSlow := th.waits.isSlow(waited, slowWait)
	if t.server.awaitsHost() && !isSlow {
		return
	}
	r.stage = requestRunning
	th.noteDelay(r, isSlow)
	if isSlow || t.moveHasFailed() {
		return
	}
	if r.action.choosesHost() {
		th.waits.add(waited)
	}
	th.raise()
}

func (th *throttle) judgeEnd(t *trackedServer) {
	r := &t.request
	r.stage = requestEnded
	if t.moveHasFailed() {
		if r.isUnderLoad {
			t.spareTries = min(t.spareTries+1, maxSpareTries)
		}
		th.noteFailure(r, t.Project)
		return
	}
	th.noteSuccess(r)

	// A cloud in which every wait is long shows only by its finished moves that it keeps up.
	took := t.observedAt.Sub(r.sentAt)
	if r.action.choosesHost() {
		th.waits.add(took)
	}
	if usual := th.usual[r.action]; usual > 0 {
		took = usual + (min(took, 2*usual)-usual)/8
	}
	th.usual[r.action] = took
}

// awaitsHost reports whether the server has the first task of a move, which lasts while the scheduler, Placement
// and Neutron work for it.
func (s *Server) awaitsHost() bool {
	return s.Task == taskRebuilding || s.Task == "unshelving" || s.Task == "resize_prep" || s.Task == "shelving"
}

// moveHasFailed reports whether the last request has ended without its effect. A failed unshelve sets no error.
func (t *trackedServer) moveHasFailed() bool {
	s := &t.server
	action := t.request.action
	return s.Task == "" && action.choosesHost() && (s.State == Broken || s.State == Offloaded)
}
