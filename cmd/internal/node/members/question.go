package members

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// askers says which nodes of the deployment may ask a question.
type askers uint8

const (
	forUsers askers = iota // a user wants a change, so a demoted node may not ask
	anyNode
)

// handler answers a question in the form that it has on the wire.
type handler struct {
	askers askers
	answer func(context.Context, []byte) ([]byte, error)
}

// question asks for an A with a Q. Both travel as JSON.
type question[Q, A any] struct {
	members *Members
	method  string
	here    func(context.Context, Q) (A, error) // this node's answer
}

// declare makes m answer a question, and returns the means to ask it.
func declare[Q, A any](m *Members, method string, from askers, here func(context.Context, Q) (A, error)) question[Q, A] {
	q := question[Q, A]{m, method, here}
	m.handlers[method] = handler{from, q.answer}
	return q
}

// withTimeout replaces the API's request timeout for the answers to a question.
func (q question[Q, A]) withTimeout(timeout time.Duration) question[Q, A] {
	q.members.timeouts[q.method] = timeout
	return q
}

// Timeout returns the timeout that a method has declared, or 0.
func (m *Members) Timeout(method string) time.Duration { return m.timeouts[method] }

func (q question[Q, A]) answer(ctx context.Context, body []byte) ([]byte, error) {
	var about Q
	if err := json.Unmarshal(body, &about); err != nil {
		return nil, fmt.Errorf("question: %w: %w", fsm.ErrInvalid, err)
	}
	answer, err := q.here(ctx, about)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// ask asks a node, which may be this one.
func (q question[Q, A]) ask(ctx context.Context, p raftnode.PeerStatus, about Q) (A, error) {
	if p.ID == q.members.node {
		return q.here(ctx, about)
	}
	var answer, none A
	body, err := json.Marshal(about)
	if err != nil {
		return none, fmt.Errorf("question %q: %w", q.method, err)
	}
	if body, err = q.members.peers.Ask(ctx, p.ID, p.API, q.method, body); err != nil {
		return none, err
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return none, fmt.Errorf("answer of node %q: %w", p.ID, err)
	}
	return answer, nil
}

// askAny asks this node's service in a cluster, and then the other members one by one until one
// answers. It returns the error of the last that has a member, or else [api.NoMemberAnswers].
//
// It never returns [fsm.ErrNotFound]. The asker has found its record in a fresh state, so that error only says
// that a node has no member in the cluster, or that its state is behind.
func (q question[Q, A]) askAny(ctx context.Context, cluster string, about Q) (A, error) {
	answer, err := q.here(ctx, about)
	if err == nil {
		return answer, nil
	}
	failure := api.NoMemberAnswers()
	if !errors.Is(err, fsm.ErrNotFound) {
		failure = err
	}

	others, unknown := q.members.others(cluster)
	if unknown != nil {
		return answer, unknown
	}
	for _, p := range others {
		if q.members.isStandby(p.ID, cluster) {
			continue // its refusal would hide the error of the active member
		}
		answer, err = q.ask(ctx, p, about)
		if err == nil {
			return answer, nil
		}
		if !errors.Is(err, fsm.ErrNotFound) {
			failure = err
		}
	}
	return answer, failure
}

// asRefusal turns an internal error into a refusal, so that the user sees the driver's message.
func asRefusal(err error) error {
	if fsm.CodeOf(err) == fsm.ErrInternal {
		return &fsm.Refusal{Code: fsm.ErrConflict, Message: err.Error()}
	}
	return err
}
