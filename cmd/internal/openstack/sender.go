package openstack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// look is how often the leader looks for events. After a failure the pause doubles, up to
	// longestPause. That is short, since Nova waits only 20 seconds for each GiB of a reimage.
	look         = 250 * time.Millisecond
	longestPause = 8 * time.Second
	// batchSize is how many events one entry strikes off. So many may arrive again after a crash.
	batchSize = 64
	// expiry is the age at which an event that fails is given up.
	expiry = 24 * time.Hour
	// strikeTimeout bounds the commit of that entry.
	strikeTimeout = 30 * time.Second
)

// Log is the replicated log, as a node sees it.
type Log interface {
	Leads() bool
	ServerEvents(limit int) []fsm.ServerEvent // those that are owed, oldest first
	Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error)
}

// Sender sends Nova the events that are queued in the Raft log, each at least once.
type Sender struct {
	nova   *Nova
	log    Log
	logger hclog.Logger
}

// NewSender returns a sender. If nova is nil, it removes the events without sending them.
func NewSender(nova *Nova, log Log, logger hclog.Logger) *Sender {
	return &Sender{nova: nova, log: log, logger: logger}
}

// Run sends events while this node leads, until ctx ends.
func (s *Sender) Run(ctx context.Context) error {
	failures := 0
	for ticks.Sleep(ctx, ticks.Backoff(look, longestPause, failures)) == nil {
		err := s.deliver(ctx)
		if err == nil {
			failures = 0
			continue
		}
		if failures == 0 && ctx.Err() == nil {
			s.logger.Warn("event not delivered, trying again", "error", err)
		}
		failures++
	}
	return nil
}

// deliver sends the oldest events, and removes from the queue those that need not be sent again.
func (s *Sender) deliver(ctx context.Context) (failure error) {
	var settled []uint64
	for _, e := range s.log.ServerEvents(batchSize) {
		if !s.log.Leads() {
			return nil // the leader does it
		}

		err := s.settle(ctx, e)
		failure = cmp.Or(failure, err)
		if err == nil {
			settled = append(settled, e.Number)
		} else if Status(err) == 0 {
			break // Nova is away, whereas a refusal may be about one server
		}
	}

	if len(settled) == 0 {
		return failure
	}
	ctx, cancel := context.WithTimeout(ctx, strikeTimeout)
	defer cancel()
	if _, err := s.log.Propose(ctx, "", fsm.StrikeServerEvents{Numbers: settled}); err != nil {
		return fmt.Errorf("strike events off: %w", err)
	}
	return failure
}

// settle returns nil if an event need not be sent again.
func (s *Sender) settle(ctx context.Context, e fsm.ServerEvent) error {
	if e.Name == fsm.VolumeSwapped {
		return s.swap(ctx, e)
	}
	if s.nova == nil {
		return nil
	}
	err := s.nova.tell(ctx, e)
	logger := s.logger.With("event", e.Name, "server", e.Server, "volume", e.VolumeID)
	switch {
	case err == nil:
		logger.Info("event delivered")
	case errors.Is(err, errUnwanted), time.Since(e.At.Time()) > expiry:
		logger.Warn("event given up: if the server runs, a hard reboot shows it the change", "error", err)
	default:
		return err
	}
	return nil
}

// swap asks Nova to swap a volume, and ends the migration if Nova refuses. If Nova is unreachable for long, the
// migration withdraws its event.
func (s *Sender) swap(ctx context.Context, e fsm.ServerEvent) error {
	err := errors.New("the leader knows no Nova: set openstack.nova in its configuration")
	if s.nova != nil {
		err = s.nova.swap(ctx, e)
		if !Final(err) {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, strikeTimeout)
	defer cancel()
	_, err = s.log.Propose(ctx, "", fsm.CompleteMigration{ID: e.VolumeID, CopyID: e.CopyID, Refused: err.Error()})
	return err
}
