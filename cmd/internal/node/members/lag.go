package members

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	// sampleLagsEvery is as often as a member measures.
	sampleLagsEvery = 2 * time.Second

	// inheritRounds is how often a node looks for the histories of the others, which may be down.
	inheritRounds = 12
)

// lagHistory is the past of every target. Each node keeps its own, so that it outlasts the loss of the
// members that have measured, and a failover.
type lagHistory struct {
	mu    sync.Mutex
	sites map[string]map[string]*siteLags // by cluster and site

	hasNewGap atomic.Bool // this node has missed samples, which the others may have

	// Only [Members.Borrow] uses these.
	rounds    int
	inherited []string // the nodes that have answered
}

// site returns the history of a site, which begins now unless it exists. The caller holds mu.
func (h *lagHistory) site(cluster, site string, now time.Time) *siteLags {
	if h.sites == nil {
		h.sites = map[string]map[string]*siteLags{}
	}
	if h.sites[cluster] == nil {
		h.sites[cluster] = map[string]*siteLags{}
	}
	if h.sites[cluster][site] == nil {
		h.sites[cluster][site] = newSiteLags(now)
	}
	return h.sites[cluster][site]
}

// addSample records the state of a site. Its history begins when it first is a target.
func (h *lagHistory) addSample(cluster, site string, now time.Time, sample preflight.LagStep) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if sample.State == preflight.LagInUse && h.sites[cluster][site] == nil {
		return
	}
	past := h.site(cluster, site, now)
	if now.Round(0).Sub(past.sampledAt) > lagPart { // by the wall clock, which also runs while a machine is suspended
		h.hasNewGap.Store(true)
	}
	past.addSample(now, sample)
}

// mergeFunc is [siteLags.restore] or [siteLags.fillGaps].
type mergeFunc func(s *siteLags, stored storedLags, until, now time.Time)

// merge adds the history of a site from the file or from another node.
func (h *lagHistory) merge(cluster, site string, stored storedLags, until time.Time, into mergeFunc) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if until.Unix() > 0 && stored.Since.Unix() > 0 {
		now := time.Now()
		into(h.site(cluster, site, now), stored, until, now)
	}
}

// readSites returns a result for each site of a cluster.
func readSites[T any](h *lagHistory, cluster string, read func(*siteLags) T) map[string]T {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := map[string]T{}
	for site, past := range h.sites[cluster] {
		all[site] = read(past)
	}
	return all
}

// dropExpired forgets the sites without a sample in 30 days, and returns the clusters that remain. The
// state cannot tell which are gone, because a node that starts may not have applied its log yet.
func (h *lagHistory) dropExpired(now time.Time) (clusters []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for cluster, sites := range h.sites {
		maps.DeleteFunc(sites, func(_ string, past *siteLags) bool {
			return !slices.ContainsFunc(past.hours.stored(past.since, now), func(s storedSlot) bool { return s != storedSlot{} })
		})
		if len(sites) == 0 {
			delete(h.sites, cluster)
		}
	}
	return slices.Collect(maps.Keys(h.sites))
}

// Lags implements that field of [api.Config].
func (m *Members) Lags(cluster string, now time.Time) map[string][]preflight.LagStep {
	return readSites(&m.history, cluster, func(past *siteLags) []preflight.LagStep { return past.minutes.read(past.since, now) })
}

// HourlyLags implements that field of [api.Config].
func (m *Members) HourlyLags(cluster string, now time.Time) map[string][]preflight.LagStep {
	return readSites(&m.history, cluster, func(past *siteLags) []preflight.LagStep { return past.hours.read(past.since, now) })
}

func (m *Members) pastOf(cluster string, now time.Time) pastLags {
	return pastLags{Now: now, Sites: readSites(&m.history, cluster, func(past *siteLags) storedLags { return past.stored(now) })}
}

// SampleLags adds the last measurements to the history of lags at intervals, until ctx ends.
func (m *Members) SampleLags(ctx context.Context) error {
	for range ticks.Every(ctx, sampleLagsEvery) {
		state := m.process.Applied()
		for cl := range state.Clusters() {
			e := preflight.Evidence{Now: time.Now(), Measured: api.Measurements(m.Replication(cl.Name))}
			if slices.ContainsFunc(e.Measured, func(r preflight.Measurement) bool { return r.Contact.Down }) {
				peers, _ := m.process.Peers() // without them, the measurement decides
				e.Live = answeringMembers(state, cl.Name, peers)
			}
			for site, sample := range preflight.SampleLags(state, &cl, e) {
				m.history.addSample(cl.Name, site, e.Now, sample)
			}
		}
	}
	return nil
}

// answeringMembers stands in for the leases, which only the leader knows. It returns nil without a leader.
func answeringMembers(state *fsm.State, cluster string, peers []raftnode.PeerStatus) map[string]bool {
	if !slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool { return p.Leader && p.Alive }) {
		return nil
	}
	answers := map[string]bool{}
	for svc := range state.Members(cluster) {
		answers[svc.Host] = slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool { return p.ID == svc.Node && p.Alive })
	}
	return answers
}

func isSite(state *fsm.State, cluster, site string) bool {
	return site == fsm.DefaultBackendID || slices.Contains(state.Targets(cluster), site)
}

func (m *Members) lagsHere(_ context.Context, cluster string) (pastLags, error) {
	return m.pastOf(cluster, time.Now()), nil
}

// inheritLags fetches the histories of the other nodes once after a start or a gap, to fill the time in which
// this one was down or cut off.
func (m *Members) inheritLags(ctx context.Context, state *fsm.State) {
	h := &m.history
	// A new gap starts the search afresh, because every node may have samples for it.
	if h.hasNewGap.Swap(false) {
		h.rounds = 0
		h.inherited = nil
	}
	if h.rounds == inheritRounds || len(slices.Collect(state.Clusters())) == 0 {
		return
	}

	h.rounds++
	peers, _ := m.process.Peers() // the next round tries again
	for _, p := range peers {
		if p.ID != m.node && p.Alive && !slices.Contains(h.inherited, p.ID) && m.inheritFrom(ctx, state, p) == nil {
			h.inherited = append(h.inherited, p.ID)
		}
	}
}

func (m *Members) inheritFrom(ctx context.Context, state *fsm.State, p raftnode.PeerStatus) error {
	for cl := range state.Clusters() {
		brief, cancel := context.WithTimeout(ctx, borrowWithin)
		past, err := m.lags.ask(brief, p, cl.Name)
		cancel()
		if err != nil {
			return err
		}

		// Convert the other node's times to this node's clock.
		skew := time.Since(past.Now).Round(time.Minute)
		for site, stored := range past.bySite() {
			if isSite(state, cl.Name, site) {
				stored.Since = stored.Since.Add(skew)
				m.history.merge(cl.Name, site, stored, past.Now.Add(skew), (*siteLags).fillGaps)
			}
		}
	}
	return nil
}
