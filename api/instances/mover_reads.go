package instances

import (
	"context"
	"errors"
	"time"
)

// A load balancer may still have a dead server, so that some requests hang while the others are quick. A read is
// safe to repeat, so the mover sends it again after slowResponse or an error, and takes the first answer. It repeats
// nothing while the whole service struggles, because that would add to the load.

// maxReads is how often one read is sent at most.
const maxReads = 3

// responsiveness is what the last read has shown of a service.
type responsiveness struct {
	isStruggling bool          // no request of that read had a prompt answer
	took         time.Duration // the request whose answer counted
}

// reply is the result of one request.
type reply[T any] struct {
	value T
	err   error
	took  time.Duration
}

// isFinal reports whether another request would be useless, or unwelcome.
func (r *reply[T]) isFinal() bool {
	return r.err == nil || errors.Is(r.err, ErrRefused) || errors.Is(r.err, ErrNotNow) || errors.Is(r.err, ErrCellDown)
}

// readPromptly returns the first useful answer to a read. It does not hold the worker's lock while it waits.
func readPromptly[T any](ctx context.Context, w *stepWorker, service *responsiveness, read func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	replies := make(chan *reply[T], maxReads)
	answered := 0

	for sent := 0; ; {
		if sent == 0 || (sent < maxReads && !service.isStruggling) {
			sent++
			w.jobs.goroutines.Go(func() {
				began := time.Now()
				value, err := read(ctx)
				replies <- &reply[T]{value: value, err: err, took: time.Since(began)}
			})
		}

		var r *reply[T]
		w.unlocked(func() {
			select {
			case r = <-replies:
			case <-time.After(slowResponse):
			}
		})
		if r == nil {
			continue
		}

		answered++
		isLast := answered == sent && (sent == maxReads || service.isStruggling)
		if r.isFinal() || isLast || ctx.Err() != nil {
			service.isStruggling = !r.isFinal() || r.took > slowResponse
			service.took = r.took
			return r.value, r.err
		}
	}
}

// promptCompute is the worker's [Compute], whose reads use [readPromptly].
type promptCompute struct {
	Compute

	w *stepWorker
}

func (w *stepWorker) reads() promptCompute { return promptCompute{Compute: w.Compute, w: w} }

// Inventory implements [InventoryKeeper].
func (c promptCompute) Inventory() *Inventory { return InventoryOf(c.Compute) }

func (c promptCompute) Server(ctx context.Context, id string) (Server, error) {
	return readPromptly(ctx, c.w, &c.w.novaAPI, func(ctx context.Context) (Server, error) { return c.Compute.Server(ctx, id) })
}

func (c promptCompute) Attachments(ctx context.Context, server string) (map[string]string, error) {
	return readPromptly(ctx, c.w, &c.w.novaAPI, func(ctx context.Context) (map[string]string, error) {
		return c.Compute.Attachments(ctx, server)
	})
}

func (c promptCompute) Evacuation(ctx context.Context, server string) (Evacuation, error) {
	return readPromptly(ctx, c.w, &c.w.novaAPI, func(ctx context.Context) (Evacuation, error) { return c.Compute.Evacuation(ctx, server) })
}

func (c promptCompute) Hosts(ctx context.Context) ([]Host, error) {
	return readPromptly(ctx, c.w, &c.w.novaAPI, c.Compute.Hosts)
}

func (c promptCompute) Servers(ctx context.Context, since time.Time) ([]Server, time.Time, error) {
	type list struct {
		servers []Server
		at      time.Time
	}
	found, err := readPromptly(ctx, c.w, &c.w.novaLists, func(ctx context.Context) (list, error) {
		servers, at, err := c.Compute.Servers(ctx, since)
		return list{servers: servers, at: at}, err
	})
	return found.servers, found.at, err
}
