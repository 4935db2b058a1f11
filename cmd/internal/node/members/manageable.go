package members

import (
	"context"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// manageableQuestion asks a node for the first volumes after a reference that its service in a
// cluster could manage.
type manageableQuestion struct {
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

// Manageable returns the volumes on a cluster's storage that the log does not know.
func (m *Members) Manageable(ctx context.Context, cluster, after string, limit int) ([]api.Existing, error) {
	return m.manageable.askAny(ctx, cluster, manageableQuestion{cluster, after, limit})
}

// manageableHere asks this node's service for one page after the other, until it has found enough
// volumes that the log does not know. A driver may list those that the log knows, too, so
// the pages grow.
func (m *Members) manageableHere(ctx context.Context, q manageableQuestion) ([]api.Existing, error) {
	var all []api.Existing
	for page := max(q.Limit, leastDescribed); len(all) < q.Limit; page *= 4 {
		found, err := m.hosts.Manageable(ctx, q.Cluster, q.After, min(page, mostDescribed))
		if err != nil {
			return nil, asRefusal(err)
		}
		if len(found) == 0 {
			break
		}
		some := make([]api.Existing, len(found))
		for i, v := range found {
			some[i] = api.Existing(v)
		}
		m.process.View(func(s *fsm.State) { all = append(all, api.Unmanaged(s, some, q.Limit-len(all))...) })
		q.After = found[len(found)-1].Reference
	}
	return all, nil
}

// ManageableSnapshots is like [Members.Manageable], for snapshots.
func (m *Members) ManageableSnapshots(ctx context.Context, cluster, after string, limit int) ([]api.ExistingSnapshot, error) {
	return m.snapshots.askAny(ctx, cluster, manageableQuestion{cluster, after, limit})
}

// snapshotsHere asks for ever longer lists from the same start. Snapshots of different volumes may
// share a reference, so a page that began after it would miss some.
func (m *Members) snapshotsHere(ctx context.Context, q manageableQuestion) ([]api.ExistingSnapshot, error) {
	for length := max(q.Limit, leastDescribed); ; length *= 4 {
		found, err := m.hosts.ManageableSnapshots(ctx, q.Cluster, q.After, min(length, mostDescribed))
		if err != nil {
			return nil, asRefusal(err)
		}
		var unknown []api.ExistingSnapshot
		m.process.View(func(s *fsm.State) { unknown = unmanagedSnapshots(s, found, q.Limit) })
		if len(unknown) >= q.Limit || len(found) < length {
			return unknown, nil
		}
	}
}

func unmanagedSnapshots(state *fsm.State, found []driverhost.ManageableSnapshot, most int) (unknown []api.ExistingSnapshot) {
	for _, s := range found {
		if _, managed := state.SnapshotNamedBy(s.Reference); !managed && len(unknown) < most {
			unknown = append(unknown, api.ExistingSnapshot(s))
		}
	}
	return unknown
}
