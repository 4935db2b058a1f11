package instances

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// This file is the only place that estimates how long a recovery takes. It uses nothing but the times in the log:
// how long one server took, and how many moved at once.

// Estimate is how long a recovery will take, and what that is derived from.
type Estimate struct {
	Time time.Duration

	From         fsm.Run // the run or drill that was measured
	Measured     int     // how many servers it has started
	WithFailover bool    // Time includes all that precedes the first move, such as the fence and the promotion
}

// pace is what a run or a drill has measured. It is unknown while arrivals is 0.
type pace struct {
	arrivals int
	each     time.Duration // the mean for one server
	parallel float64       // the mean number of servers that moved, while any did
	lead     time.Duration // from the request of a failover to its first move; 0 if unknown
}

// span is the time of one server's move.
type span struct {
	from, to fsm.Time
	arrived  bool
}

// EstimateRecovery estimates the recovery of a plan's servers. It reports false if the cluster has no run or
// drill that has started a server.
func EstimateRecovery(state *fsm.State, q Question, plan Plan) (Estimate, bool) {
	mode := fsm.Planned
	if q.Forced {
		mode = fsm.Forced
	}
	from, p := lastPace(state, q.Cluster, mode)
	moving := plan.Count(Follows) + plan.Count(Unknown)
	if p.arrivals == 0 || moving == 0 {
		return Estimate{}, false
	}
	e := Estimate{Time: p.timeFor(time.Duration(moving)*p.each, p.each), From: from, Measured: p.arrivals}
	if q.Target != "" && from.Mode == mode && p.lead > 0 {
		e.Time += p.lead
		e.WithFailover = true
	}
	return e, true
}

// EstimateTimeLeft estimates the rest of a running recovery. Until the first server has arrived, it needs an
// earlier run or drill. It reports false without one, and if no server is left.
func EstimateTimeLeft(state *fsm.State, r *fsm.Run, now fsm.Time) (Estimate, bool) {
	if r.State != fsm.RunRunning || r.Outcome != "" || r.Drill != nil {
		return Estimate{}, false
	}

	from := *r
	p := paceOf(r, now)
	if p.arrivals == 0 {
		from, p = lastPace(state, r.Cluster, r.Mode)
	}

	// Add up what each server still needs. One that is overdue counts as about to arrive.
	var work, longest time.Duration
	remaining := 0
	for i := range r.Servers {
		v := &r.Servers[i]
		if v.State.Terminal() {
			continue
		}
		needs := p.each
		if v.State == fsm.ServerMoving && v.MovingAt != 0 && !v.AwaitsTier {
			needs -= min(max(now.Sub(v.MovingAt), 0), p.each)
		}
		remaining++
		work += needs
		longest = max(longest, needs)
	}

	if p.arrivals == 0 || remaining == 0 || work == 0 {
		return Estimate{}, false
	}

	e := Estimate{Time: p.timeFor(work, longest), From: from, Measured: p.arrivals}
	if r.Kind == fsm.RunFailover && !r.Reached(fsm.StepMove) && from.Mode == r.Mode && p.lead > 0 {
		e.Time += max(p.lead-now.Sub(r.RequestedAt), 0)
		e.WithFailover = true
	}
	return e, true
}

// timeFor returns how long some work takes, which is the sum over all servers. It cannot end before its longest part.
func (p pace) timeFor(work, longest time.Duration) time.Duration {
	return max(time.Duration(float64(work)/p.parallel), longest)
}

// lastPace returns the cluster's newest ended run of a mode that has moved a server, because the methods differ
// between the modes. Without one it returns the newest other run or drill that has started a server.
func lastPace(state *fsm.State, cluster string, mode fsm.Mode) (from fsm.Run, found pace) {
	for r := range state.Runs(0) {
		isPreferred := r.Drill == nil && r.Mode == mode
		isRecovering := r.Drill == nil && r.State == fsm.RunRunning
		if r.Cluster != cluster || isRecovering || (found.arrivals > 0 && !isPreferred) {
			continue
		}
		p := paceOf(&r, 0)
		if p.arrivals == 0 {
			continue
		}
		if isPreferred {
			return r, p
		}
		from = r
		found = p
	}
	return from, found
}

// paceOf measures a run or a drill. Unless now is 0, the servers that are still moving count as well.
func paceOf(r *fsm.Run, now fsm.Time) (p pace) {
	spans := spansOf(r, now)
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })

	// Times in which no server moved do not count, such as the wait for an operator's retry.
	var busy, elapsed, ofArrivals time.Duration
	var end fsm.Time
	for _, s := range spans {
		busy += s.to.Sub(s.from)
		elapsed += max(s.to.Sub(max(s.from, end)), 0)
		end = max(end, s.to)
		if s.arrived {
			p.arrivals++
			ofArrivals += s.to.Sub(s.from)
		}
	}
	if p.arrivals == 0 {
		return pace{}
	}
	p.each = ofArrivals / time.Duration(p.arrivals)
	p.parallel = float64(busy) / float64(elapsed)

	waitedForOperator := slices.ContainsFunc(r.Steps, func(st fsm.Step) bool { return st.RetriedBy != "" || st.SkippedBy != "" })
	if r.Kind == fsm.RunFailover && r.From != r.Target && !waitedForOperator {
		p.lead = spans[0].from.Sub(r.RequestedAt)
	}
	return p
}

// spansOf returns the moves of a run, or the starts of a drill's test instances. Each has a positive length.
func spansOf(r *fsm.Run, now fsm.Time) (spans []span) {
	for _, twin := range r.Drill.Twins() {
		spans = append(spans, span{from: twin.ReservedAt, to: twin.StartedAt, arrived: true})
	}

	var stepBegan fsm.Time // stands in for the start of each move before log format 7
	for _, st := range r.Steps {
		if st.Kind == fsm.StepMove {
			stepBegan = st.StartedAt
		}
	}

	for i := range r.Servers {
		v := &r.Servers[i]
		from := cmp.Or(v.MovingAt, stepBegan)
		switch {
		case v.State == fsm.ServerFollowed:
			spans = append(spans, span{from: from, to: v.EndedAt, arrived: true})
		case v.State == fsm.ServerMoving && !v.AwaitsTier:
			spans = append(spans, span{from: from, to: now})
		}
	}

	return slices.DeleteFunc(spans, func(s span) bool { return s.from == 0 || s.from < r.RequestedAt || s.to <= s.from })
}
