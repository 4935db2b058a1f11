package drills

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	// pollInterval is the pause between two polls of a test instance, and so the precision of its recorded times.
	pollInterval = time.Second
	// bootRetryInterval is the pause before a boot request with an unknown outcome is repeated.
	bootRetryInterval = 10 * time.Second
)

var errNoNova = errors.New("this node cannot ask Nova: set openstack.nova on all nodes")

// Nova is the part of Nova that test instances (twins) need. Each call has a deadline of its own.
type Nova interface {
	// Boot asks for a server in the node's own project. After an error other than
	// [instances.ErrRefused], the server may still come.
	Boot(ctx context.Context, o Order) error
	// Server is [instances.Compute.Server].
	Server(ctx context.Context, id string) (instances.Server, error)
	// Console returns the end of what a server has printed.
	Console(ctx context.Context, id string) (string, error)
	// Twins lists some of the servers that Boot has made for a cluster, and none of another project.
	Twins(ctx context.Context, cluster string) ([]instances.Server, error)
	// Delete begins to delete a server, unless Nova does not know it.
	Delete(ctx context.Context, id string) error
}

// bootAll boots the test instances in parallel, and reports how far each gets. The state machine decides whether
// they pass.
func (a *attempt) bootAll(ctx context.Context) error {
	if a.Nova == nil {
		return errNoNova
	}
	boot := a.run.Drill.Boot
	expect, err := regexp.Compile(boot.Expect)
	if err != nil {
		return fmt.Errorf("--boot-expect: %w", err)
	}
	orders, err := a.orders(ctx)
	if err != nil {
		return err
	}

	var all sync.WaitGroup
	errs := make([]error, len(orders))
	for i, order := range orders {
		b := &booting{attempt: a, index: i, order: order, expect: expect}
		all.Go(func() { errs[i] = b.watch(ctx) })
	}
	all.Wait()
	return cmp.Or(errs...) // the first error
}

// booting is one test instance that is being booted.
type booting struct {
	*attempt

	index       int // among the drill's test instances
	order       Order
	expect      *regexp.Regexp // the console output of an instance that has booted
	requestedAt time.Time      // of the last boot request
	requestErr  error          // Nova's answer to that request
}

// watch returns once the test instance has passed or failed.
func (b *booting) watch(ctx context.Context) error {
	boot := b.run.Drill.Boot
	deadline := time.Now().Add(timeLeft(b.run.Steps[b.task.Step].StartedAt, boot.Within))
	for {
		run, _ := b.Log.Applied().Run(b.run.ID)
		if run.Drill == nil {
			return fmt.Errorf("drill %s: %w", b.run.ID, fsm.ErrStale)
		}
		twin := run.Drill.Twins()[b.index]
		if boot.Passes(twin) || twin.Problem != "" {
			return nil
		}

		news, waiting := b.poll(ctx, twin)
		if waiting != nil && time.Now().After(deadline) {
			news.Problem = fmt.Sprintf("after %s, %v", explain.Span(boot.Within), waiting)
		}
		if err := b.reportOrPause(ctx, twin, news); err != nil {
			return err
		}
	}
}

// reportOrPause commits a change of the test instance. Without one, it waits for the next poll.
func (b *booting) reportOrPause(ctx context.Context, twin fsm.Twin, news fsm.TwinNews) error {
	if news == (fsm.TwinNews{}) || ctx.Err() != nil { // an interruption is not a failure of the test instance
		return ticks.Sleep(ctx, pollInterval)
	}

	news.Server = twin.Server
	news.Host = short(news.Host)
	news.Problem = short(news.Problem)
	return b.report(ctx, fsm.ReportDrill{Twin: news})
}

// poll returns what has changed for the test instance, or else an error that says what it is waiting for.
func (b *booting) poll(ctx context.Context, twin fsm.Twin) (news fsm.TwinNews, waiting error) {
	// A test instance without an ID is treated like one that Nova does not know.
	s := instances.Server{State: instances.Deleted}
	if twin.ID != "" {
		s, waiting = b.Nova.Server(ctx, twin.ID)
		if waiting != nil {
			return news, waiting
		}
	}

	switch {
	case s.State == instances.Deleted && twin.StartedAt == 0:
		return b.requestBoot(ctx, twin)
	case s.State == instances.Broken:
		return fsm.TwinNews{Host: s.Host, Problem: "Nova could not start it: " + cmp.Or(s.Fault, "see the log of Nova")}, nil
	case s.State == instances.Deleted, s.State == instances.Stopped:
		return fsm.TwinNews{Problem: "it was " + s.State + " before it had passed: drill with --keep, and read its console"}, nil
	case s.State != instances.Active:
		return news, fmt.Errorf("it is still %s: raise --boot-timeout, or see the log of Nova", s.State)
	case twin.StartedAt == 0:
		return fsm.TwinNews{Host: s.Host, Started: true}, nil
	}

	// The instance runs. It is ready once its console shows the expected text.
	printed, err := b.Nova.Console(ctx, twin.ID)
	if err != nil {
		return news, fmt.Errorf("its console cannot be read: %w", err)
	}
	if !b.expect.MatchString(printed) { // the text stays out of the log, because it belongs to a tenant
		return news, fmt.Errorf("the %d bytes on its console do not match: drill with --keep, and read them with: openstack console log show", len(printed))
	}
	return fsm.TwinNews{Ready: true}, nil
}

// requestBoot requests a test instance that Nova does not show. A repeated request is safe, see [fsm.ReserveTwin]. A
// refusal counts only after a pause, because its cause may be an earlier request that has just succeeded.
func (b *booting) requestBoot(ctx context.Context, twin fsm.Twin) (news fsm.TwinNews, waiting error) {
	if time.Since(b.requestedAt) >= bootRetryInterval {
		if errors.Is(b.requestErr, instances.ErrRefused) {
			return fsm.TwinNews{Problem: b.requestErr.Error()}, nil
		}
		if twin.ID == "" {
			b.requestErr = b.Nova.Boot(ctx, b.order)
			b.requestedAt = time.Now()
		}
	}

	if b.requestErr != nil {
		return news, b.requestErr
	}
	return news, errors.New("it does not exist: see the log of Nova")
}
