package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ErrInventoryCold means that the caller's time has ended before the first pass of an [Inventory].
var ErrInventoryCold = errors.New("this node is still reading its first list of all instances")

// ErrInventoryDistrusted means that an [Inventory] may have changes that Nova has lost, and no pass has corrected it.
var ErrInventoryDistrusted = errors.New("this node must read all instances again, because Nova may run on an older copy of its database")

var errPassPostponed = errors.New("the next pass waits for a pause, or for a cell that is down")

// InventoryKeeper is a [Compute] with an inventory. For any other, each reader lists all servers.
type InventoryKeeper interface {
	// Inventory returns one whose [Inventory.Run] is, or will be, running.
	Inventory() *Inventory
}

// Inventory is a node's copy of Nova's list of servers. It is only a cache: whatever changes a server or its
// disks reads that server by its id first. See inventory_update.go for how it stays current.
type Inventory struct {
	nova  Compute
	state func() *fsm.State

	wakeUpdate, wakePass chan struct{}

	mu      sync.Mutex
	changed chan struct{} // closed when an update or a pass has ended
	entries map[string]*inventoryEntry
	tickets ticket

	cursor      time.Time // by Nova's clock: the entries have all changes up to then
	updatedAt   time.Time // likewise, by this node's clock
	lateCursor  time.Time // like cursor, for the changes that the updates have missed
	lateAskedAt time.Time // of the last regular list of those
	update      attempt
	pass        attempt

	passedAt     time.Time     // when the last pass has ended; zero while the inventory is cold
	passTook     time.Duration // of that pass
	completeness completeness
	extraPasses  int       // since the last regular one
	distrustedAt ticket    // zero unless Nova may have lost changes that the entries have
	distrusts    uint64    // how often that was suspected
	passWanted   ticket    // a reader waits for a pass that begins after this one
	failingSince time.Time // zero while updates succeed

	attached map[string]string    // by server: its volumes according to the log, at the last update
	doubts   map[string]time.Time // by server: until when Nova may still be changing its volumes

	hosts     hostReading
	intervals reportIntervals
	images    *ImageInventory // as last listed, or nil

	answers      *answers
	answersScope string // see [answersScopeOf]
}

// ticket orders the requests of an inventory. A clock could give two the same time.
type ticket uint64

// completeness says what shows that an inventory has all servers.
type completeness int

const (
	partial   completeness = iota // each pass so far is known to have missed servers
	plausible                     // a pass has ended without an error
	confirmed                     // the last such pass has agreed with what the inventory had
)

// attempt is the last update or pass that has ended.
type attempt struct {
	began ticket
	err   error
}

type inventoryEntry struct {
	server  Server
	askedAt ticket // when the request began that has read it

	isDenied bool // Nova has answered 404 for it
}

// isListed reports whether Nova's list of all servers would have the entry.
func (e *inventoryEntry) isListed() bool {
	return e.server.State != Deleted && e.server.State != SoftDeleted
}

// NewInventory returns an empty inventory. State returns the latest state of the log.
func NewInventory(nova Compute, state func() *fsm.State) *Inventory {
	return &Inventory{
		nova: nova, state: state,
		wakeUpdate: make(chan struct{}, 1), wakePass: make(chan struct{}, 1), changed: make(chan struct{}),
		entries: map[string]*inventoryEntry{}, doubts: map[string]time.Time{},
	}
}

// InventoryOf returns the inventory of a Nova, or nil. Nova may be nil.
func InventoryOf(nova Compute) *Inventory {
	if keeper, ok := nova.(InventoryKeeper); ok {
		return keeper.Inventory()
	}
	return nil
}

// InventoryStatus says how current an inventory is. The times are zero until its first pass has ended.
type InventoryStatus struct {
	Servers   int
	UpdatedAt time.Time // it has the changes that Nova listed then
	PassedAt  time.Time // when it last read all servers

	Distrusted bool // see [ErrInventoryDistrusted]
	Partial    bool // no pass has listed all servers
}

// Status asks Nova nothing.
func (inv *Inventory) Status() InventoryStatus {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	status := InventoryStatus{UpdatedAt: inv.updatedAt, PassedAt: inv.passedAt, Distrusted: inv.distrustedAt != 0}
	status.Partial = inv.completeness == partial
	for _, e := range inv.entries {
		if e.isListed() {
			status.Servers++
		}
	}
	return status
}

// ListServers returns all servers, with the changes that Nova has listed after the call began. Properties names
// the keys of metadata whose values the caller needs, besides Lockstep's own. It returns a part of the servers
// together with [ErrIncomplete].
func ListServers(ctx context.Context, nova Compute, properties ...string) ([]Server, error) {
	inv := InventoryOf(nova)
	if inv == nil {
		all, _, err := nova.Servers(ctx, time.Time{})
		return all, err
	}
	err := inv.awaitUpdate(ctx)
	if err != nil && !errors.Is(err, ErrIncomplete) {
		return nil, err
	}
	if err := inv.readWithheld(ctx, properties); err != nil {
		return nil, err
	}
	all, _ := inv.snapshot()
	return all, err
}

// listServersAfresh returns the servers of a pass that begins after the call.
func listServersAfresh(ctx context.Context, nova Compute) ([]Server, error) {
	inv := InventoryOf(nova)
	if inv == nil {
		return ListServers(ctx, nova)
	}
	inv.mu.Lock()
	asked := inv.nextTicket()
	inv.passWanted = asked
	inv.mu.Unlock()
	wake(inv.wakePass)
	if err := inv.await(ctx, func() (bool, error) { return inv.pass.began > asked, inv.pass.err }); err != nil {
		return nil, err
	}

	// An entry that the pass has not replaced belongs to a cell that does not answer.
	inv.mu.Lock()
	defer inv.mu.Unlock()
	var all []Server
	for _, e := range inv.entries {
		if e.isListed() && e.askedAt < asked {
			return nil, ErrCellDown
		}
		if e.isListed() {
			all = append(all, e.server)
		}
	}
	return all, nil
}

// awaitUpdate returns once the inventory has been updated, which a cold one cannot be before its first pass.
func (inv *Inventory) awaitUpdate(ctx context.Context) error {
	asked := inv.takeTicket()
	wake(inv.wakeUpdate)
	if inv.isCold() {
		wake(inv.wakePass)
	}
	return inv.await(ctx, func() (bool, error) {
		if inv.passedAt.IsZero() {
			return inv.pass.began > asked, inv.pass.err
		}
		if inv.update.err == nil && inv.completeness == partial {
			return inv.update.began > asked, inv.pass.err
		}
		return inv.update.began > asked, inv.update.err
	})
}

// awaitTrust waits for the pass that a distrusted inventory needs.
func (inv *Inventory) awaitTrust(ctx context.Context) error {
	asked := inv.takeTicket()
	err := inv.await(ctx, func() (bool, error) {
		if inv.distrustedAt == 0 {
			return true, nil
		}
		if !inv.mayRepeatPass() {
			return true, errPassPostponed
		}
		return inv.pass.began > asked && inv.pass.err != nil, inv.pass.err
	})
	if errors.Is(err, ErrIncomplete) { // a caller would settle for the entries
		return fmt.Errorf("%w: %s", ErrInventoryDistrusted, err.Error())
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrInventoryDistrusted, err)
	}
	return nil
}

// await returns the error of a condition once that holds. It checks the condition under the lock.
func (inv *Inventory) await(ctx context.Context, condition func() (bool, error)) error {
	for {
		inv.mu.Lock()
		holds, err := condition()
		changed := inv.changed
		inv.mu.Unlock()
		if holds {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if inv.isCold() {
				return fmt.Errorf("%w: %w", ErrInventoryCold, ctx.Err())
			}
			return ctx.Err()
		}
	}
}

func wake(loop chan<- struct{}) {
	select {
	case loop <- struct{}{}:
	default: // it will wake anyway
	}
}

func (inv *Inventory) isCold() bool {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return inv.passedAt.IsZero()
}

// isTrusted reports whether two lists show that the inventory is complete, and nothing suggests that Nova's
// database is older.
func (inv *Inventory) isTrusted() bool {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return inv.completeness == confirmed && inv.distrustedAt == 0
}

// snapshot returns copies of the listed servers, ordered by id, and Nova's time of the last update.
func (inv *Inventory) snapshot() ([]Server, time.Time) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	listed := make([]*Server, 0, len(inv.entries))
	for _, e := range inv.entries {
		if e.isListed() {
			listed = append(listed, &e.server)
		}
	}
	slices.SortFunc(listed, func(a, b *Server) int { return strings.Compare(a.ID, b.ID) })
	all := make([]Server, len(listed))
	for i, s := range listed {
		all[i] = *s
	}
	return all, inv.cursor
}

func (inv *Inventory) takeTicket() ticket {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return inv.nextTicket()
}

// nextTicket needs the lock, like store and announce.
func (inv *Inventory) nextTicket() ticket {
	inv.tickets++
	return inv.tickets
}

// store keeps a reading, unless a request that began later has read the server. If the discarded reading was
// the newer one after all, the next list of changes has it.
func (inv *Inventory) store(e *inventoryEntry) {
	old := inv.entries[e.server.ID]
	if old != nil {
		if old.askedAt > e.askedAt {
			return
		}
		e.server.Revision = old.server.Revision
	}
	inv.entries[e.server.ID] = e
}

// storeListed stores a server of a list. One that is listed after a 404 has no mapping to its cell.
func (inv *Inventory) storeListed(s Server, askedAt ticket) {
	if old := inv.entries[s.ID]; old != nil && s.State != Deleted {
		s.isUnmapped = old.isDenied || old.server.isUnmapped
	}
	inv.store(&inventoryEntry{server: s, askedAt: askedAt})
}

func (inv *Inventory) storeAll(listed []Server, askedAt ticket) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, s := range listed {
		inv.storeListed(s, askedAt)
	}
}

// entry returns a copy of a server's entry, or the zero value.
func (inv *Inventory) entry(id string) (e inventoryEntry, exists bool) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if found := inv.entries[id]; found != nil {
		return *found, true
	}
	return inventoryEntry{}, false
}

func (inv *Inventory) announce() {
	close(inv.changed)
	inv.changed = make(chan struct{})
}

// distrust keeps runs and reports from using the inventory until a further pass has ended.
func (inv *Inventory) distrust() {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.distrustedAt = inv.nextTicket()
	inv.distrusts++
	wake(inv.wakePass)
}

// Distrusts returns a number that changes whenever what was read from Nova's inventory must be discarded.
func Distrusts(nova Compute) uint64 {
	inv := InventoryOf(nova)
	if inv == nil {
		return 0
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	return inv.distrusts
}
