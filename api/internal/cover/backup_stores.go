package cover

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// CurrentOutages returns the outages of a backup store. It omits those of a member that was removed, has
// missed a failover, or no longer has the store, because no member will take them back.
func CurrentOutages(state *fsm.State, store string) []client.StoreOutage {
	current := []client.StoreOutage{}
	for _, outage := range state.StoreStatus(store).Outages {
		svc, _ := state.Service(outage.Host)
		cl, _ := state.Cluster(svc.ClusterName())
		if svc.HasStore(store) && svc.Reported.Epoch == cl.Epoch {
			current = append(current, client.StoreOutage{Member: svc.Host, Error: outage.Error, Since: outage.Since.Time()})
		}
	}
	return current
}

// UnavailableStores returns the names of the backup stores that some member cannot use.
func UnavailableStores(state *fsm.State) (names []string) {
	for _, store := range state.BackupStores() {
		if len(CurrentOutages(state, store.Name)) > 0 {
			names = append(names, store.Name)
		}
	}
	return names
}
