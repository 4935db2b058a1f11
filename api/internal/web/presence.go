package web

import (
	"context"
	"fmt"
	"time"
)

// These bound the wait for the list of services that are up. A linearizable read outlasts a
// stall of the leader. The answer to a committed change does not need the list, and a stale
// read waits only as long as an existing leader needs to answer.
const (
	presenceTimeout      = 15 * time.Second
	briefPresenceTimeout = 2 * time.Second
	stalePresenceTimeout = 500 * time.Millisecond
)

// earlyPresence is the background query that [Exchange.AskPresence] has started.
type earlyPresence struct {
	answered chan struct{} // closed once the other fields are set
	up       map[string]Presence
	until    time.Time // when the result expires; zero after an error
}

// AskPresence starts the query of [Exchange.Presence] in the background, so that it overlaps with what the request
// does next. The result stays valid for twice as long as the query took, so it is not much older than the result of a
// new query would be.
func (x *Exchange) AskPresence() {
	if x.stale() {
		return
	}
	ctx, cancel := context.WithTimeout(x.Context(), briefPresenceTimeout)
	node := x.mw.Node
	early := &earlyPresence{answered: make(chan struct{})}
	x.presence = early

	// When the request ends, stop the query and wait for its goroutine.
	x.held = append(x.held, func() {
		cancel()
		<-early.answered
	})

	go func() {
		defer close(early.answered)
		began := time.Now()
		if up, err := node.Presence(ctx); err == nil {
			early.up = up
			early.until = time.Now().Add(2 * time.Since(began))
		}
	}()
}

// Presence returns the services that are up. If no leader answers, a stale read
// continues without them and known is false.
func (x *Exchange) Presence() (up map[string]Presence, known bool, err error) {
	timeout := presenceTimeout
	if x.wrote || x.Repeated {
		timeout = briefPresenceTimeout
	}
	if x.stale() {
		timeout = stalePresenceTimeout
	}
	ctx, cancel := context.WithTimeout(x.Context(), timeout)
	defer cancel()

	// Use the result of AskPresence if it is still recent.
	if early := x.presence; early != nil {
		wanted := time.Now()
		<-early.answered
		if wanted.Before(early.until) {
			return early.up, true, nil
		}
	}

	up, err = x.mw.Node.Presence(ctx)
	switch {
	case err == nil:
		return up, true, nil
	case x.stale():
		return nil, false, nil
	}
	return nil, false, fmt.Errorf("presence: %w", err)
}
