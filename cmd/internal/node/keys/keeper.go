// Package keys is a node's use of Barbican. It reads the keys of volumes for jobs, deletes those that are no longer
// needed, finds those that a failover would lack, and stores spares for scheduled backups. It keeps no key itself.
package keys

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Barbican is what this package needs of an [openstack.Barbican].
type Barbican interface {
	Secret(ctx context.Context, token, id string) ([]byte, error)
	Store(ctx context.Context, token string, key []byte) (string, error)
	StoreNamed(ctx context.Context, token, name string, key []byte) (string, error)
	StoreFor(ctx context.Context, user, name string, key []byte) (string, error)
	Find(ctx context.Context, name string) ([]string, error)
	Share(ctx context.Context, token, id string) error
	Delete(ctx context.Context, token, id string) error
	User(ctx context.Context) (string, error)
}

// Keeper implements [api.Barbican].
type Keeper struct {
	Barbican

	state    func() *fsm.State
	logger   hclog.Logger
	released chan release

	mu   sync.Mutex
	read map[string]time.Time // when a check has last read each key
}

// New returns a keeper. [Keeper.Run] deletes its keys.
func New(barbican Barbican, state func() *fsm.State, logger hclog.Logger) *Keeper {
	return &Keeper{Barbican: barbican, state: state, logger: logger, released: make(chan release, maxReleased), read: map[string]time.Time{}}
}

// Key is [worker.Config].Key. Its error ends with the remedy.
func (k *Keeper) Key(ctx context.Context, id string) ([]byte, error) {
	key, err := k.Secret(ctx, "", id)
	switch refusal, refused := errors.AsType[*api.BarbicanRefusal](err); {
	case err == nil:
		return key, nil
	case !refused:
		return nil, driverhost.RetryAfter(time.Second, err)
	case refusal.Status == http.StatusForbidden:
		user, _ := k.User(ctx) // it has just logged in
		return nil, fmt.Errorf("the nodes may not read its key: as its owner, run `openstack acl user add --user %s /secrets/%s`", user, id)
	case refusal.Status == http.StatusNotFound:
		return nil, fmt.Errorf("its key %s is %w: bring it there, or restore a backup with another key", id, worker.ErrKeyMissing)
	}
	return nil, fmt.Errorf("its key %s: %w", id, err)
}
