package auth

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// checkLimiter limits concurrent token checks, in total and per key. Others wait in a
// bounded queue for a bounded time. A flood of checks for one token, or a slow identity
// service, therefore delays only the callers concerned. Each address may fill a quarter
// of the queue, so invented tokens from one address leave room for others.
type checkLimiter struct {
	slots            chan struct{} // a semaphore, with one element per running check
	maxRunningPerKey int
	maxWaitingPerKey int
	maxWaiting       int
	maxWait          time.Duration

	mu               sync.Mutex
	waiting          int
	waitingByAddress map[string]int
	keys             map[string]*keyChecks
}

type addressKey struct{}

// From returns a context that names the address from which a token came.
func From(ctx context.Context, address string) context.Context {
	return context.WithValue(ctx, addressKey{}, address)
}

// keyChecks counts the checks of one key.
type keyChecks struct {
	slots chan struct{} // a semaphore, with one element per check that runs or is next to run
	count int           // running and waiting checks
}

func newCheckLimiter(maxRunning, maxRunningPerKey, maxWaitingPerKey, maxWaiting int, maxWait time.Duration) *checkLimiter {
	return &checkLimiter{
		slots:            make(chan struct{}, maxRunning),
		maxRunningPerKey: maxRunningPerKey,
		maxWaitingPerKey: maxWaitingPerKey,
		maxWaiting:       maxWaiting,
		maxWait:          maxWait,
		waitingByAddress: make(map[string]int),
		keys:             make(map[string]*keyChecks),
	}
}

// enter waits until a check of key may run. The caller must call leave afterwards. The
// error wraps [ErrUnavailable].
func (l *checkLimiter) enter(ctx context.Context, key string) (leave func(), err error) {
	address, _ := ctx.Value(addressKey{}).(string)
	ofKey, err := l.enqueue(key, address)
	if err != nil {
		return nil, err
	}
	defer l.stopWaiting(address)

	late := fmt.Errorf("%w: a token was not checked within %v", ErrUnavailable, l.maxWait)
	ctx, cancel := context.WithTimeoutCause(ctx, l.maxWait, late)
	defer cancel()

	// Take the key's slot first, so that a check that waits for its key holds no shared slot.
	if err := acquireSlot(ctx, ofKey.slots); err != nil {
		l.remove(key, ofKey)
		return nil, err
	}
	if err := acquireSlot(ctx, l.slots); err != nil {
		<-ofKey.slots
		l.remove(key, ofKey)
		return nil, err
	}
	return func() {
		<-l.slots
		<-ofKey.slots
		l.remove(key, ofKey)
	}, nil
}

// acquireSlot waits for a free slot of a semaphore. A receive from slots releases it.
func acquireSlot(ctx context.Context, slots chan<- struct{}) error {
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(ctx))
	}
}

// enqueue adds a check to the queue, or fails if the queue is full.
func (l *checkLimiter) enqueue(key, address string) (*keyChecks, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ofKey, ok := l.keys[key]
	switch {
	case l.waiting >= l.maxWaiting:
		return nil, fmt.Errorf("%w: %d checks of tokens wait", ErrUnavailable, l.waiting)
	case address != "" && l.waitingByAddress[address] >= l.maxWaiting/4: //mutant:token-checks-of-one-address
		return nil, fmt.Errorf("%w: %d checks of tokens from %s wait", ErrUnavailable, l.waitingByAddress[address], address)
	case ok && ofKey.count >= l.maxRunningPerKey+l.maxWaitingPerKey: //mutant:token-checks-without-bound
		return nil, fmt.Errorf("%w: %d checks of this token wait", ErrUnavailable, l.maxWaitingPerKey)
	case !ok:
		ofKey = &keyChecks{slots: make(chan struct{}, l.maxRunningPerKey)}
		l.keys[key] = ofKey
	}
	ofKey.count++
	l.waiting++
	l.waitingByAddress[address]++
	return ofKey, nil
}

// stopWaiting takes a check out of the queue, because it runs or has given up.
func (l *checkLimiter) stopWaiting(address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting--
	l.waitingByAddress[address]--
	if l.waitingByAddress[address] == 0 {
		delete(l.waitingByAddress, address)
	}
}

// remove forgets a check that has finished or given up.
func (l *checkLimiter) remove(key string, ofKey *keyChecks) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ofKey.count--
	if ofKey.count == 0 {
		delete(l.keys, key)
	}
}
