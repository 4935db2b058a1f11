package instances

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// slowHostsTime is how long a list of hosts takes if Nova is too slow for a report that a person waits for.
const slowHostsTime = 5 * time.Second

// hostReading is the last list of compute hosts that an inventory has read.
type hostReading struct {
	all      []Host
	allDown  error // why Nova knows no host, or nil
	took     time.Duration
	askingAt time.Time // zero unless a request is under way
}

// cellErr returns why Nova's lists lack a cell, or nil.
func (r *hostReading) cellErr() error { return cmp.Or(r.allDown, CheckCells(r.all)) }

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
	if err == nil || errors.Is(err, ErrUnavailable) {
		inv.hosts.allDown = err
	}
	if err == nil {
		inv.hosts.all = all
		inv.intervals.observe(all)
	}
}

// listChanges returns an error with the changes while a cell is down, because Nova's answer does not tell.
func (inv *Inventory) listChanges(ctx context.Context, since time.Time) ([]Server, time.Time, error) {
	if inv.cellErr() != nil { // it may have returned
		inv.readHosts(ctx)
	}
	before := inv.cellErr()
	changed, at, err := inv.nova.Servers(ctx, since)
	return changed, at, cmp.Or(err, before, inv.cellErr())
}

func (inv *Inventory) cellErr() error {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return inv.hosts.cellErr()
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
