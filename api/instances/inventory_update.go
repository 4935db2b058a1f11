package instances

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova lists a server as changed if the time in the server's own row has advanced. That covers its state, task,
// host, name and lock, a property that is set, and its deletion. The inventory finds the rest in other ways:
//
//	a volume is attached or detached          the log has that, so the server is read by its id
//	Nova's database is replaced by a copy     the server that has changed last is read by its id
//	a new server without a host is deleted    it is read by its id
//	a slow clock stamps a change              a further list reaches back by maxClockError
//	a cell is down                            that list also covers the whole outage
//	a property is removed, a port attached    only a pass over all servers shows it
//	a worse clock                             likewise

const (
	// updateInterval is the longest pause between two lists of changes.
	updateInterval = 10 * time.Second
	// updateOverlap is how far a list of changes reaches back. Another host than the API's stamps a change.
	updateOverlap = 5 * time.Second
	// maxClockError is how far the list of late changes reaches back. Each run reads one before it plans.
	maxClockError = 3 * time.Minute
	// lateInterval is the pause between two regular lists of late changes, which keeps that of a run short.
	lateInterval = 2 * time.Minute
	// listTimeout bounds an update or a pass.
	listTimeout = time.Hour
	// restoreTime is the shortest outage of Nova after which its database is assumed to be another copy.
	restoreTime = 30 * time.Second
	// brokenListPause times the duration of a list of changes that has broken off is the pause after it.
	brokenListPause = 4
	// volumeChangeTime is how long Nova may take to list a change of attachments that the log has.
	volumeChangeTime = time.Minute
)

// Run keeps the inventory current until ctx ends.
func (inv *Inventory) Run(ctx context.Context) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() {
		for ctx.Err() == nil {
			inv.readHosts(ctx)
			sleepUnlessWoken(ctx, nil)
		}
	})
	loops.Go(func() {
		for ctx.Err() == nil {
			if inv.isPassDue() {
				inv.readAll(ctx)
			} else if inv.takeTurnOfLateChanges() {
				_ = inv.readLateChanges(ctx, listTimeout) // the next list covers the same time
			}
			sleepUnlessWoken(ctx, inv.wakePass)
		}
	})
	for ctx.Err() == nil {
		if !inv.isCold() {
			_ = pause(ctx, inv.readChanges(ctx)) // the loop notices the end of ctx
		}
		sleepUnlessWoken(ctx, inv.wakeUpdate)
	}
}

// RunOnDemand is [Inventory.Run] for a node that recovers no server. It asks Nova nothing before its first reader.
func (inv *Inventory) RunOnDemand(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-inv.wakeUpdate:
	case <-inv.wakePass:
	}
	inv.Run(ctx)
}

func sleepUnlessWoken(ctx context.Context, woken <-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-woken:
	case <-time.After(updateInterval):
	}
}

// takeTurnOfLateChanges reports whether a regular list of late changes is due, and then counts it as begun.
func (inv *Inventory) takeTurnOfLateChanges() bool {
	isNovaBusy := isAnyRunRunning(inv.state())
	inv.mu.Lock()
	defer inv.mu.Unlock()
	isDue := inv.cursor.Sub(inv.lateCursor) >= lateInterval && time.Since(inv.lateAskedAt) >= lateInterval
	if isNovaBusy || inv.update.err != nil || !isDue {
		return false
	}
	inv.lateAskedAt = time.Now()
	return true
}

// readLateChanges finds the changes that the updates have missed, because a host with a slow clock has stamped them.
// Otherwise a recovery could boot a server that its owner has stopped.
func (inv *Inventory) readLateChanges(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	inv.mu.Lock()
	asked := inv.nextTicket()
	cursor := inv.lateCursor
	inv.mu.Unlock()
	if cursor.IsZero() { // the first pass reads all servers anyway
		return nil
	}

	changed, at, err := inv.listChanges(ctx, cursor.Add(-maxClockError))
	inv.storeAll(changed, asked)
	if err != nil {
		return err
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.lateCursor = at
	return nil
}

func isAnyRunRunning(state *fsm.State) bool {
	for cl := range state.Clusters() {
		if run, _ := state.OpenRun(cl.Name); run.State == fsm.RunRunning && run.Options.Servers {
			return true
		}
	}
	return false
}

// readChanges is an update. It returns the least pause before the next one.
func (inv *Inventory) readChanges(ctx context.Context) (rest time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	began := time.Now()
	inv.mu.Lock()
	asked := inv.nextTicket()
	since := inv.cursor.Add(-updateOverlap)
	inv.mu.Unlock()

	changed, at, err := inv.listChanges(ctx, since)
	inv.storeChanges(changed, asked)
	isCellDown := errors.Is(err, ErrCellDown)
	switch {
	case err == nil:
		inv.verifyNewestEntries(ctx)
		inv.readUnplacedBuilds(ctx, asked)
		inv.readChangedVolumes(ctx)
	case isCellDown:
	case len(changed) > 0: // the next list has all of these again
		rest = min(brokenListPause*time.Since(began), lateInterval)
	default:
		inv.noteFailure(began)
	}

	inv.mu.Lock()
	defer inv.mu.Unlock()
	defer inv.announce()
	inv.update = attempt{began: asked, err: err}
	if err == nil || isCellDown { // otherwise the lists would grow for as long as the cell is down
		inv.cursor = at
		inv.failingSince = time.Time{}
	}
	if err == nil {
		inv.updatedAt = began
	}
	return rest
}

func (inv *Inventory) storeChanges(changed []Server, asked ticket) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, s := range changed {
		inv.storeListed(s, asked)
		inv.entries[s.ID].server.Revision = uint64(asked)
	}
}

// noteFailure distrusts the inventory once Nova has been away for long enough to be restored. A request that has
// taken so long by itself may only show that Nova is slow. Reports then continue, and runs wait for a pass.
func (inv *Inventory) noteFailure(began time.Time) {
	inv.mu.Lock()
	isSlow := time.Since(began) >= restoreTime
	if isSlow {
		inv.completeness = min(inv.completeness, plausible)
	} else if inv.failingSince.IsZero() {
		inv.failingSince = began
	}
	isAway := !isSlow && time.Since(inv.failingSince) >= restoreTime
	inv.mu.Unlock()
	if isAway {
		inv.distrust()
	}
}

// readChangedVolumes reads the servers whose attachments have changed in the log, until Nova agrees with it.
// Nova never does if a server also has volumes of another service, or if the client is no server.
func (inv *Inventory) readChangedVolumes(ctx context.Context) {
	attached := volumesByServer(inv.state())
	var unread []string
	inv.mu.Lock()
	for _, ids := range []map[string]string{attached, inv.attached} {
		for id := range ids {
			if attached[id] != inv.attached[id] {
				inv.doubts[id] = time.Now().Add(volumeChangeTime)
			}
		}
	}
	inv.attached = attached
	for id := range inv.doubts {
		if e := inv.entries[id]; e != nil && joinSorted(e.server.Volumes) == attached[id] {
			delete(inv.doubts, id)
		} else {
			unread = append(unread, id)
		}
	}
	inv.mu.Unlock()

	if inv.readServers(ctx, unread) != nil {
		return
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	maps.DeleteFunc(inv.doubts, func(_ string, until time.Time) bool { return time.Now().After(until) })
}

// volumesByServer returns the volumes that the log has for each server, as by [joinSorted].
func volumesByServer(state *fsm.State) map[string]string {
	volumes := map[string][]string{}
	for a := range state.EveryAttachment(0) {
		if a.Instance != "" {
			id := strings.ToLower(a.Instance)
			volumes[id] = append(volumes[id], a.VolumeID)
		}
	}
	joined := make(map[string]string, len(volumes))
	for id, ids := range volumes {
		joined[id] = joinSorted(ids)
	}
	return joined
}

// joinSorted returns the same text for equal sets of ids.
func joinSorted(ids []string) string { return strings.Join(distinct(slices.Clone(ids)), " ") }

// readWithheld reads the servers for which the inventory's file has withheld the value of a property.
func (inv *Inventory) readWithheld(ctx context.Context, properties []string) error {
	var unread []string
	inv.mu.Lock()
	for id, e := range inv.entries {
		if slices.ContainsFunc(properties, func(key string) bool { return e.server.Metadata[key] == withheldValue }) {
			unread = append(unread, id)
		}
	}
	inv.mu.Unlock()
	if err := inv.readServers(ctx, unread); err != nil {
		return fmt.Errorf("read properties: %w", err)
	}
	return nil
}
