package instances

import (
	"context"
	"slices"
)

// RecentServers returns all servers for a screen, and settles for a recent update of the inventory. Together with
// an error, it returns what the inventory last had.
func RecentServers(ctx context.Context, nova Compute) ([]Server, error) {
	inv := InventoryOf(nova)
	if inv == nil {
		return ListServers(ctx, nova)
	}
	err := inv.awaitRecentUpdate(ctx)
	if err == nil && inv.Status().Distrusted {
		err = ErrInventoryDistrusted
	}
	all, _ := inv.snapshot()
	return all, err
}

// ServersNamed returns the servers with a name. If the inventory has one, a slow Nova gets only a moment to show a
// change.
func ServersNamed(ctx context.Context, nova Compute, name string) ([]Server, error) {
	isOther := func(s Server) bool { return s.Name != name }
	remembered := slices.DeleteFunc(RememberedServers(nova), isOther)
	mayUseInventory := len(remembered) > 0 && InventoryOf(nova).isComplete()
	limited := ctx
	if mayUseInventory {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, reportUpdateWait)
		defer cancel()
	}

	all, err := ListServers(limited, nova)
	if mayUseInventory && limited.Err() != nil {
		return remembered, nil
	}
	return slices.DeleteFunc(slices.Clone(all), isOther), err
}

// isComplete reports whether a pass has listed all servers, and nothing suggests that Nova's database is older.
func (inv *Inventory) isComplete() bool {
	status := inv.Status()
	return !status.Partial && !status.Distrusted
}

// RememberedServers returns what the inventory has, and asks Nova nothing. Nova may be nil.
func RememberedServers(nova Compute) []Server {
	inv := InventoryOf(nova)
	if inv == nil {
		return nil
	}
	all, _ := inv.snapshot()
	return all
}

// RememberedServer is [RememberedServers] for one server.
func RememberedServer(nova Compute, id string) (Server, bool) {
	inv := InventoryOf(nova)
	if inv == nil {
		return Server{}, false
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if e := inv.entries[id]; e != nil && e.isListed() {
		return e.server, true
	}
	return Server{}, false
}

// IsSmall reports whether a report may ask everything again, as far as the inventory tells. Nova may be nil.
func IsSmall(nova Compute) bool {
	inv := InventoryOf(nova)
	if inv == nil {
		return true
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return len(inv.entries) <= smallCloud
}
