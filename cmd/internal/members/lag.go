package members

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	lagMinutes = 24 * 60
	lagHours   = 30 * 24

	// inheritRounds is how often a node that has started looks for the histories of the others. An earlier
	// release never answers.
	inheritRounds = 12
)

// lagRing holds the longest lag in each of the last steps. A slot names its step, so a step without a
// measurement stays a gap, whatever the clock does.
type lagRing struct {
	step  time.Duration
	slots []lagSlot
}

type lagSlot struct{ number, ms uint32 }

func (r lagRing) numberOf(t time.Time) uint32 { return uint32(t.Unix() / int64(r.step/time.Second)) }

// merge adds lags that are some time apart, the last one at until. A negative one is unknown. Repeating it
// changes nothing.
func (r lagRing) merge(until time.Time, apart time.Duration, lags []time.Duration) {
	newest := r.numberOf(until)
	size := uint32(len(r.slots))
	for age := range lags {
		lag := lags[len(lags)-1-age]
		number := r.numberOf(until.Add(-time.Duration(age) * apart))
		if newest-number >= size {
			return
		}
		slot := &r.slots[number%size]
		ms := uint32(min(lag.Milliseconds(), math.MaxUint32))
		if lag >= 0 && (slot.number != number || slot.ms < ms) {
			slot.number = number
			slot.ms = ms
		}
	}
}

// read is the inverse of merge. It begins with the first known step.
func (r lagRing) read(until time.Time) (lags []time.Duration) {
	newest := r.numberOf(until)
	size := uint32(len(r.slots))
	for i := range size {
		number := newest - size + 1 + i
		if slot := r.slots[number%size]; slot.number == number {
			lags = append(lags, time.Duration(slot.ms)*time.Millisecond)
		} else if lags != nil {
			lags = append(lags, -1)
		}
	}
	return lags
}

// siteLags is the history of one target, in 17 KiB.
type siteLags struct{ minutes, hours lagRing }

// pastLags is a node's history of one cluster, by site. Other nodes and [lagFile] get it as JSON.
type pastLags struct {
	Now     time.Time                  `json:"now"`
	Minutes map[string][]time.Duration `json:"by_site"`
	Hours   map[string][]time.Duration `json:"hours_by_site,omitempty"` // since 0.6.0
}

// lagHistory is the past of every target. Each node keeps its own, so that it outlasts the loss of the
// members that have measured, and a failover.
type lagHistory struct {
	mu    sync.Mutex
	sites map[string]map[string]siteLags // by cluster and site

	// Only [Members.Borrow] uses these.
	rounds    int
	inherited []string // the nodes that have answered
}

// merge adds the lags of the minutes and of the hours up to a time.
func (h *lagHistory) merge(cluster, site string, until time.Time, minutes, hours []time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sites == nil {
		h.sites = map[string]map[string]siteLags{}
	}
	if h.sites[cluster] == nil {
		h.sites[cluster] = map[string]siteLags{}
	}
	past, known := h.sites[cluster][site]
	if !known {
		past = siteLags{lagRing{time.Minute, make([]lagSlot, lagMinutes)}, lagRing{time.Hour, make([]lagSlot, lagHours)}}
		h.sites[cluster][site] = past
	}
	past.minutes.merge(until, time.Minute, minutes)
	past.hours.merge(until, time.Minute, minutes)
	past.hours.merge(until, time.Hour, hours)
}

func (h *lagHistory) read(cluster string, until time.Time, ring func(siteLags) lagRing) map[string][]time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := map[string][]time.Duration{}
	for site, past := range h.sites[cluster] {
		all[site] = ring(past).read(until)
	}
	return all
}

// dropExpired forgets the sites without a measurement in 30 days, and returns the clusters that remain. The
// state cannot tell which are gone, because a node that starts may not have applied its log yet.
func (h *lagHistory) dropExpired(now time.Time) (clusters []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for cluster, sites := range h.sites {
		maps.DeleteFunc(sites, func(_ string, past siteLags) bool { return past.hours.read(now) == nil })
		if len(sites) == 0 {
			delete(h.sites, cluster)
		}
	}
	return slices.Collect(maps.Keys(h.sites))
}

// Lags implements that field of [api.Config].
func (m *Members) Lags(cluster string, until time.Time) map[string][]time.Duration {
	return m.history.read(cluster, until, func(past siteLags) lagRing { return past.minutes })
}

// HourlyLags implements that field of [api.Config].
func (m *Members) HourlyLags(cluster string, until time.Time) map[string][]time.Duration {
	return m.history.read(cluster, until, func(past siteLags) lagRing { return past.hours })
}

func (m *Members) pastOf(cluster string, now time.Time) pastLags {
	return pastLags{Now: now, Minutes: m.Lags(cluster, now), Hours: m.HourlyLags(cluster, now)}
}

// rememberLags adds the last measurements to the history.
func (m *Members) rememberLags(state *fsm.State) {
	for cl := range state.Clusters() {
		for _, r := range m.Replication(cl.Name) {
			if isSite(state, cl.Name, r.BackendID) {
				m.history.merge(cl.Name, r.BackendID, r.PastUntil, r.Past, nil)
			}
		}
	}
}

func isSite(state *fsm.State, cluster, site string) bool {
	return site == fsm.DefaultBackendID || slices.Contains(state.Targets(cluster), site)
}

func (m *Members) lagsHere(_ context.Context, cluster string) (pastLags, error) {
	return m.pastOf(cluster, time.Now()), nil
}

// inheritLags fetches the histories of the other nodes once, to fill the time in which this one was down.
func (m *Members) inheritLags(ctx context.Context, state *fsm.State) {
	h := &m.history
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
		for site, lags := range past.Minutes {
			if isSite(state, cl.Name, site) {
				m.history.merge(cl.Name, site, past.Now.Add(time.Since(past.Now).Round(time.Minute)), lags, past.Hours[site])
			}
		}
	}
	return nil
}
