// Package placement chooses the pool and the service for a new volume or group, in place of Cinder's scheduler.
package placement

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Volume sets the service and the pool of a new volume. A copy or a member of a group must be placed at near, which
// is zero for other volumes. Volume returns the pools among which the log can choose if concurrent requests fill the
// best one. The error may be an [*UnmetError].
func Volume(x *kit.Exchange, v *fsm.Volume, near Place, up map[string]web.Presence, d Demand) (choices []fsm.Choice, err error) {
	if near.Cluster == "" {
		choices, err = choose(x, up, d)
	} else {
		var pools []*Pool
		pools, err = Fitting(x, near, d)
		host := cmp.Or(chooseIn(x, near.Cluster, up), v.Host) // the command explains why this host cannot serve
		choices = d.rank(x, pools, map[string]string{near.Cluster: host})
	}
	if err != nil {
		return nil, err
	}

	v.Host = choices[0].Host
	v.Pool = choices[0].Room.Pool

	// The log needs no choices if the only pool has no limit.
	if len(choices) == 1 && choices[0].Room.Limit == 0 {
		choices = nil
	}
	return choices, RefuseBroken(x, v.Host)
}

// UnmetError means that there are clusters for a demand, but none of their pools passes the filters.
type UnmetError struct {
	Reasons string // one for each cluster or pool
}

// Error implements error.
func (e *UnmetError) Error() string { return e.Reasons }

// Unwrap returns the fault for the client.
func (e *UnmetError) Unwrap() error { return noBackend(e.Reasons) }

func noBackend(reasons string) error {
	return web.BadRequest("%sNo valid backend was found: %s.", kit.PrefixInvalid, web.Cut(reasons))
}

// Choose chooses a service for a group in any cluster that meets a demand.
func Choose(x *kit.Exchange, up map[string]web.Presence, d Demand) (string, error) {
	d.GiB = 1 // as in Cinder, so that a full backend gets no group
	choices, err := choose(x, up, d)
	if err != nil {
		return "", err
	}
	return choices[0].Host, nil
}

// choose returns at least one pool of a cluster that can work now, the best first.
func choose(x *kit.Exchange, up map[string]web.Presence, d Demand) ([]fsm.Choice, error) {
	d, err := d.zoneChecked(x)
	if err != nil {
		return nil, err
	}

	// Collect the pools that can take the demand now, and the host that would serve each cluster.
	var usable []*Pool
	hosts := map[string]string{}
	var rejected rejections
	for cl := range x.State.Clusters() {
		pools := d.usablePools(x, &cl, up, &rejected)
		if pools != nil {
			usable = append(usable, pools...)
			hosts[cl.Name] = chooseIn(x, cl.Name, up)
		}
	}

	if usable == nil {
		return nil, rejected.err()
	}
	return d.rank(x, d.preferNamedZone(x, usable), hosts), nil
}

// usablePools returns the pools of a cluster that can take the demand now, or nil.
// It adds to rejected why the cluster or a pool cannot.
func (d Demand) usablePools(x *kit.Exchange, cl *fsm.Cluster, up map[string]web.Presence, rejected *rejections) []*Pool {
	// The cluster must suit the volume type and the availability zone.
	place := OfCluster(x.State, cl.Name)
	pools := PoolsAt(x.State, place)
	mismatch := cmp.Or(d.misplaced(x, place, pools), d.outOfZone(x, place))
	if mismatch != "" {
		rejected.reasons = append(rejected.reasons, cl.Name+" "+mismatch)
		return nil
	}
	rejected.anyClusterMatched = true

	// At least one of its pools must pass the filters.
	passed, poolReasons := d.filter(x, pools)
	rejected.reasons = append(rejected.reasons, poolReasons...)
	if passed == nil {
		return nil
	}
	rejected.anyPoolPassed = true

	// The cluster must accept new volumes, and have a service to create them.
	closedReason, closedCause := whyClosed(x.State, cl)
	if closedReason != "" {
		rejected.reasons = append(rejected.reasons, cl.Name+" "+closedReason)
		rejected.closedCause = cmp.Or(rejected.closedCause, closedCause)
		return nil
	}
	if len(ServingIn(x.State, cl, up)) == 0 {
		rejected.reasons = append(rejected.reasons, cl.Name+" has no service that is up and enabled")
		rejected.noServiceCause = web.Cause{Code: client.CodeNoService}
		return nil
	}
	return passed
}

// rejections collects why clusters and pools cannot take a demand.
type rejections struct {
	reasons []string // one for each cluster or pool

	anyClusterMatched bool // a cluster suits the volume type and the availability zone
	anyPoolPassed     bool // a pool of such a cluster has passed the filters

	closedCause    web.Cause // of the first cluster that has such a pool, but takes no new volumes
	noServiceCause web.Cause // set if a cluster lacks only a working service
}

// err returns the error for a demand that no pool can take.
func (r *rejections) err() error {
	reasons := strings.Join(slices.Sorted(slices.Values(r.reasons)), "; ")
	failedFilters := r.anyClusterMatched && !r.anyPoolPassed
	if failedFilters {
		return &UnmetError{reasons}
	}

	fault := noBackend(cmp.Or(reasons, "there are no services"))
	return web.WithCause(fault, cmp.Or(r.closedCause, r.noServiceCause))
}

// weightUnit turns weights into the whole numbers of the log.
const weightUnit = 1e9

// rank weighs pools, and returns the best ones with the host of their cluster. Among pools of equal weight, the
// emptier comes first. If nothing tells the pools apart, as during an upgrade, the node prefers one of its own.
func (d Demand) rank(x *kit.Exchange, pools []*Pool, hosts map[string]string) []fsm.Choice {
	weighed := make([]*scheduler.Pool, len(pools))
	for i, p := range pools {
		weighed[i] = &p.Pool
	}
	choices := make([]fsm.Choice, len(pools))
	for i, w := range x.Placement.Weigh(weighed, d.requests(x.State)[0]) {
		p := pools[i]
		choices[i] = fsm.Choice{
			Host: hosts[p.Cluster], Room: fsm.Room{Pool: p.Name, Limit: p.limit}, Seen: p.GiB, Weight: int64(w.Sum * weightUnit), Cost: int64(w.Cost * weightUnit),
		}
	}

	anyMeasured := slices.ContainsFunc(pools, func(p *Pool) bool { return p.Measured })
	anyRanked := slices.ContainsFunc(choices, ranked)
	indistinguishable := len(pools) > 0 && !anyMeasured && !anyRanked
	if indistinguishable {
		local := slices.IndexFunc(pools, func(p *Pool) bool { return hosts[p.Cluster] == x.Local(p.Cluster) })
		return []fsm.Choice{choices[max(0, local)]}
	}

	slices.SortStableFunc(choices, func(a, b fsm.Choice) int { return cmp.Or(cmp.Compare(b.Weight, a.Weight), cmp.Compare(a.Seen, b.Seen)) })
	return choices[:min(len(choices), fsm.MaxChoices)]
}

func ranked(c fsm.Choice) bool { return c.Weight != 0 || c.Cost != 0 }

// Closed returns why a cluster takes no new volumes now, or "".
func Closed(state *fsm.State, cl *fsm.Cluster) string {
	reason, _ := whyClosed(state, cl)
	return reason
}

// whyClosed is like [Closed], and also returns the reason in the form for programs.
func whyClosed(state *fsm.State, cl *fsm.Cluster) (string, web.Cause) {
	f, unfinished := state.Unfinished(cl.Name)
	switch {
	case unfinished && f.Phase != fsm.Switching:
		return "is failing over: failover " + f.ID, web.Cause{Code: client.CodeFailingOver, Subject: f.ID}
	case cl.Held:
		return "is held to prevent split brain: its last failover failed with its outcome unknown", web.Cause{Code: client.CodeHeld}
	case cl.Frozen:
		return "is frozen", web.Cause{Code: client.CodeFrozen, Subject: cl.Name}
	case cl.Disabled:
		reason := strings.TrimSuffix("is disabled: "+cl.DisabledReason, ": ")
		return reason, web.Cause{Code: client.CodeDisabled, Subject: cl.Name}
	}
	return "", web.Cause{}
}

// chooseIn chooses the member of a cluster that creates a volume, preferably this node's
// own. It returns "" if the cluster has no member that could.
func chooseIn(x *kit.Exchange, cluster string, up map[string]web.Presence) string {
	local := x.Local(cluster)
	cl, _ := x.State.Cluster(cluster)
	if hosts := ServingIn(x.State, &cl, up); len(hosts) > 0 && !slices.Contains(hosts, local) {
		return hosts[0]
	}
	return local
}

// ServingIn returns the hosts of the cluster members that can work now.
func ServingIn(state *fsm.State, cl *fsm.Cluster, up map[string]web.Presence) []string {
	var hosts []string
	for svc := range state.Members(cl.Name) {
		if up[svc.Host].Up && !svc.Disabled && !svc.IsStandby() && web.ProblemOf(state, cl, &svc) == "" {
			hosts = append(hosts, svc.Host)
		}
	}
	return hosts
}

// RefuseBroken rejects a new volume for a member that is in error or was removed. It would stay creating.
func RefuseBroken(x *kit.Exchange, host string) error {
	svc, exists := x.State.Service(host)
	if !exists { // the log would refuse with 404, which a client takes for a missing source or group
		return noBackend("no volume service of the backend is running; try again later")
	}
	cl, _ := x.State.Cluster(svc.ClusterName())
	if why := cmp.Or(svc.CannotWork(&cl), x.State.Foreign(host)); why != nil { //mutant:copy-for-a-member-in-error
		return web.BadRequest("%sNo valid backend was found: %s cannot work: %s", kit.PrefixInvalid, host, web.Cut(explain.Refusal(why)))
	}
	return nil
}
