package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// methodManageable asks a node which existing volumes its service in a cluster could
// adopt. The node does not forward the question.
const methodManageable = "manageable"

// manageableQuery is that question: which are the first volumes after a reference?
type manageableQuery struct {
	Cluster string `json:"cluster"`
	After   string `json:"after"`
	Limit   int    `json:"limit"`
}

// The bounds of how many volumes a driver is asked to describe at once. The greater one keeps
// its answer below the size limit of a message, however long the names are.
const (
	leastDescribed = 100
	mostDescribed  = 50_000
)

// adoption asks the members of a cluster about their storage: what they could adopt, which
// sites they reach, and how those follow.
type adoption struct {
	process *raftnode.Process
	hosts   *driverhost.Host
	peers   *api.PeerClient

	borrowed borrowed
}

// manageable returns what a cluster could adopt.
func (a *adoption) manageable(ctx context.Context, cluster, after string, limit int) ([]api.Existing, error) {
	return askMembers(ctx, a, cluster, methodManageable, manageableQuery{cluster, after, limit}, a.here)
}

// askMembers asks this node's service in a cluster, and then the other members one by one
// until one answers.
func askMembers[Q, A any](ctx context.Context, a *adoption, cluster, method string, question Q, here func(context.Context, Q) (A, error)) (answer A, err error) {
	if answer, err = here(ctx, question); err == nil {
		return answer, nil
	}
	body, encoding := json.Marshal(question)
	if encoding != nil {
		return answer, fmt.Errorf("question for cluster %q: %w", cluster, encoding)
	}
	others, unknown := a.others(cluster)
	if unknown != nil {
		return answer, unknown
	}
	for _, p := range others {
		text, refused := a.peers.Ask(ctx, p.ID, p.API, method, body)
		if refused == nil {
			refused = json.Unmarshal(text, &answer)
		}
		if refused == nil {
			return answer, nil
		}
		err = refused
	}
	return answer, err
}

// others returns the other live nodes that have a service in the cluster.
func (a *adoption) others(cluster string) ([]raftnode.PeerStatus, error) {
	peers, err := a.process.Peers()
	return slices.DeleteFunc(peers, func(p raftnode.PeerStatus) bool { return !p.Alive || !a.serves(p.ID, cluster) }), err
}

// serves reports whether a node other than this one has a service in the cluster.
func (a *adoption) serves(node, cluster string) (serves bool) {
	a.process.View(func(s *fsm.State) {
		for svc := range s.Members(cluster) {
			serves = serves || svc.Node == node
		}
	})
	return serves && node != a.process.Status().Node
}

// here asks this node's service for one page after the other, until it has found enough
// volumes that the log does not know. A driver may list those that the log knows, too, so
// the pages grow.
func (a *adoption) here(ctx context.Context, q manageableQuery) ([]api.Existing, error) {
	var all []api.Existing
	for page := max(q.Limit, leastDescribed); len(all) < q.Limit; page *= 4 {
		found, err := a.hosts.Manageable(ctx, q.Cluster, q.After, min(page, mostDescribed))
		if err != nil {
			return nil, forUser(err)
		}
		if len(found) == 0 {
			break
		}
		some := make([]api.Existing, len(found))
		for i, m := range found {
			some[i] = api.Existing(m)
		}
		a.process.View(func(s *fsm.State) { all = append(all, api.Unmanaged(s, some, q.Limit-len(all))...) })
		q.After = found[len(found)-1].Reference
	}
	return all, nil
}

// forUser turns an internal error into a refusal, so that the user sees the driver's
// message.
func forUser(err error) error {
	if fsm.CodeOf(err) == fsm.ErrInternal {
		return &fsm.Refusal{Code: fsm.ErrConflict, Message: err.Error()}
	}
	return err
}

// answering answers the question of another node.
func answering[Q, A any](ctx context.Context, body []byte, here func(context.Context, Q) (A, error)) ([]byte, error) {
	var question Q
	if err := json.Unmarshal(body, &question); err != nil {
		return nil, fmt.Errorf("question: %w: %w", fsm.ErrInvalid, err)
	}
	answer, err := here(ctx, question)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}
