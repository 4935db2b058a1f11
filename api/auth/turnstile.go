package auth

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// turnstile limits concurrent token checks, in total and per key. Others wait in a
// bounded queue for a bounded time. A flood of checks for one token, or a slow identity
// service, therefore delays only the callers concerned. Each address may fill a quarter
// of the queue, so invented tokens from one address leave room for others.
type turnstile struct {
	slots    chan struct{} // one per running check
	patience time.Duration // maximum wait of a check
	each     int           // running checks per key
	queue    int           // waiting checks per key
	most     int           // waiting checks in total

	mu      sync.Mutex
	waiting int
	keys    map[string]*turns
	from    map[string]int // waiting checks by address
}

type addressKey struct{}

// From returns a context that names the address from which a token came.
func From(ctx context.Context, address string) context.Context {
	return context.WithValue(ctx, addressKey{}, address)
}

// turns counts the checks of one key.
type turns struct {
	slots   chan struct{}
	present int // running and waiting checks
}

func newTurnstile(atOnce, each, queue, most int, patience time.Duration) *turnstile {
	return &turnstile{
		slots: make(chan struct{}, atOnce), patience: patience, each: each, queue: queue, most: most, keys: make(map[string]*turns), from: make(map[string]int),
	}
}

// enter waits until a check of key may run. The caller must call leave afterwards. The
// error wraps [ErrUnavailable].
func (t *turnstile) enter(ctx context.Context, key string) (leave func(), err error) {
	address, _ := ctx.Value(addressKey{}).(string)
	own, err := t.join(key, address)
	if err != nil {
		return nil, err
	}
	defer t.stopWaiting(address)
	late := fmt.Errorf("%w: a token was not checked within %v", ErrUnavailable, t.patience)
	ctx, cancel := context.WithTimeoutCause(ctx, t.patience, late)
	defer cancel()
	for _, slots := range []chan struct{}{own.slots, t.slots} {
		select {
		case slots <- struct{}{}:
			continue
		case <-ctx.Done():
		}
		if slots == t.slots {
			<-own.slots
		}
		t.part(key, own)
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(ctx))
	}
	return func() {
		<-t.slots
		<-own.slots
		t.part(key, own)
	}, nil
}

// join adds a check to the queue, or fails if the queue is full.
func (t *turnstile) join(key, address string) (*turns, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own, ok := t.keys[key]
	switch {
	case t.waiting >= t.most:
		return nil, fmt.Errorf("%w: %d checks of tokens wait", ErrUnavailable, t.waiting)
	case address != "" && t.from[address] >= t.most/4: //mutant:token-checks-of-one-address
		return nil, fmt.Errorf("%w: %d checks of tokens from %s wait", ErrUnavailable, t.from[address], address)
	case ok && own.present >= t.each+t.queue: //mutant:token-checks-without-bound
		return nil, fmt.Errorf("%w: %d checks of this token wait", ErrUnavailable, t.queue)
	case !ok:
		own = &turns{slots: make(chan struct{}, t.each)}
		t.keys[key] = own
	}
	own.present++
	t.waiting++
	t.from[address]++
	return own, nil
}

func (t *turnstile) stopWaiting(address string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting--
	t.from[address]--
	if t.from[address] == 0 {
		delete(t.from, address)
	}
}

// part removes a finished check.
func (t *turnstile) part(key string, own *turns) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own.present--
	if own.present == 0 {
		delete(t.keys, key)
	}
}
