package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// ErrSlow means that Nova answers, but its lists take longer than the caller waits.
var ErrSlow = errors.New("listing the instances takes too long")

// Survey is what Nova and Placement have said at one time. Several questions can share it, one after another.
type Survey struct {
	nova     Compute
	hosts    hostTracker
	servers  map[string]*Server
	listedAt time.Time // of the last list, by Nova's clock
	listErr  error     // why servers is incomplete, or nil
	cellDown bool      // Nova's other lists fail too
	unlisted []string  // the lost hosts whose servers are unknown
	network  network

	reuse        reuse
	source       serverSource
	isForOnePlan bool // so it needs only the servers that the plan concerns
	isForRun     bool // the log keeps which servers run according to the plan
	needsProof   bool // the plan decides whether guests are stopped, and can wait for Nova
	isVerified   bool // see [planner.verifyNewest]

	distrusts uint64    // see [Distrusts]; as of the copy of the inventory
	asOf      time.Time // see [Plan.AsOf]

	// Only with a Placer:
	cloud                  *room.Cloud
	capacityErr, groupsErr error // why cloud lacks them; one dead cell fails the list of groups
}

// Ask reads the hosts, all servers and the capacity of a cloud. It waits for a cold or distrusted [Inventory].
func Ask(ctx context.Context, nova Compute) (*Survey, error) {
	v := &Survey{nova: nova, reuse: reuseForReport(nova)}
	return v, v.read(ctx)
}

// AskPatiently is [Ask] for a periodic check. It takes its time, and leaves its slow answers to later surveys.
func AskPatiently(ctx context.Context, nova Compute) (*Survey, error) {
	return askForCheck(ctx, nova, reuseForCheck)
}

// AskAndRenew is like [AskPatiently], but asks again for the answers that it could reuse.
func AskAndRenew(ctx context.Context, nova Compute) (*Survey, error) {
	return askForCheck(ctx, nova, reuseForRenewal)
}

func askForCheck(ctx context.Context, nova Compute, reuseFor func(Compute) reuse) (*Survey, error) {
	if inv := InventoryOf(nova); inv != nil && inv.isCold() {
		_ = inv.awaitUpdate(ctx) // what is kept depends on the number of servers; read reports an error
	}
	v := &Survey{nova: nova, reuse: reuseFor(nova)}
	_, _ = v.reuse.listImages(ctx, nova) // after an error, a report asks by itself
	return v, v.read(ctx)
}

// AskHosts returns a survey without servers, for [Survey.HasHostAt].
func AskHosts(ctx context.Context, nova Compute) (*Survey, error) {
	v := &Survey{nova: nova}
	err := v.hosts.refresh(ctx, nova)
	if placer, ok := nova.(Placer); ok && err == nil {
		v.cloud = &room.Cloud{Hosts: slices.Collect(maps.Keys(v.hosts.byName))}
		err = v.readAggregates(ctx, placer)
	}
	if err != nil {
		return nil, err
	}
	return v, nil
}

// read asks for everything at once, because each part may be slow.
func (v *Survey) read(ctx context.Context) error {
	if err := v.hosts.refresh(ctx, v.nova); err != nil {
		return err
	}

	if v.reuse.answers == nil {
		v.reuse = noReuse()
	}
	v.asOf = v.reuse.oldestAnswer()

	// The hosts are known. Read the other parts in parallel.
	var calls sync.WaitGroup
	var aggregatesErr error
	if placer, ok := v.nova.(Placer); ok {
		v.cloud = &room.Cloud{Hosts: slices.Collect(maps.Keys(v.hosts.byName)), HostOf: v.hostOf}
		calls.Go(func() {
			v.cloud.Capacity, v.capacityErr = v.reuse.capacity.ifSlow(v.reuse.maxAge, func() (*room.Capacity, error) { return placer.Capacity(ctx) })
		})
		calls.Go(func() {
			v.cloud.Groups, v.groupsErr = v.reuse.groups.ifSlow(v.reuse.maxAge, func() ([]room.Group, error) { return placer.Groups(ctx) })
		})
		calls.Go(func() { aggregatesErr = v.readAggregates(ctx, placer) })
	}
	calls.Go(func() { v.network = v.reuse.readNetwork(ctx, v.nova) })
	err := v.readServers(ctx)
	calls.Wait()

	if v.network.checker != nil && v.reuse.isShared {
		v.network.checker = reusingChecker{NetworkChecker: v.network.checker, reuse: v.reuse}
	}
	return markSlow(ctx, cmp.Or(err, aggregatesErr, ctx.Err()))
}

// markSlow adds [ErrSlow] to an error that the deadline has caused.
func markSlow(ctx context.Context, err error) error {
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w: %w", ErrSlow, err)
	}
	return err
}

func (v *Survey) readAggregates(ctx context.Context, placer Placer) error {
	aggregates, err := placer.Aggregates(ctx)
	if err != nil {
		return fmt.Errorf("list aggregates: %w", err)
	}
	v.cloud.Aggregates = withoutStandbyTrait(aggregates)
	return nil
}

// Incomplete returns an [ErrIncomplete] if the survey is known to lack servers.
func (v *Survey) Incomplete() error { return v.listErr }

// Servers returns the servers that exist or may exist, by id. The caller must not change one.
func (v *Survey) Servers() map[string]*Server {
	all := maps.Clone(v.servers)
	maps.DeleteFunc(all, func(_ string, s *Server) bool { return s.State == Deleted })
	return all
}

func (v *Survey) hostOf(id string) string {
	if s, ok := v.servers[id]; ok {
		return s.Host
	}
	return ""
}

// hostsIn returns the compute hosts of zones and aggregates, and the names without a host.
func (v *Survey) hostsIn(names []string) (all hostSet, empty []string) {
	all = hostSet{}
	for _, name := range names {
		var listed []string
		if i := slices.IndexFunc(v.cloud.Aggregates, func(a room.Aggregate) bool { return a.Name == name }); i >= 0 {
			listed = v.cloud.Aggregates[i].Hosts
		}
		found := false
		for _, h := range v.hosts.byName {
			if h.Zone == name || slices.Contains(listed, h.Name) {
				all[h.Name] = true
				found = true
			}
		}
		if !found {
			empty = append(empty, name)
		}
	}
	return all, empty
}
