package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// reportUpdateWait is how long a report waits for an update of an inventory that is at most maxReportAge old.
	reportUpdateWait = time.Second
	maxReportAge     = time.Minute
	// planUpdateWait is how long a plan for one question waits for an update, before it does without the inventory.
	planUpdateWait = 5 * time.Second
	// verifiedServers is how many servers a plan reads by their ids although the inventory has them.
	verifiedServers = 32
)

// HostLister is a [Compute] that can list a part of the servers.
type HostLister interface {
	// ServersOn lists the servers of all projects on one host. With an error, it returns those that it has read.
	ServersOn(ctx context.Context, host string) ([]Server, error)
}

// serverSource says where the servers of a survey come from.
type serverSource int

const (
	fromList      serverSource = iota // all, from a Nova without an inventory
	fromInventory                     // all, and each may be outdated
	fromHosts                         // only those that a plan concerns, from Nova; see [planner.readConcernedHosts]
)

// readServers gives the survey its first servers.
func (v *Survey) readServers(ctx context.Context) error {
	inv := InventoryOf(v.nova)
	_, listsHosts := v.nova.(HostLister)
	v.distrusts = Distrusts(v.nova)

	// A plan for one question can do without the inventory, and later reads only the hosts that it
	// concerns. Any other survey needs all servers, so it waits for the inventory.
	var err error
	switch {
	case inv == nil:
		var listed []Server
		listed, v.listedAt, err = v.nova.Servers(ctx, time.Time{})
		v.setServers(fromList, listed)
	case v.isForOnePlan && listsHosts && (v.needsProof || !v.updateInTime(ctx, inv)):
		v.dropInventory()
		return nil
	case v.isForOnePlan && listsHosts:
		v.useInventory(inv)
	default:
		err = inv.awaitRecentUpdate(ctx)
		if err == nil || errors.Is(err, ErrIncomplete) {
			err = cmp.Or(inv.awaitTrust(ctx), err)
			v.distrusts = Distrusts(v.nova)
		}
		v.useInventory(inv)
	}

	// An incomplete list is no error, because the servers that the log names are read by their ids.
	if err != nil && !errors.Is(err, ErrIncomplete) {
		return fmt.Errorf("list servers: %w", err)
	}
	v.noteIncomplete(err)
	return nil
}

// noteIncomplete records the error of a list, which may be nil, or that the hosts show a cell to be down.
func (v *Survey) noteIncomplete(err error) {
	if err == nil && v.hosts.isAnyCellDown() {
		err = ErrCellDown
	}
	v.listErr = err
	v.cellDown = errors.Is(err, ErrCellDown)
}

// updateInTime reports whether a plan can use the inventory. A cold or outdated one would make it wait for servers
// that it does not concern.
func (v *Survey) updateInTime(ctx context.Context, inv *Inventory) bool {
	if v.hosts.isAnyCellDown() || !inv.isTrusted() {
		wake(inv.wakeUpdate) // see [Inventory.RunOnDemand]
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, planUpdateWait)
	defer cancel()
	if v.isForRun && inv.readLateChanges(ctx, planUpdateWait) != nil {
		return false
	}
	return inv.awaitUpdate(ctx) == nil && inv.isTrusted()
}

// awaitRecentUpdate is [Inventory.awaitUpdate], but settles for a recent update if the next one is slow.
func (inv *Inventory) awaitRecentUpdate(ctx context.Context) error {
	if time.Since(inv.Status().UpdatedAt) > maxReportAge {
		return inv.awaitUpdate(ctx)
	}
	limited, cancel := context.WithTimeout(ctx, reportUpdateWait)
	defer cancel()
	if err := inv.awaitUpdate(limited); limited.Err() == nil {
		return err
	}
	if ctx.Err() == nil && inv.Status().Partial {
		return ErrIncomplete
	}
	return ctx.Err()
}

func (v *Survey) useInventory(inv *Inventory) {
	if updatedAt := inv.Status().UpdatedAt; !updatedAt.IsZero() && updatedAt.Before(v.asOf) {
		v.asOf = updatedAt
	}
	var listed []Server
	listed, v.listedAt = inv.snapshot()
	v.setServers(fromInventory, listed)
}

// dropInventory leaves the survey without servers.
func (v *Survey) dropInventory() {
	v.setServers(fromHosts, nil)
	v.listedAt = v.hosts.novaTime()
	v.noteIncomplete(nil)
}

func (v *Survey) setServers(source serverSource, listed []Server) {
	v.source = source
	v.isVerified = false
	v.servers = make(map[string]*Server, len(listed))
	for i := range listed {
		listed[i].isCached = source == fromInventory
		v.servers[listed[i].ID] = &listed[i]
	}
}

// novaTime returns the time of the last reading by Nova's clock, or else this node's time.
func (h *hostTracker) novaTime() time.Time {
	for _, host := range h.byName {
		if !host.Updated.IsZero() {
			return host.Updated.Add(host.Silent)
		}
	}
	return time.Now()
}

// findServers returns a server for each id. Nova's list silently omits a cell that is down, so only the
// answer for a single server proves that it does not exist.
func (v *Survey) findServers(ctx context.Context, ids []string) (found []*Server, err error) {
	var missing []*Server
	for _, id := range ids {
		if v.servers[id] == nil {
			v.servers[id] = &Server{ID: id, State: unknown, Status: "UNKNOWN"}
			missing = append(missing, v.servers[id])
		}
		found = append(found, v.servers[id])
	}
	forEachParallel(missing, func(s *Server) {
		if got, err := readServer(ctx, v.nova, s.ID); err == nil {
			*s = got
		}
	})
	return found, ctx.Err()
}

// readConcernedServers prepares the survey for a plan. Logged has a key for each server that the log names.
func (p *planner) readConcernedServers(ctx context.Context, logged map[string]bool) error {
	if p.prepared != nil {
		return nil
	}

	// Check the inventory against Nova. If that or any other reader finds it wrong, read the hosts instead.
	if p.source == fromInventory && !p.isVerified {
		p.verifyNewest(ctx, logged)
	}
	if p.source == fromInventory && Distrusts(p.nova) != p.distrusts {
		// A report has no other source.
		if _, listsHosts := p.nova.(HostLister); !p.isForOnePlan || !listsHosts {
			return ErrInventoryDistrusted
		}
		p.dropInventory()
	}
	if p.source == fromHosts {
		return p.readConcernedHosts(ctx, logged)
	}
	return nil
}

// verifyNewest reads the concerned servers that have changed last. An older copy of Nova's database lacks just
// those changes. For a small cluster, the plan then owes nothing to the inventory.
func (p *planner) verifyNewest(ctx context.Context, logged map[string]bool) {
	var concerned []*Server
	for id, s := range p.servers {
		if _, isLogged := logged[id]; s.isCached && (isLogged || p.hostLost(s.Host)) {
			concerned = append(concerned, s)
		}
	}
	slices.SortFunc(concerned, func(a, b *Server) int { return cmp.Or(cmp.Compare(b.UpdatedAt, a.UpdatedAt), cmp.Compare(a.ID, b.ID)) })

	inv := InventoryOf(p.nova)
	var vanished atomic.Int64
	forEachParallel(concerned[:min(len(concerned), verifiedServers)], func(s *Server) {
		now, err := inv.verify(ctx, s)
		if err != nil {
			now = s.unanswered()
		}
		if now.State == Deleted && !s.isBeingDeleted() {
			vanished.Add(1)
		}
		*s = now
	})
	if vanished.Load() == verifiedServers { // none is left that could show an earlier moment
		inv.distrust()
	}
	p.isVerified = len(concerned) > verifiedServers // which bounds the requests of a survey with many plans
}

// readConcernedHosts reads what a plan needs besides the servers that the log names: the servers on the hosts
// that are lost or vacated, the other members of the concerned server groups, and the test instances of drills.
func (p *planner) readConcernedHosts(ctx context.Context, logged map[string]bool) error {
	hosts := p.vacatedHosts()
	maps.Copy(hosts, p.lostHostSet)
	if err := p.readHosts(ctx, hosts.sorted()); err != nil {
		return err
	}
	p.addRemembered(ctx, hosts)
	p.noteUnlistedHosts()

	var related []string
	isConcerned := func(id string) bool {
		_, isLogged := logged[id]
		return isLogged || p.servers[id] != nil
	}

	if p.cloud != nil {
		for _, group := range p.cloud.Groups {
			if slices.ContainsFunc(group.Members, isConcerned) {
				related = append(related, group.Members...)
			}
		}
	}
	for run := range p.state.Runs(0) {
		for _, twin := range run.Drill.Twins() {
			if p.state.IsTwin(twin.ID) {
				related = append(related, twin.ID)
			}
		}
	}

	_, err := p.findServers(ctx, related)
	return err
}

// unanswered returns what stays known of a server for which Nova does not answer.
func (s *Server) unanswered() Server {
	return Server{ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host, State: unknown, Status: "UNKNOWN"}
}

// recheckUnmapped reads the servers again that Nova has denied, because an operator may have mapped them since.
func (v *Survey) recheckUnmapped(ctx context.Context, all []*Server) {
	unmapped := slices.DeleteFunc(slices.Clone(all), func(s *Server) bool { return !s.isUnmapped })
	forEachParallel(unmapped, func(s *Server) {
		if got, err := readServer(ctx, v.nova, s.ID); err == nil {
			*s = got
		}
	})
}
