package lease

import (
	"maps"
	"sync"
	"time"
)

// Grants is what the leader of one term knows about leases. Its methods never wait.
type Grants struct {
	timing Timing

	// One mutex guards all that follows, because the decisions about a lease compare these
	// fields with each other.
	mu        sync.Mutex
	inherited Inherited
	since     time.Duration    // when the leader began to grant
	grants    map[string]grant // by service
	granted   chan struct{}    // closed and replaced when a lease is granted
	blocked   map[string]int   // by service: number of pending decisions that rely on its having no lease
	withheld  map[string]bool  // services whose leases the leader lets expire
}

// grant is the record of the leases of one service.
type grant struct {
	Granted

	index uint64 // log index that the member must apply before the last lease takes effect

	// The expiries are when the last call that any lease permits must have ended, including
	// leases that may not have been granted.
	holder   uint64        // the holder that asked last
	expiry   time.Duration // for that holder
	others   time.Duration // for all other holders
	returned bool          // a holder has given its lease back, which ends those of earlier leaders
}

// Granted describes the last lease of a service.
type Granted struct {
	Until time.Duration // when it expires; zero without one
	Asked time.Time     // wall-clock time of its request, for people
}

// NewGrants returns the record of a leader with a timing. Call [Grants.Begin] first.
func NewGrants(timing Timing) *Grants {
	return &Grants{timing: timing, grants: map[string]grant{}, granted: make(chan struct{}), blocked: map[string]int{}}
}

// Begin starts the record of a leader that has applied its barrier.
func (t *Grants) Begin(now time.Duration, inherited Inherited) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since = now
	t.inherited = inherited
}

// TakeOver copies the expiries from this process's leadership of the previous term. No other
// leader can have granted a lease in between, so the wait for unknown leases need not start again.
//
// It must come after the barrier. A grant that last reserves after that is never made, because a
// majority has left its term.
func (t *Grants) TakeOver(last *Grants) {
	last.mu.Lock()
	defer last.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()

	t.inherited = last.inherited
	for host, g := range last.grants {
		g.Granted = Granted{}
		g.index = 0
		t.grants[host] = g //mutant:own-grants-forgotten
	}
}

// Since returns when the leader began to grant.
func (t *Grants) Since() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.since
}

// Reserve records a possible grant to a holder before the leader makes it, and reports whether the
// leader may make it. It never shortens an earlier wait.
func (t *Grants) Reserve(host string, holder uint64, span, now time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.blocked[host] > 0 || t.withheld[host] { //mutant:leases-of-the-unable-go-on
		return false
	}

	// A new holder is another process of the service. Keep the expiry of its predecessor apart, so that one
	// holder's Release does not end the wait for the other.
	g := t.grants[host]
	if holder != g.holder {
		g.holder = holder
		g.others = max(g.others, g.expiry) //mutant:late-question-hides-the-next-holder
	}
	g.expiry = max(g.expiry, now+t.timing.graceFor(span)) //mutant:grace-too-short,longer-lease-under-the-own-grace
	t.grants[host] = g
	return true
}

// Grant records a lease that was reserved. It takes effect once its member has applied the log up
// to index.
func (t *Grants) Grant(host string, lease Granted, index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g := t.grants[host]
	g.index = max(g.index, index)
	if lease.Until > g.Until && g.expiry != 0 { // expiry is zero if the holder has released it meanwhile
		g.Granted = lease
	}
	t.grants[host] = g
	t.granted = wake(t.granted)
}

// RecordRefusal extends the wait for a member whose request was refused. The member is reachable,
// so it can report a driver that survives the end of its lease, and the leader gives it time for that.
func (t *Grants) RecordRefusal(host string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if g := t.grants[host]; g.Until != 0 {
		g.expiry = max(g.expiry, g.Until+t.timing.StuckReportGrace()) //mutant:no-time-to-report-a-stuck-driver
		t.grants[host] = g
	}
}

// Release ends the wait for a holder that has stopped for good, with all calls of its service.
// The holder must have known this leader's term: then no later holder has a lease of an earlier
// leader. Release does nothing if another holder has asked since.
func (t *Grants) Release(host string, holder uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g, asked := t.grants[host]
	if holder == 0 || (asked && g.holder != holder) { //mutant:late-return-ends-the-next-lease
		return
	}

	g.holder = holder
	g.Until = 0
	g.expiry = 0
	g.returned = true
	t.grants[host] = g
}

// UnappliedIndex returns the log index that the last lease required, if the member has applied less,
// and otherwise zero. The member had the whole lease to do so.
func (t *Grants) UnappliedIndex(host string, applied uint64) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if g := t.grants[host]; applied < g.index {
		return g.index
	}
	return 0
}

// Last returns the last lease that this leader has granted a service. The channel is closed when
// it grants the next one to any service.
func (t *Grants) Last(host string) (_ Granted, next <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.grants[host].Granted, t.granted
}

// Live reports whether a service holds an unexpired lease that this leader granted.
func (t *Grants) Live(host string, now time.Duration) bool {
	last, _ := t.Last(host)
	return now < last.Until
}

// Gone reports whether every call that a lease permitted the service must have ended. The
// span is that of the leases of the service's node.
func (t *Grants) Gone(host string, span, now time.Duration) bool { return now >= t.GoneAt(host, span) }

// GoneAt returns from when a service is gone, unless it asks again.
func (t *Grants) GoneAt(host string, span time.Duration) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.goneAt(host, span)
}

// goneAt is GoneAt for a caller that holds t.mu.
//
// An earlier leader may have granted a lease even to a service that this leader has never
// heard from. Those leases may be long over. Members still get time to ask this leader for a
// new one, or to report that they are stuck.
func (t *Grants) goneAt(host string, span time.Duration) time.Duration {
	g := t.grants[host]
	own := max(g.expiry, g.others)
	if g.returned {
		return own
	}

	earlier := t.inherited.last(host) + t.timing.graceFor(span) //mutant:new-leader-does-not-wait,longer-leases-of-before
	return max(earlier, own, t.since+t.timing.newLeaderGrace()) //mutant:no-time-to-ask-a-new-leader
}

// Block stops granting leases to a service, and reports false if the service may still hold one.
// Otherwise the leader could grant a lease between this check and the commit of a decision that
// relies on it. Each successful call needs its own Unblock.
func (t *Grants) Block(host string, span, now time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now < t.goneAt(host, span) {
		return false
	}
	t.blocked[host]++
	return true
}

// Unblock undoes one Block.
func (t *Grants) Unblock(host string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.blocked[host]--
	if t.blocked[host] == 0 {
		delete(t.blocked, host)
	}
}

// Withhold lets the leases of some services expire. It starts to withhold those that are true in
// hosts. It continues for those that are false, and stops for those that are absent.
func (t *Grants) Withhold(hosts map[string]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	withheld := map[string]bool{}
	for host, begins := range hosts {
		withheld[host] = begins || t.withheld[host]
	}
	t.withheld = withheld
}

// Forget drops the grants of services that are no longer registered, once all calls under
// them must have ended.
func (t *Grants) Forget(registered map[string]bool, now time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.grants, func(host string, g grant) bool {
		_, ok := registered[host]
		return !ok && now >= max(g.expiry, g.others) //mutant:grants-remembered-for-ever
	})
}
