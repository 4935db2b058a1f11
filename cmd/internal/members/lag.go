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

	// inheritRounds is how often a node that has started looks for the histories of the others. An earlier
	// release never answers.
	inheritRounds = 12
)

// lagDay holds the longest lag of a target in each minute of a day, in 12 KiB. A slot names its minute,
// so a minute without a measurement stays a gap, whatever the clock does.
type lagDay [lagMinutes]struct{ minute, ms uint32 }

func minuteOf(t time.Time) uint32 { return uint32(t.Unix() / 60) }

// merge adds the lags of the minutes up to a time. A negative one is unknown. Repeating it changes nothing.
func (d *lagDay) merge(until time.Time, lags []time.Duration) {
	for age := range min(len(lags), lagMinutes) {
		lag, minute := lags[len(lags)-1-age], minuteOf(until)-uint32(age)
		slot, ms := &d[minute%lagMinutes], uint32(min(lag.Milliseconds(), math.MaxUint32))
		if lag >= 0 && (slot.minute != minute || slot.ms < ms) {
			slot.minute, slot.ms = minute, ms
		}
	}
}

// read is the inverse of merge. It begins with the first known minute.
func (d *lagDay) read(until time.Time) (lags []time.Duration) {
	for i := range uint32(lagMinutes) {
		minute := minuteOf(until) - lagMinutes + 1 + i
		if slot := d[minute%lagMinutes]; slot.minute == minute {
			lags = append(lags, time.Duration(slot.ms)*time.Millisecond)
		} else if lags != nil {
			lags = append(lags, -1)
		}
	}
	return lags
}

// lagHistory is the last day of every target. Each node keeps its own in memory, so that it outlasts the
// loss of the members that have measured, and a failover.
type lagHistory struct {
	mu   sync.Mutex
	days map[string]map[string]*lagDay // by cluster and site

	// Only [Members.Borrow] uses these.
	rounds    int
	inherited []string // the nodes that have answered
}

func (h *lagHistory) merge(cluster, site string, until time.Time, lags []time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.days == nil {
		h.days = map[string]map[string]*lagDay{}
	}
	if h.days[cluster] == nil {
		h.days[cluster] = map[string]*lagDay{}
	}
	if h.days[cluster][site] == nil {
		h.days[cluster][site] = &lagDay{}
	}
	h.days[cluster][site].merge(until, lags)
}

// Lags implements that field of [api.Config].
func (m *Members) Lags(cluster string, until time.Time) map[string][]time.Duration {
	m.history.mu.Lock()
	defer m.history.mu.Unlock()
	all := map[string][]time.Duration{}
	for site, day := range m.history.days[cluster] {
		all[site] = day.read(until)
	}
	return all
}

// rememberLags adds the last measurements to the history, and drops the clusters that are gone.
func (m *Members) rememberLags(state *fsm.State) {
	for cl := range state.Clusters() {
		for _, r := range m.Replication(cl.Name) {
			if isSite(state, cl.Name, r.BackendID) {
				m.history.merge(cl.Name, r.BackendID, r.PastUntil, r.Past)
			}
		}
	}
	m.history.mu.Lock()
	defer m.history.mu.Unlock()
	maps.DeleteFunc(m.history.days, func(cluster string, _ map[string]*lagDay) bool {
		_, exists := state.Cluster(cluster)
		return !exists
	})
}

func isSite(state *fsm.State, cluster, site string) bool {
	return site == fsm.DefaultBackendID || slices.Contains(state.Targets(cluster), site)
}

// pastLags is a node's history of one cluster.
type pastLags struct {
	Now    time.Time                  `json:"now"`
	BySite map[string][]time.Duration `json:"by_site"`
}

func (m *Members) lagsHere(_ context.Context, cluster string) (pastLags, error) {
	now := time.Now()
	return pastLags{now, m.Lags(cluster, now)}, nil
}

// inheritLags fetches the histories of the other nodes once, so that a rolling restart loses none.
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
		for site, lags := range past.BySite {
			if isSite(state, cl.Name, site) {
				m.history.merge(cl.Name, site, past.Now.Add(time.Since(past.Now).Round(time.Minute)), lags)
			}
		}
	}
	return nil
}
