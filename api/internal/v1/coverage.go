package v1

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// A count judges every volume, which takes about a microsecond each. So a large deployment counts in the
// background, and a request gets the last count for as long as that is recent and its conditions hold.
const (
	countedInRequest = 1000 // volumes

	countEvery    = 10 * time.Second
	countRest     = 50 // times as long as a count took, if that is longer than countEvery
	recountRest   = 4  // likewise, and at least a second, before a count that a request has asked for
	countValidFor = 3  // periods

	presenceWithin = 10 * time.Second
)

// lastCount is the result of one count in the background.
type lastCount struct {
	at, validUntil time.Time
	coverage       map[string]*client.Coverage // by cluster
	conditions     map[string]string           // by cluster
}

// coverages returns a function that gives the coverage of a cluster, or nil if that is unknown.
func (h *Handlers) coverages(ctx context.Context, t viewContext, private *fsm.State) func(*fsm.Cluster, []preflight.Outlook) *client.Coverage {
	countNow := sync.OnceValue(func() map[string]*client.Coverage { return h.count(ctx, t.State, private, t.live) })
	return func(cl *fsm.Cluster, sites []preflight.Outlook) *client.Coverage {
		if t.live == nil {
			return nil
		}
		if t.VolumeCount() <= countedInRequest {
			return countNow()[cl.Name]
		}

		// A large deployment uses the last background count. If that is outdated, ask for a new one without waiting.
		last := h.lastCount.Load()
		if last == nil || t.now.After(last.validUntil) || last.conditions[cl.Name] != conditionsOf(t.State, cl, sites, h.evidence(ctx, cl.Name, t.live)) {
			select {
			case h.recount <- struct{}{}:
			default:
			}
			return nil
		}

		coverage := *last.coverage[cl.Name]
		coverage.Age = max(t.now.Sub(last.at), 0).Round(time.Second).String()
		return &coverage
	}
}

func (h *Handlers) evidence(ctx context.Context, cluster string, live map[string]bool) preflight.Evidence {
	return preflight.Evidence{Now: time.Now(), Nodes: h.KnownNodes(ctx), Live: live, Measured: h.Measured(cluster)}
}

func (h *Handlers) count(ctx context.Context, state, private *fsm.State, live map[string]bool) map[string]*client.Coverage {
	census := cover.Census{State: state, Covers: map[string]*preflight.Cover{}}
	for cl := range state.Clusters() {
		census.Covers[cl.Name] = preflight.NewCover(state, private, &cl, h.evidence(ctx, cl.Name, live))
	}
	return census.Coverage(h.LastServerPlan, h.LastUnselectedServers())
}

// conditionsOf returns a text that changes whenever the verdicts on many volumes of a cluster may change at once.
func conditionsOf(state *fsm.State, cl *fsm.Cluster, sites []preflight.Outlook, e preflight.Evidence) string {
	var text strings.Builder
	strays, _ := e.Strays(state)
	fmt.Fprintln(&text, cl.Epoch, len(strays))
	for _, site := range sites {
		fmt.Fprintln(&text, site.ID, site.State, site.NotReady().Code)
	}
	longLag := preflight.LongLag
	if state.ClusterPoints(cl.Name).Used { // healthy points reach that age
		longLag = preflight.OverduePointAge(state, cl.Name)
	}
	for _, c := range preflight.CheckCompliance(state, cl, e) {
		fmt.Fprintln(&text, c.Passed, c.Failed, c.BrokenReplicas, c.Lag < 0, c.Lag > cmp.Or(c.MaxLoss, longLag))
	}
	return text.String()
}

// Run counts the protected volumes of a large deployment, until ctx ends.
func (h *Handlers) Run(ctx context.Context) {
	for {
		took := h.countInBackground(ctx)
		next := time.After(countPeriod(took))
		select {
		case <-time.After(max(time.Second, recountRest*took)):
		case <-ctx.Done():
			return
		}
		select {
		case <-next:
		case <-h.recount:
		case <-ctx.Done():
			return
		}
	}
}

func countPeriod(took time.Duration) time.Duration { return max(countEvery, countRest*took) }

// countInBackground renews the last count, and returns how long the counting took.
func (h *Handlers) countInBackground(ctx context.Context) time.Duration {
	if h.Node.Known().VolumeCount() <= countedInRequest {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, presenceWithin)
	defer cancel()
	up, err := h.Node.Presence(ctx)
	if err != nil {
		return 0 // without a leader, no request uses a count
	}

	state := h.Node.Clone()
	live := web.Live(up)
	next := &lastCount{at: time.Now(), conditions: map[string]string{}}
	for cl := range state.Clusters() {
		e := h.evidence(ctx, cl.Name, live)
		next.conditions[cl.Name] = conditionsOf(state, &cl, preflight.Survey(state, state, &cl, e), e)
	}
	next.coverage = h.count(ctx, state, state, live)
	took := time.Since(next.at)
	next.validUntil = next.at.Add(countValidFor * countPeriod(took))
	h.lastCount.Store(next)
	return took
}
