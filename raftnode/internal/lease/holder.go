package lease

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Config connects a [Holder] with its node. All fields are required.
type Config struct {
	Timing Timing
	Clock  func() time.Duration
	Began  time.Duration // holders with the same one renew at the same moments
	Logger hclog.Logger

	// Ask requests the lease, and returns nil once the grant takes effect.
	Ask func(context.Context) error
	// UnderLeader returns a context that ends when the node learns of a new leader.
	UnderLeader func(context.Context) (context.Context, context.CancelFunc)
}

// Holder keeps the lease of one service on the service's node. The duration counts from the
// moment before the request, so a slow answer never extends the lease.
type Holder struct {
	cfg Config
	id  uint64

	mu       sync.Mutex
	deadline time.Duration
	held     context.Context //nolint:containedctx // it is the lease: it ends when the lease lapses
	end      context.CancelCauseFunc
	timer    *time.Timer   // runs while the lease is held
	changed  chan struct{} // closed and replaced when the lease is granted or ends
	renewed  chan struct{} // closed and replaced whenever the deadline changes
	refused  error         // why the leader refuses the lease, if an operator has to act
	ended    bool          // for good
}

// errExpired is the cancellation cause of a lease's context.
var errExpired = errors.New("the lease has lapsed")

// NewHolder returns a holder without a lease. It can hold one only while [Holder.Run] runs.
func NewHolder(cfg Config) *Holder {
	return &Holder{
		cfg:     cfg,
		id:      1 + rand.Uint64N(math.MaxUint64),
		changed: make(chan struct{}),
		renewed: make(chan struct{}),
	}
}

// ID tells this holder from earlier and later ones of its service. It is never zero.
func (l *Holder) ID() uint64 { return l.id }

// Current returns a context that ends with the lease, or nil if the service holds no
// lease. The channel is closed when that changes. If two calls return the same context,
// the lease was held without a break in between.
func (l *Holder) Current() (held context.Context, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireIfDue(l.cfg.Clock())
	return l.held, l.changed
}

// Deadline returns the time on the node's clock at which the lease expires unless
// renewed, or zero without a lease. The channel is closed when the deadline changes.
func (l *Holder) Deadline() (until time.Duration, renewed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireIfDue(l.cfg.Clock())
	return l.deadline, l.renewed
}

// Refused returns the reason if the leader refused the last renewal.
func (l *Holder) Refused() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refused
}

// Run keeps the lease renewed until ctx ends, and then releases it.
func (l *Holder) Run(ctx context.Context) {
	defer l.releaseIfHeld()
	every := l.cfg.Timing.RenewInterval()
	for ctx.Err() == nil {
		leader, cancel := l.cfg.UnderLeader(ctx)

		// The lease's own timer may be late, because timers stand still while the machine sleeps.
		l.expire() //mutant:lease-outlives-a-sleep

		// Renewals are aligned to Began, so that all holders of a node share one request.
		asked := l.cfg.Clock()
		next := asked + every - (asked-l.cfg.Began)%every
		err := l.renew(ctx, asked)
		if ctx.Err() == nil {
			l.recordOutcome(err)
		}
		// After a failure, ask again well before the next regular renewal.
		if err != nil {
			next = l.cfg.Clock() + every/4
		}

		select {
		case <-time.After(l.timeUntil(next)):
		case <-leader.Done(): // a new leader does not know about this lease yet
		}
		cancel()
	}
}

// recordOutcome records why the service has no lease, if waiting does not help: the leader refuses
// it, or this node's replication is stuck. Other errors are temporary.
func (l *Holder) recordOutcome(err error) {
	if code := fsm.CodeOf(err); code != fsm.ErrConflict && code != fsm.ErrBehind {
		if err != nil {
			l.cfg.Logger.Trace("not granted yet", "error", err)
		}
		err = nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil && (l.refused == nil || l.refused.Error() != err.Error()) {
		l.cfg.Logger.Warn("lease refused, service stopped", "error", err)
	}
	l.refused = err
}

// renew requests the lease. Its duration counts from asked.
func (l *Holder) renew(ctx context.Context, asked time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.Timing.Duration/2)
	defer cancel()
	if err := l.cfg.Ask(ctx); err != nil {
		return err
	}
	l.extend(asked + l.cfg.Timing.Duration) //mutant:lease-from-the-answer
	return nil
}

// timeUntil returns how long a timer must run until the clock shows at. Timers stand still while the
// machine sleeps, so code that a timer wakes must read the clock again.
func (l *Holder) timeUntil(at time.Duration) time.Duration { return max(at-l.cfg.Clock(), 0) }

// extend moves the deadline to until, unless that time has already passed.
func (l *Holder) extend(until time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()

	// A lease whose deadline has passed ends first. The new grant then begins another lease, and does not
	// revive the old one.
	now := l.cfg.Clock()
	l.expireIfDue(now)                                  //mutant:lease-revived-after-a-sleep
	if until <= now || until <= l.deadline || l.ended { //mutant:lease-after-its-return
		return
	}

	// Only a new lease needs a context and a timer. For a held one, the timer finds the later deadline when it fires.
	l.deadline = until
	if l.held == nil {
		l.held, l.end = context.WithCancelCause(context.Background()) //nolint:forbidigo // ends with the lease
		l.timer = time.AfterFunc(l.timeUntil(until), l.expire)
		l.changed = wake(l.changed)
		l.cfg.Logger.Info("lease granted")
	}
	l.renewed = wake(l.renewed)
}

// expire ends the lease at its deadline, even if a renewal is still in progress.
func (l *Holder) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expireIfDue(l.cfg.Clock())
	if l.held != nil {
		l.timer.Reset(l.timeUntil(l.deadline))
	}
}

// expireIfDue ends the lease if its deadline has passed. The caller holds l.mu.
func (l *Holder) expireIfDue(now time.Duration) {
	if l.held != nil && now >= l.deadline { //mutant:lease-does-not-lapse
		l.cfg.Logger.Warn("lease expired, service stopped")
		l.release()
	}
}

// release ends the lease. The caller holds l.mu and has checked that the lease is held.
func (l *Holder) release() {
	l.end(errExpired)
	l.timer.Stop()
	l.held = nil
	l.deadline = 0
	l.changed = wake(l.changed)
	l.renewed = wake(l.renewed)
}

// End ends the lease, and lets no later grant take effect.
func (l *Holder) End() {
	l.mu.Lock()
	l.ended = true
	l.mu.Unlock()
	l.releaseIfHeld()
}

func (l *Holder) releaseIfHeld() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held != nil {
		l.release()
	}
}

// wake closes ch, which wakes every goroutine that waits on it, and returns its
// successor.
func wake(ch chan struct{}) chan struct{} {
	close(ch)
	return make(chan struct{})
}
