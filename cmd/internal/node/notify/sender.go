package notify

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	// look is how often the leader looks for notices, so that one entry strikes off many. After a
	// failure the pause doubles, up to longestPause.
	look         = 250 * time.Millisecond
	longestPause = 4 * time.Second

	// A consumer of oslo.messaging drops a repeat only if it is among its last 16 messages. So a batch
	// has that size, unless more than backlog notices wait.
	smallBatch = 16
	largeBatch = 512
	backlog    = 128

	// auditDelay lets the last entries of a period commit before its audit begins.
	auditDelay = 5 * time.Second
	// periodLayout is how Cinder writes the ends of a period.
	periodLayout = "2006-01-02 15:04:05-07:00"
	// commitTimeout bounds the commit of an entry.
	commitTimeout = 30 * time.Second
)

// Log is the replicated log, as a node sees it.
type Log interface {
	View(fn func(*fsm.State)) (changed <-chan struct{})
	Applied() *fsm.State
	Leads() bool
	Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error)
}

// bus is the connection to the brokers.
type bus interface {
	// publish returns nil once a broker has confirmed all messages. It connects even without any.
	publish(ctx context.Context, messages []message) error
	close()
}

// Sender sends the notifications of a deployment while this node leads.
type Sender struct {
	cfg        config.Notifications
	deployment string
	log        Log
	logger     hclog.Logger
	bus        bus
	capacity   capacity

	sent    atomic.Uint64
	failing atomic.Bool
	failure string // the last error that was logged
}

// New returns the sender of a valid configuration.
func New(cfg config.Config, log Log, logger hclog.Logger) *Sender {
	s := &Sender{cfg: cfg.Notifications, deployment: cfg.Deployment, log: log, logger: logger}
	s.bus = &brokers{cfg: cfg.Notifications, name: "lockstep " + cfg.Node + "@" + cfg.Deployment, wanted: log.Leads, stalled: s.note}
	return s
}

// Run sends until ctx ends.
func (s *Sender) Run(ctx context.Context) error {
	defer s.bus.close()
	for pause := look; ctx.Err() == nil; {
		var outbox fsm.Outbox
		changed := s.log.View(func(state *fsm.State) { outbox = state.Outbox() })
		more, err := s.turn(ctx, outbox)
		if ctx.Err() != nil || !s.log.Leads() { // the next leader continues
			s.bus.close()
			s.failure, err = "", nil
		}
		s.note(err)

		switch {
		case err != nil:
			pause = min(2*max(pause, look), longestPause)
		case more:
			pause = 0
		case s.cfg.On():
			pause = look
		default:
			pause = longestPause
		}

		if outbox.On || !s.cfg.On() || err != nil {
			changed = nil // otherwise a new deployment starts to record before its first request
		}
		select {
		case <-time.After(pause):
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// note logs a failure once, and its end.
func (s *Sender) note(err error) {
	s.failing.Store(err != nil)
	switch {
	case err == nil && s.failure != "":
		s.failure = ""
		s.logger.Info("sending notifications again")
	case err != nil && s.failure != err.Error():
		s.failure = err.Error()
		s.logger.Warn("notifications not sent, retrying", "error", err)
	}
}

// turn sends one batch of each kind. It reports whether more are waiting.
func (s *Sender) turn(ctx context.Context, outbox fsm.Outbox) (more bool, err error) {
	period, audits := config.ParsePeriod(s.cfg.AuditPeriod)

	// First make the deployment's recording of notifications match this node's configuration.
	switch on := s.cfg.On(); {
	case !s.log.Leads(), !on && !outbox.On:
		return false, nil
	case !on && !s.cfg.Discard: //mutant:outbox-dropped-without-consent
		return false, errors.New("the deployment records notifications, but this node has no broker: set notifications.brokers, or notifications.discard")
	case !on:
		s.logger.Warn("turning notifications off", "dropped", outbox.Waiting)
		return false, s.commit(ctx, fsm.SetNotifying{})
	case !outbox.On || audits != outbox.Audit.On():
		return true, s.commit(ctx, fsm.SetNotifying{On: true, Audit: audits})
	}

	more, err = s.sendNotices(ctx, outbox.Waiting)
	if err == nil {
		err = s.sendCapacity(ctx)
	}
	if err != nil || !audits {
		return more, err
	}
	auditing, err := s.audit(ctx, period, outbox.Audit)
	return more || auditing, err
}

func batchFor(waiting int) int {
	if waiting > backlog {
		return largeBatch
	}
	return smallBatch
}

func (s *Sender) sendNotices(ctx context.Context, waiting int) (more bool, err error) {
	if waiting == 0 {
		return false, s.bus.publish(ctx, nil) // a wrong password shows before the first request
	}
	notices := s.log.Applied().Notices(batchFor(waiting))
	if len(notices) == 0 {
		return false, nil
	}
	messages := make([]message, 0, len(notices))
	for i := range notices {
		messages = append(messages, s.message(&notices[i], nil))
	}
	return waiting > len(notices), s.deliver(ctx, messages, fsm.StrikeNotices{Through: notices[len(notices)-1].Number})
}

// audit reports a batch of the oldest period that has ended. It reports whether there was one.
func (s *Sender) audit(ctx context.Context, period config.Period, at fsm.Audit) (due bool, err error) {
	begin, end := period.Around(at.Owed().Time())
	if time.Since(end) < auditDelay {
		return false, nil
	}

	state := s.log.Applied()
	if state.Move().Phase != "" || state.Outbox().Audit != at {
		return false, nil
	}

	from := max(fsm.TimeOf(begin), at.Reported) // after a change to a longer period
	notices, next := state.Existed(from, fsm.TimeOf(end), batchFor(state.VolumeCount()))
	within := fields{"audit_period_beginning": from.Time().Format(periodLayout), "audit_period_ending": end.Format(periodLayout)}
	messages := make([]message, 0, len(notices))
	for i := range notices {
		messages = append(messages, s.message(&notices[i], within))
	}

	if err := s.deliver(ctx, messages, next); err != nil {
		return true, err
	}
	if next.To == "" {
		s.logger.Info("usage audit sent", "from", from.Time(), "to", end)
	}
	return true, nil
}

// deliver publishes messages, and then commits the command that says so.
func (s *Sender) deliver(ctx context.Context, messages []message, done fsm.Command) error {
	if err := s.publish(ctx, messages); err != nil {
		return err //mutant:struck-without-a-confirm
	}
	return s.commit(ctx, done)
}

func (s *Sender) publish(ctx context.Context, messages []message) error {
	err := s.bus.publish(ctx, messages)
	if err == nil {
		s.sent.Add(uint64(len(messages)))
	}
	return err
}

func (s *Sender) commit(ctx context.Context, cmd fsm.Command) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if _, err := s.log.Propose(ctx, "", cmd); err != nil {
		return fmt.Errorf("commit: %s", explain.Error(err))
	}
	return nil
}
