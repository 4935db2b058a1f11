package instances

import (
	"errors"
	"slices"
	"time"
)

// A control plane that gets too much work rarely refuses it. Its queues grow, and then its requests time out or
// deadlock, which fails instances. So the mover limits the servers that it works on at once, much as TCP limits its
// window. The limit grows while hosts take their servers promptly. It is halved when most of the recent requests
// show overload: they wait in a queue, or Nova asks for them to be sent later.
//
// An overload affects most requests, and a broken instance, host or API server only some. A move that fails promptly
// shows no overload at all, and neither does a request without an answer, while the others have prompt ones.

const (
	// The limit begins at firstPerHost for each host that has work, within these bounds. A Placement with a single
	// process has deadlocked under 32 evacuations.
	firstPerHost  = 2
	minFirstLimit = 24
	maxFirstLimit = 256
	// minLimit is the limit to which requests that fail by overload can lower it. Slowness alone stops at minFirstLimit.
	minLimit = 4

	// Each server that a host takes raises the limit by fastGrowth, or after an overload by slowGrowth.
	fastGrowth = 2.0
	slowGrowth = 0.25

	// minEvidence is how many requests must show overload.
	minEvidence = 8
	// maxEvidencePerServer is how many of them one server can provide. After that, the cause is probably the server.
	maxEvidencePerServer = 3

	// An answer of Nova or Placement, or the wait for a host, is slow if it exceeds both its constant, and
	// slowFactor times the quickest one so far.
	slowResponse = 2 * time.Second
	slowWait     = 15 * time.Second
	slowFactor   = 3

	// serversPerCall is how many servers of the limit allow one request at a time, up to maxMoverCalls.
	serversPerCall = 8
	maxMoverCalls  = 128

	// maxSpareTries is how many failures under load do not count against a server's [maxTries], whatever
	// their cause.
	maxSpareTries = 3
)

// loadSign is what one request shows about the load of the control plane.
type loadSign int

const (
	signNone     loadSign = iota // so far
	signUnknown                  // it got no answer, or an error of the service
	signSlow                     // its answer, or its wait for a host
	signOverload                 // it was turned away, or has failed after a slow wait
	signCount
)

// throttle is the limit of the servers that a step works on at once, and what it has learned about the cloud.
type throttle struct {
	limit     float64
	threshold float64 // of slow growth; zero until the first overload
	working   int     // the servers that count against the limit in this round
	isFull    bool    // the limit has held back a server in this round

	// recent has the last requests since the limit was lowered, in the order of their sending. In the order of
	// their ends, the few slow ones of a large batch would look like a series.
	recent      []*sentRequest
	loweredAt   time.Time
	hasAdvanced bool // a host has taken a server since then

	advancedAt time.Time // when a host last took a server promptly

	answers, waits quickest
	usual          map[Action]time.Duration // from the request until the server was seen idle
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
	th.advancedAt = time.Now()
	switch {
	case !th.isFull: // nothing shows that the cloud would take more
	case th.threshold == 0 || th.limit < th.threshold:
		th.limit += fastGrowth
	default:
		th.limit += slowGrowth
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
	th.hasAdvanced = false
	th.loweredAt = time.Now()
	th.recent = nil
}

// review lowers the limit if most of the recent requests, or Placement, show overload.
func (th *throttle) review(placement *serviceHealth) {
	if len(th.recent) == 0 { // nothing has been sent under the present limit
		return
	}
	window := 2 * max(int(th.limit), minEvidence) // up to half of them are too young to show anything
	th.recent = th.recent[max(len(th.recent)-window, 0):]

	// Nova accepts a move whatever the state of Placement, so only the check of Placement shows its overload early.
	lastSentAt := th.recent[len(th.recent)-1].sentAt
	switch sign := prevailingSign(th.recent); {
	case sign == signOverload, placement.failedAt.After(lastSentAt):
		th.lower(minLimit)
	case prevailingSign(th.sentSinceAdvance()) == signOverload:
		// The last servers are too few to outweigh the earlier successes. They may also just be broken, so the
		// limit returns as quickly as after an outage.
		th.hasAdvanced = false
		th.lower(minLimit)
	case sign == signSlow, placement.slowAt.After(th.loweredAt):
		th.lower(minFirstLimit)
	}
}

// sentSinceAdvance returns the recent requests that were sent after a host last took a server promptly. It returns none
// for a short pause, because a refusal shows sooner than a success.
func (th *throttle) sentSinceAdvance() []*sentRequest {
	first := slices.IndexFunc(th.recent, func(r *sentRequest) bool { return r.sentAt.After(th.advancedAt) })
	if first < 0 || time.Since(th.advancedAt) <= slowWait {
		return nil
	}
	return th.recent[first:]
}

// prevailingSign returns the worst that most of the requests for one action show. Actions are judged apart,
// because they load different services.
func prevailingSign(requests []*sentRequest) loadSign {
	counts := map[Action]*[signCount]int{}
	for _, r := range requests {
		if counts[r.action] == nil {
			counts[r.action] = new([signCount]int)
		}
		counts[r.action][r.sign]++
	}

	worst := signNone
	for _, count := range counts {
		switch bad := count[signSlow] + count[signOverload]; {
		case bad < minEvidence || bad <= count[signNone]:
		case count[signOverload] >= minEvidence:
			return signOverload
		default:
			worst = signSlow
		}
	}
	return worst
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
	requestEnded  requestStage = iota
	requestQueued              // no host has been seen to take the server
	requestRunning
)

// sentRequest is a request for a server.
type sentRequest struct {
	action      Action
	stage       requestStage
	sign        loadSign
	sentAt      time.Time
	isUnderLoad bool
	waitsLong   bool // it was last seen in a slow wait for a host
	hasStalled  bool // it has timed out while no host took any server, so its own server is not to blame
}

// noteRequest precedes a request for a server.
func (th *throttle) noteRequest(t *trackedServer, action Action) {
	if t.request.sign == signOverload && !t.request.hasStalled {
		t.evidence++
	}
	t.request = &sentRequest{action: action, sentAt: time.Now(), isUnderLoad: th.working > 2*minLimit}
	if t.evidence < maxEvidencePerServer {
		th.recent = append(th.recent, t.request)
	}
}

func (th *throttle) judgeAnswer(r *sentRequest, err error) {
	took := time.Since(r.sentAt)
	switch {
	case errors.Is(err, ErrNotNow):
		r.sign = signOverload
	case err != nil:
		r.sign = signUnknown
	default:
		r.stage = requestQueued
		if th.answers.isSlow(took, slowResponse) {
			r.sign = signSlow
		}
		if r.action.choosesHost() || th.answers == 0 { // the others are much cheaper
			th.answers.add(took)
		}
	}
}

// judgeProgress learns from the last reading of a server, and reports whether that shows the end of its request.
func (th *throttle) judgeProgress(t *trackedServer) (hasEnded bool) {
	r := t.request
	if r.stage == requestEnded || t.observedAt.IsZero() {
		return false
	}
	if r.stage == requestQueued {
		th.judgeWait(t)
	}
	if t.server.Task != "" {
		return false
	}
	th.judgeEnd(t)
	return true
}

func (th *throttle) judgeWait(t *trackedServer) {
	r := t.request
	waited := t.observedAt.Sub(r.sentAt)
	isSlow := th.waits.isSlow(waited, slowWait)
	switch {
	case t.server.awaitsHost() && isSlow:
		r.sign = signSlow
		r.waitsLong = true
	case t.server.awaitsHost(), t.moveHasFailed():
	default:
		r.stage = requestRunning
		if r.action.choosesHost() && !isSlow {
			th.waits.add(waited)
		}
		if !isSlow {
			th.raise()
		}
	}
}

func (th *throttle) judgeEnd(t *trackedServer) {
	r := t.request
	hasTimedOut := r.stage == requestQueued && r.waitsLong
	r.stage = requestEnded
	if t.moveHasFailed() {
		// A request that has timed out while hosts took other servers has only lost its turn. That cannot
		// repeat for ever, because those servers leave the queue.
		hasLostItsTurn := hasTimedOut && th.advancedAt.After(r.sentAt)
		if r.isUnderLoad && (hasLostItsTurn || t.spareTries < maxSpareTries) {
			t.spareTries++
		}
		if hasTimedOut {
			r.sign = signOverload
			r.hasStalled = !hasLostItsTurn
		}
		return
	}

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
