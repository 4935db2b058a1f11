package openstack

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// lockVersion is the first microversion in which a lock has a reason.
const lockVersion = "2.73"

var _ instances.Locker = (*Nova)(nil)

// LockReason implements [instances.Locker].
func (n *Nova) LockReason(ctx context.Context, server string) (string, error) {
	var found struct {
		Server struct {
			Reason string `json:"locked_reason"`
		}
	}
	err := n.service.ask(ctx, request{method: http.MethodGet, path: "/servers/" + url.PathEscape(server), microversion: lockVersion}, &found)
	return found.Server.Reason, classify(err)
}

// Lock implements [instances.Locker].
func (n *Nova) Lock(ctx context.Context, server, reason string) error {
	return n.act(ctx, server, "lock", lockVersion, map[string]any{"locked_reason": reason})
}

// Unlock implements [instances.Locker].
func (n *Nova) Unlock(ctx context.Context, server string) error {
	return n.act(ctx, server, "unlock", lockVersion, nil)
}
