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
	// lookEvery is the pause between two questions about a twin, and so the precision of its times.
	lookEvery = time.Second
	// orderEvery is the pause before an order with an unknown outcome is repeated.
	orderEvery = 10 * time.Second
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
		all.Go(func() { errs[i] = (&booting{attempt: a, index: i, order: order, expect: expect}).watch(ctx) })
	}
	all.Wait()
	return cmp.Or(errs...)
}

// booting is one test instance that is being booted.
type booting struct {
	*attempt

	index     int
	order     Order
	expect    *regexp.Regexp
	orderedAt time.Time
	answer    error // to the last order
}

// watch returns once the test instance has passed or failed.
func (b *booting) watch(ctx context.Context) error {
	boot := b.run.Drill.Boot
	until := time.Now().Add(left(b.run.Steps[b.task.Step].StartedAt, boot.Within))
	for {
		run, _ := b.Log.Applied().Run(b.run.ID)
		if run.Drill == nil {
			return fmt.Errorf("drill %s: %w", b.run.ID, fsm.ErrStale)
		}
		twin := run.Drill.Twins()[b.index]
		if boot.Passes(twin) || twin.Problem != "" {
			return nil
		}
		news, waiting := b.look(ctx, twin)
		if waiting != nil && time.Now().After(until) {
			news.Problem = fmt.Sprintf("after %s, %v", explain.Span(boot.Within), waiting)
		}
		if err := b.tell(ctx, twin, news); err != nil {
			return err
		}
	}
}

// tell reports news, or else pauses.
func (b *booting) tell(ctx context.Context, twin fsm.Twin, news fsm.TwinNews) error {
	if news == (fsm.TwinNews{}) || ctx.Err() != nil { // an interruption is no fault of the twin
		return ticks.Sleep(ctx, lookEvery)
	}
	news.Server, news.Host, news.Problem = twin.Server, short(news.Host), short(news.Problem)
	return b.report(ctx, fsm.ReportDrill{Twin: news})
}

// look returns news of the test instance, or else an error that says what it is waiting for.
func (b *booting) look(ctx context.Context, twin fsm.Twin) (news fsm.TwinNews, waiting error) {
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
		return b.ask(ctx, twin)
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

// ask requests a test instance that Nova does not show. A repeated request is safe, see [fsm.ReserveTwin]. A
// refusal counts only after a pause, because its cause may be an earlier request that has just succeeded.
func (b *booting) ask(ctx context.Context, twin fsm.Twin) (news fsm.TwinNews, waiting error) {
	switch {
	case time.Since(b.orderedAt) < orderEvery:
	case errors.Is(b.answer, instances.ErrRefused):
		return fsm.TwinNews{Problem: b.answer.Error()}, nil
	case twin.ID == "":
		b.answer = b.Nova.Boot(ctx, b.order)
		b.orderedAt = time.Now()
	}
	return news, cmp.Or(b.answer, errors.New("it does not exist: see the log of Nova"))
}
