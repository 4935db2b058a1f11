package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// world is the deployment with its clients, and the evidence that they collect.
type world struct {
	lab     *lab.Lab
	options Options
	out     io.Writer
	nodes   []*client.Client // one client for each node, without retries
	all     *client.Client   // a client for all nodes, with retries
	patient *client.Client   // the same, for slow nodes

	mu      sync.Mutex
	seen    evidence.Evidence
	named   map[int]string // names of objects with unknown ids, by index of the operation
	volumes []*known
	active  int // number of current faults

	scenariosDone []ScenarioResult
}

// known is a volume that clients know.
type known struct {
	id        string
	size      int64
	snapshots []string
}

// attempt bounds the wait for one answer.
const attempt = 4 * time.Second

func newWorld(l *lab.Lab, o Options, out io.Writer) (*world, error) {
	w := &world{lab: l, options: o, out: out, named: map[int]string{}}
	var addrs []string
	for _, n := range l.Nodes {
		addr := "http://" + l.Network.Address(n.ID, lab.API)
		addrs = append(addrs, addr)
		c, err := client.New([]string{addr}, client.Options{HTTP: onceOnly(), Patience: -1, Attempt: attempt})
		if err != nil {
			return nil, err
		}
		w.nodes = append(w.nodes, c)
	}
	var err error
	if w.patient, err = client.New(addrs, client.Options{HTTP: onceOnly(), Patience: evidence.TaskWithin}); err != nil {
		return nil, err
	}
	w.all, err = client.New(addrs, client.Options{HTTP: onceOnly(), Patience: 20 * time.Second, Attempt: attempt})
	return w, err
}

// onceOnly returns an HTTP client that sends each request at most once. A client with
// persistent connections resends a request when the connection turns out to be closed. Its
// answer could then belong to either attempt.
func onceOnly() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
}

// since converts a time to the offset that operations use.
func (w *world) since(at int64) time.Duration { return time.Duration(at - w.seen.Run.Start) }

// record records a finished operation. If the id of its object is unknown, name identifies
// the object later.
func (w *world) record(op history.Operation, begin int64, name string) {
	op.Begin, op.End = w.since(begin), w.since(evidence.Now())
	w.mu.Lock()
	defer w.mu.Unlock()
	if nameless := op.Request.Cluster == "" || op.Request.Kind == history.RequestFailover; nameless && op.Request.ID == "" {
		if op.Answer.Unknown {
			w.named[len(w.seen.Operations)] = name
		}
		op.Request.ID = name // a rejected request has no object
	}
	w.seen.Operations = append(w.seen.Operations, op)
}

// answer returns what a client learns from an error. Only a rejection proves that the
// request had no effect and never will.
func answer(err error) history.Answer {
	if err == nil {
		return history.Answer{}
	}
	refused, ok := errors.AsType[*client.Error](err)
	if !ok || refused.Status >= http.StatusInternalServerError || refused.Code == "" {
		return history.Answer{Unknown: true}
	}
	if refused.Code == client.CodeInvalid {
		// Cinder also returns 400 for a volume in the wrong state.
		return history.Answer{Code: fsm.ErrConflict}
	}
	return history.Answer{Code: fsm.Code(refused.Code)}
}

// assert records a violation that was detected during the run.
func (w *world) assert(check, where, format string, args ...any) {
	v := evidence.Violation{Check: check, Where: where, Says: fmt.Sprintf(format, args...)}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.Asserted = append(w.seen.Asserted, v)
	fmt.Fprintf(w.out, "VIOLATION %s: %s (%s)\n", v.Check, v.Says, v.Where)
}

// say prints a line with the time.
func (w *world) say(format string, args ...any) {
	at := time.Duration(evidence.Now() - w.seen.Run.Start).Seconds()
	fmt.Fprintf(w.out, "%7.1fs  %s\n", at, fmt.Sprintf(format, args...))
}

// wait waits for d. It returns false if ctx ends first.
func wait(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// await calls check until it returns nil. After the timeout it returns the last error from
// check.
func await(ctx context.Context, within time.Duration, check func(context.Context) error) error {
	return awaitEvery(ctx, 50*time.Millisecond, within, check)
}

func awaitEvery(ctx context.Context, pause, within time.Duration, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	err := errors.New("not checked yet")
	for ctx.Err() == nil {
		if err = check(ctx); err == nil {
			return nil
		}
		wait(ctx, pause)
	}
	return err
}

// between returns a random duration from least up to most.
func between(rnd *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(rnd.Int64N(int64(most-least)))
}

// newRand returns the random numbers of one actor, independent of all other actors.
func newRand(seed int64, actor uint64) *rand.Rand {
	return rand.New(rand.NewPCG(uint64(seed), actor)) //nolint:gosec // the same seed must give the same run
}
