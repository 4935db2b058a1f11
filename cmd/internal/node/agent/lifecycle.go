package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
)

// slowStop is how long a part may take to stop before that is logged.
const slowStop = 5 * time.Second

// lifecycle runs the parts of a node. When the first part ends, it stops all others, one
// at a time, in reverse order of their start.
//
// A leader hands over its leadership first, because it renews no leases once its other
// parts stop. Drivers stop before the API, and the API before Raft. Once abandon is
// closed, lifecycle waits for nothing, because a part that hangs may never return.
type lifecycle struct {
	logger  hclog.Logger
	abandon <-chan struct{}
	parts   []*part
}

// errAbandoned means that run has returned while parts are still running.
var errAbandoned = errors.New("abandoned")

type part struct {
	name   string
	run    func(context.Context) error
	cancel context.CancelFunc
	ended  chan struct{}
	err    error
}

func (l *lifecycle) add(name string, run func(context.Context) error) {
	l.parts = append(l.parts, &part{name: name, run: run, ended: make(chan struct{})})
}

func (l *lifecycle) run(ctx context.Context) error {
	first := make(chan *part, len(l.parts))
	for _, p := range l.parts {
		// A part runs until its turn to stop, even after ctx has ended.
		running, cancel := context.WithCancel(context.WithoutCancel(ctx))
		p.cancel = cancel
		go func() {
			defer close(p.ended)
			p.err = p.run(running)
			first <- p
		}()
	}

	// Wait for a reason to stop.
	select {
	case <-ctx.Done():
		l.logger.Info("stopping", "reason", context.Cause(ctx))
	case p := <-first:
		l.logger.Error("stopping", "reason", "a part has ended", "part", p.name, "error", p.err)
	case <-l.abandon:
		l.logger.Error("stopping", "reason", "the disk under the data directory has failed")
	}

	// Stop the parts in a goroutine, so that a disk that fails meanwhile can still end the wait.
	stopped := make(chan error, 1)
	go func() {
		var errs []error
		for _, p := range slices.Backward(l.parts) {
			errs = append(errs, l.stop(p))
		}
		stopped <- errors.Join(errs...)
	}()
	select {
	case err := <-stopped:
		return err
	case <-l.abandon:
		return errAbandoned
	}
}

func (l *lifecycle) stop(p *part) error {
	p.cancel()
	timer := time.NewTimer(slowStop)
	defer timer.Stop()
	select {
	case <-p.ended:
	case <-timer.C:
		l.logger.Warn("still stopping", "part", p.name)
		<-p.ended
	}
	if p.err != nil {
		return fmt.Errorf("%s: %w", p.name, p.err)
	}
	return nil
}
