package instances

import (
	"context"
	"time"
)

// slowHostsTime is how long a list of hosts takes if Nova is too slow for a report that a person waits for.
const slowHostsTime = 5 * time.Second

// hostReading is the last list of compute hosts that an inventory has read.
type hostReading struct {
	all      []Host
	took     time.Duration
	askingAt time.Time // zero unless a request is under way
}

func (r *hostReading) cellErr() error { return CheckCells(r.all) }

// readHosts keeps the earlier hosts after an error.
func (inv *Inventory) readHosts(ctx context.Context) {
	began := time.Now()
	inv.mu.Lock()
	inv.hosts.askingAt = began
	inv.mu.Unlock()

	all, err := inv.nova.Hosts(ctx)

	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.hosts.askingAt = time.Time{}
	inv.hosts.took = time.Since(began)
	if err == nil {
		inv.hosts.all = all
		inv.intervals.observe(all)
	}
}

// listChanges returns [ErrCellDown] with the changes if a cell was down at the last reading of the hosts.
func (inv *Inventory) listChanges(ctx context.Context, since time.Time) ([]Server, time.Time, error) {
	changed, at, err := inv.nova.Servers(ctx, since)
	if err != nil {
		return changed, at, err
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return changed, at, inv.hosts.cellErr()
}

// RememberedHosts returns the compute hosts as the inventory has last read them. Nova may be nil.
func RememberedHosts(nova Compute) []Host {
	inv := InventoryOf(nova)
	if inv == nil {
		return nil
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return inv.hosts.all
}

// IsSlow reports whether Nova takes seconds even for its list of hosts. Nova may be nil.
func IsSlow(nova Compute) bool {
	inv := InventoryOf(nova)
	if inv == nil {
		return false
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	isOverdue := !inv.hosts.askingAt.IsZero() && time.Since(inv.hosts.askingAt) >= slowHostsTime
	return isOverdue || inv.hosts.took >= slowHostsTime
}
