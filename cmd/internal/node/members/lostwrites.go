package members

import (
	"context"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// lostQuestion asks for a page of the copies that only one site has.
type lostQuestion struct {
	manageableQuestion

	Site string `json:"site"`
}

// LostWrites returns the first copies after a reference that only one site of a cluster has.
func (m *Members) LostWrites(ctx context.Context, cluster, site, after string, limit int) ([]api.LostCopy, error) {
	return m.lost.askAny(ctx, cluster, lostQuestion{manageableQuestion{cluster, after, limit}, site})
}

func (m *Members) lostHere(ctx context.Context, q lostQuestion) (all []api.LostCopy, err error) {
	found, err := m.hosts.LostWrites(ctx, q.Cluster, driverhost.LostWritesRequest{BackendID: q.Site, After: q.After, Limit: min(max(q.Limit, 1), mostDescribed)})
	if err != nil {
		return nil, asRefusal(err)
	}
	for _, c := range found {
		all = append(all, api.LostCopy(c))
	}
	return all, nil
}
