package instances

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// This file reads single servers. Nova answers 404 for a server that is deleted, that an older copy of its database
// lacks, or that has no mapping to a cell (Nova's bug 1784074). So a 404 alone shows no restore: only a server of
// which Nova shows an earlier moment does.

// unplacedBuildTime is how long each update asks for a new server that has no host.
const unplacedBuildTime = 10 * time.Minute

// readServer reads one server by its id, and keeps it in the inventory if Nova has one.
func readServer(ctx context.Context, nova Compute, id string) (Server, error) {
	if inv := InventoryOf(nova); inv != nil {
		return inv.readServer(ctx, id)
	}
	return nova.Server(ctx, id)
}

// readServer gives up a server that has vanished from its host only if the list of that host lacks it too.
func (inv *Inventory) readServer(ctx context.Context, id string) (Server, error) {
	before, isKnown := inv.entry(id)
	asked := inv.takeTicket()
	s, err := inv.nova.Server(ctx, id)
	if err != nil || s.State == "" { // without a state, its cell is down
		return s, err
	}

	if s.State == Deleted && before.server.State == Deleted { // the entry keeps the time of the deletion
		return s, nil
	}
	hasVanished := s.State == Deleted && isKnown && before.isListed() && !before.server.isBeingDeleted()
	if hasVanished && before.server.isUnmapped {
		return before.server, nil // until a pass lacks it
	}
	if lister, ok := inv.nova.(HostLister); ok && hasVanished && before.server.Host != "" {
		neighbours, err := lister.ServersOn(ctx, before.server.Host)
		if err != nil {
			return Server{}, fmt.Errorf("list the servers of host %s: %w", before.server.Host, err)
		}
		for _, listed := range neighbours {
			if listed.ID == id {
				s = listed
				s.isUnmapped = true
			}
		}
	}
	inv.storeSingle(s, asked)
	return s, nil
}

// readUnlisted is readServer for a server that a pass has just lacked.
func (inv *Inventory) readUnlisted(ctx context.Context, id string) (Server, error) {
	asked := inv.takeTicket()
	s, err := inv.nova.Server(ctx, id)
	if err == nil && s.State != "" {
		inv.storeSingle(s, asked)
	}
	return s, err
}

func (inv *Inventory) storeSingle(s Server, askedAt ticket) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.store(&inventoryEntry{server: s, askedAt: askedAt, isDenied: s.State == Deleted})
}

// readServers reads several servers by their ids, and returns the first error.
func (inv *Inventory) readServers(ctx context.Context, ids []string) (first error) {
	var once sync.Once
	forEachParallel(ids, func(id string) {
		if _, err := inv.readServer(ctx, id); err != nil {
			once.Do(func() { first = fmt.Errorf("read server %s: %w", id, err) })
		}
	})
	return first
}

// verify reads a server again that the inventory has just shown. If Nova then shows an earlier moment of it,
// Nova may run on an older copy of its database, of which its lists of changes tell nothing.
func (inv *Inventory) verify(ctx context.Context, shown *Server) (Server, error) {
	now, err := inv.readServer(ctx, shown.ID)
	if err == nil && now.State != "" && now.precedes(shown) {
		inv.distrust()
	}
	return now, err
}

// precedes reports whether a reading is probably older than one that was made before it.
func (s *Server) precedes(earlier *Server) bool {
	switch {
	case s.State == Deleted, earlier.State == building: // Nova shows the present time for a row that has never changed
		return false
	case earlier.State == Deleted:
		return true
	}
	return s.UpdatedAt < earlier.UpdatedAt
}

// verifyNewestEntries verifies the server that has changed last. If that has vanished, the next one tells whether
// Nova's database is older. It ignores an error, because the server's cell may be down.
func (inv *Inventory) verifyNewestEntries(ctx context.Context) {
	for range verifiedServers {
		inv.mu.Lock()
		shown := inv.newestServer()
		inv.mu.Unlock()
		if shown.ID == "" {
			return
		}
		now, err := inv.verify(ctx, &shown)
		hasVanished := now.isUnmapped || (now.State == Deleted && shown.State != Deleted)
		if err != nil || !hasVanished {
			return
		}
	}
	inv.distrust() // no tenant makes so many servers vanish at once
}

// newestServer returns the server that Nova has changed last, of those whose time can be checked. It needs the lock.
func (inv *Inventory) newestServer() Server {
	newest := &Server{}
	for _, e := range inv.entries {
		s := &e.server
		canTell := !e.isDenied && !s.isUnmapped && s.State != building
		isNewer := s.UpdatedAt > newest.UpdatedAt || (s.UpdatedAt == newest.UpdatedAt && s.ID > newest.ID)
		if canTell && isNewer {
			newest = s
		}
	}
	return *newest
}

// readUnplacedBuilds reads the new servers without a host that the last list of changes has lacked. Nova deletes
// such a server without a new time in its row.
func (inv *Inventory) readUnplacedBuilds(ctx context.Context, listedAt ticket) {
	var ids []string
	inv.mu.Lock()
	recent := novaStamp(inv.cursor.Add(-unplacedBuildTime))
	for id, e := range inv.entries {
		s := &e.server
		if s.State == building && s.Host == "" && !s.isUnmapped && e.askedAt < listedAt && s.UpdatedAt >= recent {
			ids = append(ids, id)
		}
	}
	inv.mu.Unlock()
	_ = inv.readServers(ctx, ids[:min(len(ids), verifiedServers)]) // the next update asks again
}

// novaStamp returns a time as [Server.UpdatedAt] has it.
func novaStamp(at time.Time) string { return at.UTC().Format(time.RFC3339) }
