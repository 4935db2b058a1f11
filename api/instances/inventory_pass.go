package instances

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// A pass lists all servers. Any list may lack some without a sign, so an inventory is confirmed only by a pass that
// agrees with it. Until then, and while the inventory is distrusted, extra passes follow, with growing pauses.

const (
	// minPassPause is the least pause between two regular passes.
	minPassPause = 15 * time.Minute
	// passPauseFactor times the duration of a pass is the pause after it in a large cloud.
	passPauseFactor = 20
	// promptPasses is how many extra passes in a row need no pause.
	promptPasses = 4
	// firstExtraPause is the least pause before any further one. It doubles with each.
	firstExtraPause = 30 * time.Second
)

// regularPassPause needs the lock, like mayRepeatPass and needsExtraPass.
func (inv *Inventory) regularPassPause() time.Duration {
	return max(minPassPause, passPauseFactor*inv.passTook)
}

// mayRepeatPass reports whether an extra pass may begin now. While a cell is down, it would prove nothing.
func (inv *Inventory) mayRepeatPass() bool {
	const maxDoublings = 5
	var pause time.Duration
	if inv.extraPasses >= promptPasses {
		pause = max(firstExtraPause, inv.passTook) << min(inv.extraPasses-promptPasses, maxDoublings)
	}
	return inv.hosts.cellErr() == nil && time.Since(inv.passedAt) >= pause
}

func (inv *Inventory) needsExtraPass() bool {
	return inv.distrustedAt != 0 || inv.completeness != confirmed
}

// isPassDue postpones a pass while a run needs Nova, unless reports have nothing to answer from.
func (inv *Inventory) isPassDue() bool {
	isNovaBusy := isAnyRunRunning(inv.state())
	inv.mu.Lock()
	defer inv.mu.Unlock()
	switch {
	case inv.passedAt.IsZero(), inv.passWanted > inv.pass.began:
		return true
	case isNovaBusy && inv.distrustedAt == 0 && inv.completeness != partial:
		return false
	case inv.needsExtraPass() && inv.mayRepeatPass():
		return true
	}
	return time.Since(inv.passedAt) >= inv.regularPassPause()
}

// readAll is a pass over all servers.
func (inv *Inventory) readAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	began := time.Now()
	asked := inv.takeTicket()
	attached := volumesByServer(inv.state())
	listed, at, err := inv.nova.Servers(ctx, time.Time{})
	if err != nil && len(listed) > 0 && !errors.Is(err, ErrIncomplete) {
		err = fmt.Errorf("%w: %w", ErrIncomplete, err)
	}

	// A missing server stays until Nova denies that it exists.
	missing, hasFoundOldServer := inv.storePass(listed, asked, at)
	lacksNone := err == nil && inv.areAllGone(ctx, missing)

	inv.mu.Lock()
	defer inv.mu.Unlock()
	defer inv.announce()
	inv.pass = attempt{began: asked, err: err}
	if err != nil && len(listed) == 0 { // it has cost Nova little, so the next one needs no longer pause
		return
	}

	if inv.passedAt.IsZero() {
		inv.cursor = at
		inv.lateCursor = at
		inv.updatedAt = began
		inv.attached = attached
	}
	inv.extraPasses++
	if !inv.needsExtraPass() && time.Since(inv.passedAt) >= inv.regularPassPause() {
		inv.extraPasses = 0
	}
	inv.passedAt = time.Now()
	inv.passTook = time.Since(began)
	wake(inv.wakeUpdate)
	if err != nil {
		return
	}

	inv.lateCursor = at
	if inv.distrustedAt < asked {
		inv.distrustedAt = 0
	}

	// A pass that lacks servers confirms nothing, but only one with further servers contradicts the inventory.
	agrees := !hasFoundOldServer && (lacksNone || inv.completeness == confirmed)
	if agrees && inv.completeness != partial {
		inv.completeness = confirmed
		return
	}
	inv.completeness = plausible
	wake(inv.wakePass)
}

// storePass stores the result of a pass. It returns the servers that the pass lacks, and whether the pass has a
// server that an earlier list should have had.
func (inv *Inventory) storePass(listed []Server, asked ticket, at time.Time) (missing []string, hasFoundOldServer bool) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	recent := novaStamp(at.Add(-maxClockError))
	for _, s := range listed {
		if inv.entries[s.ID] == nil && s.UpdatedAt < recent {
			hasFoundOldServer = true
		}
		inv.storeListed(s, asked)
	}

	newest := inv.newestServer().ID
	for id, e := range inv.entries {
		switch {
		case e.askedAt >= asked:
		case e.isListed():
			missing = append(missing, id)
		case id != newest: // the entry of a deleted server has only kept an earlier pass from reviving it
			delete(inv.entries, id)
		}
	}
	return missing, hasFoundOldServer
}

// areAllGone reads the servers that a pass lacks, and reports whether it was right to omit each.
func (inv *Inventory) areAllGone(ctx context.Context, missing []string) bool {
	var mayExist atomic.Bool
	forEachParallel(missing, func(id string) {
		if s, err := inv.readUnlisted(ctx, id); err != nil || (s.State != Deleted && s.State != SoftDeleted) {
			mayExist.Store(true)
		}
	})
	return !mayExist.Load()
}
