package v1

import (
	"cmp"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxLagDrills bounds the drills of a history. The state keeps fewer failovers.
const maxLagDrills = 1000

// showLag answers GET /v1/clusters/{name}/lag.
func (h *Handlers) showLag(x *web.Exchange) (any, error) {
	const day = 24 * time.Hour
	read := h.Lags
	step := time.Minute
	period := day
	switch asked := cmp.Or(x.Query.Get("step"), "1m"); asked {
	case "1m":
	case "1h":
		read = h.HourlyLags
		step = time.Hour
		period = 30 * day
	default:
		return nil, web.FieldFault("step", asked, fmt.Sprintf("step %q must be 1m, for the last day, or 1h, for the last 30 days", web.Cut(asked)), "1m", "1h")
	}
	if err := knownCluster(x, x.Param("name")); err != nil {
		return nil, err
	}

	cl, _ := x.State.Cluster(x.Param("name"))
	now := time.Now()
	until := now.UTC().Truncate(step)
	history := client.LagHistory{
		Naming: web.NamingOf(x.State, cl.Name),
		Until:  until, Step: explain.Span(step), MaxLoss: explain.Span(cl.Promise.MaxLoss), Sites: []client.SiteLag{},
		Events: lagEvents(x.State, cl.Name, fsm.TimeOf(until.Add(step-period))),
	}
	lags := read(cl.Name, now)
	for _, id := range x.State.BackendIDs(cl.Name) {
		if id == cl.ActiveBackendID && len(lags[id]) == 0 {
			continue
		}
		history.Sites = append(history.Sites, siteLagOf(id, lags[id]))
	}
	return history, nil
}

func siteLagOf(id string, steps []preflight.LagStep) client.SiteLag {
	states := map[preflight.LagState]string{
		preflight.LagUnknown: client.LagStateUnknown,
		preflight.LagInUse:   client.LagStateInUse, preflight.LagOK: client.LagStateOK, preflight.LagUnmeasured: client.LagStateUnmeasured,
		preflight.LagOver: client.LagStateOver, preflight.LagInterrupted: client.LagStateInterrupted, preflight.LagSourceDown: client.LagStateSourceDown,
	}
	site := client.SiteLag{BackendID: id, Seconds: make([]*float64, len(steps))}
	for i, step := range steps {
		if step.Peak >= 0 {
			site.Seconds[i] = new(float64(step.Peak.Milliseconds()) / 1000)
		}
		site.States = append(site.States, states[step.State])
		site.MaxLossSeconds = append(site.MaxLossSeconds, step.MaxLoss.Seconds())
	}
	return site
}

// withPastLags adds the lag of the last hour to the measurements of one cluster. Lists and events leave it
// out, because it is long.
func (h *Handlers) withPastLags(v client.Cluster, now time.Time) client.Cluster {
	const minutes = 60
	lags := h.Lags(v.Name, now)
	for i := range v.Replication {
		r := &v.Replication[i]
		steps := lags[r.BackendID]
		if len(steps) == 0 { // the first measurement has yet to reach the history
			r.Past = []string{r.Lag}
		}
		for _, step := range steps[max(len(steps)-minutes, 0):] {
			if step.State != preflight.LagOK && step.State != preflight.LagOver {
				step.Peak = -1 // the lag of a part of the minute says too little
			}
			r.Past = append(r.Past, explain.Lag(step.Peak))
		}
	}
	return v
}

// lagEvents returns the drills of a cluster since a time, and then its switches, each newest first.
func lagEvents(state *fsm.State, cluster string, since fsm.Time) (events []client.LagEvent) {
	for drill := range state.DrillsOnRecord("") {
		if drill.RequestedAt < since || len(events) == maxLagDrills {
			break
		}
		switch {
		case drill.Cluster != cluster:
		case drill.Passed():
			events = append(events, client.LagEvent{Kind: client.LagDrillPassed, ID: drill.ID, At: drill.RequestedAt.Time()})
		case drill.Outcome == fsm.RunFailed:
			events = append(events, client.LagEvent{Kind: client.LagDrillFailed, ID: drill.ID, At: drill.RequestedAt.Time()})
		}
	}

	for f := range state.Failovers(0) {
		if f.Cluster != cluster || f.SwitchedAt < since || !changesSite(&f) {
			continue
		}
		event := client.LagEvent{Kind: client.LagFailover, ID: f.ID, At: f.SwitchedAt.Time()}
		if f.Mode == fsm.Planned {
			event.Kind = client.LagSwitchover
		}
		events = append(events, event)
	}
	return events
}
