package preflight

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ReturnScope selects the returns to recovery points that a forced failover would make.
type ReturnScope struct {
	Cluster string             `json:"cluster"`
	Group   string             `json:"group,omitempty"`
	Target  string             `json:"target"`
	Moment  fsm.RecoveryMoment `json:"moment"`
}

// ReturnScope returns false if the request returns no volume to a point.
func (r Request) ReturnScope(state *fsm.State) (ReturnScope, bool) {
	scope := ReturnScope{Cluster: r.Cluster, Group: r.Group, Target: r.To, Moment: r.Moment}
	mayReturn := r.Mode == fsm.Forced && r.knownTarget && !r.Idle && !r.Completes
	return scope, mayReturn && len(scope.Returns(state)) > 0
}

// Returns lists the point and the volumes of each return. The order is that of the sets' random IDs, so the
// first returns are a sample of all.
func (scope ReturnScope) Returns(state *fsm.State) (returns []fsm.PointCover) {
	if !state.ClusterPoints(scope.Cluster).Used {
		return nil
	}
	s := subject{state: state, Group: scope.Group}
	for _, set := range state.PointSets(scope.Cluster) {
		if set.Site == scope.Target || !slices.ContainsFunc(set.Volumes, s.moves) {
			continue
		}
		if cover := state.PointCover(&set, scope.Target, scope.Moment); cover.Point != nil {
			returns = append(returns, cover)
		}
	}
	return returns
}

// ReturnCapacity compares what the returns of a [ReturnScope] need with the capacity of the target. A measurement
// has a time limit, so it is no part of a [Plan], whose version must be repeatable.
type ReturnCapacity struct {
	Returns  int             `json:"returns"`  // 0 if the driver cannot estimate them
	Measured int             `json:"measured"` // the others are extrapolated
	Limits   []CapacityLimit `json:"limits,omitempty"`
	Problem  string          `json:"problem,omitempty"` // why a return could not be measured
}

// CapacityLimit is one limit of a site's capacity, such as a pool's quota.
type CapacityLimit struct {
	Name    string `json:"name"`
	Objects bool   `json:"objects,omitempty"` // the amounts count objects, and not bytes
	Needed  uint64 `json:"needed"`
	Spared  uint64 `json:"spared"` // must stay free for running instances
	Free    uint64 `json:"free"`
}

// Fits reports whether all returns can be made.
func (l CapacityLimit) Fits() bool { return l.Needed+l.Spared <= l.Free }

// Tightest returns the limit of which the returns take the greatest share, or false if they need nothing.
func (c ReturnCapacity) Tightest() (tightest CapacityLimit, found bool) {
	share := func(l CapacityLimit) float64 { return float64(l.Needed+l.Spared) / float64(max(l.Free, 1)) }
	for _, l := range c.Limits {
		if share(l) > share(tightest) {
			tightest = l
		}
	}
	return tightest, tightest.Needed > 0
}

// Result is a warning if the capacity is too small, or unknown. The failover itself would succeed either way.
func (c ReturnCapacity) Result() Result {
	if tightest, _ := c.Tightest(); c.Measured == 0 || !tightest.Fits() {
		return Warning
	}
	return Passed
}
