package instances

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A forecast also needs answers whose cost grows with the cloud, and for which no service lists changes. In a large
// cloud, a report reuses those of the node's periodic check. A run, and the check before a planned one, never do.

const (
	// smallCloud is the most servers for which a report asks everything again.
	smallCloud = 100
	// maxAnswerAge outlasts the pause between two periodic checks.
	maxAnswerAge = 30 * time.Minute
	// maxShareAge replaces it for shares, which take a request for each server.
	maxShareAge = 6 * time.Hour
	// slowAnswer is the time from which a list of capacity, groups or images is worth reusing.
	slowAnswer = 500 * time.Millisecond
	// keysPerAnswer is how many ids one kept answer covers, so that a reader without enough time still advances.
	keysPerAnswer = 500
)

// answers is what an [Inventory] keeps besides the servers. Its values never change.
type answers struct {
	capacity memo[*room.Capacity]
	groups   memo[[]room.Group]
	images   memo[ImageInventory]

	ports       memo[[]Port]     // by server
	shares      memo[bool]       // by server
	tpmVersions memo[string]     // by image
	segments    memo[string]     // by subnet
	physnets    memo[*string]    // by network; nil if it has several segments
	gateways    memo[*[]Gateway] // by network: the whole answer in which it was read
	routerHosts memo[[]string]   // by router
}

// currentAnswers discards the answers from before a failover or a run. A survey that is under way keeps the old ones.
func (inv *Inventory) currentAnswers() *answers {
	scope := answersScopeOf(inv.state())
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if inv.answers == nil || scope != inv.answersScope {
		inv.answers = &answers{}
		inv.answersScope = scope
	}
	return inv.answers
}

// answersScopeOf returns a text that changes with the epoch of a cluster, and when a run begins, stops or ends.
func answersScopeOf(state *fsm.State) string {
	var scope strings.Builder
	for cl := range state.Clusters() {
		run, _ := state.LastRun(cl.Name)
		fmt.Fprintln(&scope, cl.Name, cl.Epoch, run.ID, run.State)
	}
	return scope.String()
}

// memo has recent answers of one kind.
type memo[V any] struct {
	mu       sync.Mutex
	entries  map[string]memoEntry[V]
	prunedAt time.Time
}

type memoEntry[V any] struct {
	value V
	at    time.Time
}

func (m *memo[V]) load(key string, maxAge time.Duration) (V, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, ok := m.entries[key]
	return e.value, ok && time.Since(e.at) < maxAge
}

// oldestAge returns the age of the oldest answer that may be reused, or 0.
func (m *memo[V]) oldestAge(maxAge time.Duration) (oldest time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.entries {
		if age := time.Since(e.at); age < maxAge {
			oldest = max(oldest, age)
		}
	}
	return oldest
}

func (m *memo[V]) store(key string, value V) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.entries == nil {
		m.entries = map[string]memoEntry[V]{}
	}
	if time.Since(m.prunedAt) > maxAnswerAge {
		maps.DeleteFunc(m.entries, func(_ string, e memoEntry[V]) bool { return time.Since(e.at) > maxShareAge })
		m.prunedAt = time.Now()
	}
	m.entries[key] = memoEntry[V]{value: value, at: time.Now()}
}

func (m *memo[V]) forget(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.entries, key)
}

// one returns a recent answer, or else asks.
func (m *memo[V]) one(key string, maxAge time.Duration, ask func() (V, error)) (V, error) {
	if value, ok := m.load(key, maxAge); ok {
		return value, nil
	}
	value, err := ask()
	if err == nil {
		m.store(key, value)
	}
	return value, err
}

// ifSlow is like one for a single list, but keeps only an answer that was slow.
func (m *memo[V]) ifSlow(maxAge time.Duration, ask func() (V, error)) (V, error) {
	if value, ok := m.load("", maxAge); ok {
		return value, nil
	}
	began := time.Now()
	value, err := ask()
	if err == nil && time.Since(began) >= slowAnswer {
		m.store("", value)
	} else {
		m.forget("")
	}
	return value, err
}

// many returns an answer for each key. It asks only for those without a recent one.
func (m *memo[V]) many(keys []string, maxAge time.Duration, ask func([]string) (map[string]V, error)) (map[string]V, error) {
	all := make(map[string]V, len(keys))
	var unread []string
	for _, key := range keys {
		if value, ok := m.load(key, maxAge); ok {
			all[key] = value
		} else {
			unread = append(unread, key)
		}
	}

	for part := range slices.Chunk(unread, keysPerAnswer) {
		found, err := ask(part)
		if err != nil {
			return nil, err
		}
		for _, key := range part {
			all[key] = found[key]
			m.store(key, found[key])
		}
	}
	return all, nil
}

// reuse says which answers a survey may take instead of asking. The zero ages allow none.
type reuse struct {
	*answers

	maxAge, maxShareAge time.Duration
	isShared            bool // the answers are those of an inventory
	isPatient           bool // no request waits for the survey
}

// noReuse is for a survey on which a decision rests.
func noReuse() reuse { return reuse{answers: &answers{}} }

// reuseForReport is for a survey that a person waits for.
func reuseForReport(nova Compute) reuse {
	inv := InventoryOf(nova)
	if inv == nil || inv.Status().Servers <= smallCloud {
		return noReuse()
	}
	return reuse{answers: inv.currentAnswers(), maxAge: maxAnswerAge, maxShareAge: maxShareAge, isShared: true}
}

// reuseForCheck is for a survey that no request waits for.
func reuseForCheck(nova Compute) reuse {
	r := reuseForReport(nova)
	r.isPatient = true
	return r
}

// reuseForRenewal is for the periodic check, which renews each answer before a report would have to.
func reuseForRenewal(nova Compute) reuse {
	r := reuseForCheck(nova)
	r.maxAge = 0
	r.maxShareAge = max(r.maxShareAge-maxAnswerAge, 0)
	return r
}

// oldestAnswer returns when the oldest capacity, groups or ports were read that a survey may take, or else now.
func (r reuse) oldestAnswer() time.Time {
	return time.Now().Add(-max(r.capacity.oldestAge(r.maxAge), r.groups.oldestAge(r.maxAge), r.ports.oldestAge(r.maxAge)))
}

const (
	// checkTimeout bounds each check of a plan that has a request for each server, image, key or project. So a
	// silent service does not delay a recovery for long.
	checkTimeout = 10 * time.Second
	// periodicCheckTimeout is that bound if no user waits for the plan.
	periodicCheckTimeout = 3 * time.Minute
)

// timeout returns the time for one such check.
func (r reuse) timeout() time.Duration {
	if r.isPatient {
		return periodicCheckTimeout
	}
	return checkTimeout
}

// ListImages returns the images for a report. It is empty if Nova is no [ImageLister].
func ListImages(ctx context.Context, nova Compute) (ImageInventory, error) {
	return reuseForReport(nova).listImages(ctx, nova)
}

func (r reuse) listImages(ctx context.Context, nova Compute) (ImageInventory, error) {
	lister, ok := nova.(ImageLister)
	if !ok {
		return ImageInventory{}, nil
	}
	images, err := r.images.ifSlow(r.maxAge, func() (ImageInventory, error) { return lister.ImageInventory(ctx) })
	if inv := InventoryOf(nova); inv != nil && err == nil {
		inv.mu.Lock()
		defer inv.mu.Unlock()
		inv.images = &images
	}
	return images, err
}

// RememberedImages returns the last result of [ListImages] or of a periodic check, and whether there is one.
func RememberedImages(nova Compute) (ImageInventory, bool) {
	inv := InventoryOf(nova)
	if inv == nil {
		return ImageInventory{}, false
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if inv.images == nil {
		return ImageInventory{}, false
	}
	return *inv.images, true
}

// reusingChecker is a [NetworkChecker] that reuses all answers except the agents.
type reusingChecker struct {
	NetworkChecker
	reuse
}

// Ports implements [NetworkChecker].
func (c reusingChecker) Ports(ctx context.Context, servers []string) ([]Port, error) {
	byServer, err := c.ports.many(servers, c.maxAge, func(unread []string) (map[string][]Port, error) {
		ports, err := c.NetworkChecker.Ports(ctx, unread)
		found := map[string][]Port{}
		for _, port := range ports {
			found[port.Server] = append(found[port.Server], port)
		}
		return found, err
	})
	var all []Port
	for _, id := range servers {
		all = append(all, byServer[id]...)
	}
	return all, err
}

// Segments implements [NetworkChecker].
func (c reusingChecker) Segments(ctx context.Context, subnets []string) (map[string]string, error) {
	all, err := c.segments.many(subnets, c.maxAge, func(unread []string) (map[string]string, error) {
		return c.NetworkChecker.Segments(ctx, unread)
	})
	maps.DeleteFunc(all, func(_, segment string) bool { return segment == "" })
	return all, err
}

// PhysicalNetworks implements [NetworkChecker].
func (c reusingChecker) PhysicalNetworks(ctx context.Context, networks []string) (map[string]string, error) {
	known, err := c.physnets.many(networks, c.maxAge, func(unread []string) (map[string]*string, error) {
		physnets, err := c.NetworkChecker.PhysicalNetworks(ctx, unread)
		found := map[string]*string{}
		for network, physnet := range physnets {
			found[network] = &physnet
		}
		return found, err
	})
	all := map[string]string{}
	for network, physnet := range known {
		if physnet != nil {
			all[network] = *physnet
		}
	}
	return all, err
}

// Gateways implements [NetworkChecker]. It may also return those of other networks.
func (c reusingChecker) Gateways(ctx context.Context, networks []string) ([]Gateway, error) {
	byNetwork, err := c.gateways.many(networks, c.maxAge, func(unread []string) (map[string]*[]Gateway, error) {
		gateways, err := c.NetworkChecker.Gateways(ctx, unread)
		found := map[string]*[]Gateway{}
		for _, network := range unread {
			found[network] = &gateways
		}
		return found, err
	})
	if err != nil {
		return nil, err
	}

	// A router with interfaces in the networks of two answers appears twice.
	var all []Gateway
	isAdded := map[*[]Gateway]bool{}
	for _, network := range networks {
		if answer := byNetwork[network]; !isAdded[answer] {
			isAdded[answer] = true
			all = append(all, *answer...)
		}
	}
	return all, nil
}

// RouterHosts implements [NetworkChecker].
func (c reusingChecker) RouterHosts(ctx context.Context, router string) ([]string, error) {
	return c.routerHosts.one(router, c.maxAge, func() ([]string, error) { return c.NetworkChecker.RouterHosts(ctx, router) })
}
