// Package departure fails over all clusters and groups that are active at one site. The Raft log knows
// only failovers of single clusters. This package decides which ones to request, to where, and in which order.
//
// A caller takes [Order.Moves], runs [Moves.Check], shows [Moves.Findings], and obeys [Moves.Veto].
// After a confirmation it calls [Moves.Consent] if a person has read the plan, then [Moves.Request] and
// [Moves.RequestRest]. It may repeat all that at any time.
package departure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Order is an operator's request to fail over a whole site.
type Order struct {
	client.RunOptions

	Site     string // to leave; like Target, a name or an ID, which each cluster resolves for itself
	Target   string // empty: the only other site of each cluster
	Mode     string
	Reason   string
	Priority []string // clusters that go first
	Except   []string // clusters that stay

	AllowAttached bool // as in [client.FailoverRequest]; forced failovers of groups always have it

	Recovery string    // as in [client.FailoverRequest]
	Point    time.Time // likewise

	AllowGap, AllowWorkingSite bool // likewise

	// Key identifies one confirmation. An order that is sent again with it repeats no failover,
	// not even one that has failed. It may be empty.
	Key string
}

// NameError means that an [Order] has a name that the deployment lacks.
type NameError struct {
	Field, Value string
	Kind         string // what the value must be
	Known        []string
}

// Error implements error. It begins with the field.
func (e *NameError) Error() string {
	return fmt.Sprintf("%s %q: must be %s, one of %s", e.Field, e.Value, e.Kind, strings.Join(e.Known, ", "))
}

// Moves are the failovers that empty a site, in the order of their requests.
type Moves []*Move

// Moves returns the failovers of an order, given all clusters. It changes nothing. The error is a [NameError].
func (o Order) Moves(ctx context.Context, c *client.Client, clusters []client.Cluster) (moves Moves, _ error) {
	if err := o.Validate(clusters); err != nil {
		return nil, err
	}

	// Find the target of each cluster that may be concerned, or the failover that has begun for it.
	for _, cl := range clusters {
		if o.mayConcern(cl) {
			moves = append(moves, &Move{
				Cluster: cl.Name,
				Naming:  cl.Naming,
				From:    cl.SiteID(o.Site),
				Mode:    o.Mode,
				Options: o.RunOptions,
				Before:  cl,
				order:   o,
			})
		}
	}
	moves.inParallel(plansAtOnce, func(m *Move) { m.chooseTarget(ctx, c, m.SiteID(o.Target)) })

	// Drop the clusters that are active elsewhere, and have nothing left to do for this site.
	moves = slices.DeleteFunc(moves, func(m *Move) bool {
		return !m.hasBegun() && !m.serversOnly && m.Before.ActiveBackendID != m.From
	})
	moves.linkRuns()

	// Add the groups, and put the clusters with priority first.
	moves = slices.Concat(moves, o.groupMoves(clusters, moves), o.unplacedMoves(clusters))
	slices.SortStableFunc(moves, func(x, y *Move) int {
		return positionIn(o.Priority, x.Cluster) - positionIn(o.Priority, y.Cluster)
	})
	return moves, nil
}

// unplacedMoves returns a refused move for each cluster that may be at the site, although its primary site lacks the name.
func (o Order) unplacedMoves(clusters []client.Cluster) (moves Moves) {
	for _, cl := range clusters {
		isUnnamed := cl.PrimaryName == "" && cl.ActiveBackendID == fsm.DefaultBackendID
		isFailback := o.Mode != client.Forced && o.Target == fsm.DefaultBackendID                         // the cluster is there already
		if !isUnnamed || isFailback || advice.HasSite(cl, o.Site) || slices.Contains(o.Except, cl.Name) { //mutant:site-failover-skips-an-unnamed-cluster
			continue
		}

		// Only a primary site has a name, and the nodes may tell that this one is elsewhere.
		namesPrimary := slices.ContainsFunc(clusters, func(other client.Cluster) bool { return other.PrimaryName == o.Site })
		isElsewhere := slices.ContainsFunc(cl.Outlook, func(site client.Outlook) bool {
			return site.InUse && !slices.Contains([]string{"", fsm.DefaultBackendID, o.Site}, site.Location)
		})
		if !namesPrimary || isElsewhere || len(cl.Targets) == 0 {
			continue
		}
		why := fmt.Sprintf("its primary site has no name, and may be %[2]s; if so, type 'lockstep cluster site name %[1]s %[2]s', "+
			"and repeat this command; otherwise pass --except %[1]s", cl.Name, o.Site)
		moves = append(moves, &Move{Cluster: cl.Name, From: fsm.DefaultBackendID, Mode: o.Mode, Before: cl, Err: RefusedError(why), order: o})
	}
	return moves
}

// mayConcern reports whether a cluster is active at the site, or may still be leaving it.
func (o Order) mayConcern(cl client.Cluster) bool {
	if o.leavesAlone(cl) {
		return false
	}
	serversPending := o.Servers && advice.ServersWait(cl)
	return cl.ActiveBackendID == cl.SiteID(o.Site) || unfinishedFailover(cl) != "" || serversPending
}

// leavesAlone reports whether a cluster is an exception. So is one whose primary site is the site that others
// leave in a failback. A forced order presumes that site lost, so it must account for that cluster too.
func (o Order) leavesAlone(cl client.Cluster) bool {
	isHome := o.Mode != client.Forced && o.Site != o.Target && cl.SiteID(o.Site) == o.Target
	return isHome || slices.Contains(o.Except, cl.Name)
}

// groupMoves returns the failovers of the groups that are active at a site without their cluster. They
// join the cluster, unless the user names a target.
func (o Order) groupMoves(clusters []client.Cluster, whole Moves) (moves Moves) {
	for _, cl := range clusters {
		movesWhole := slices.ContainsFunc(whole, func(m *Move) bool { return m.Cluster == cl.Name })
		if o.leavesAlone(cl) || movesWhole {
			continue
		}

		for _, g := range cl.Groups {
			if g.Site == cl.SiteID(o.Site) { //mutant:site-failover-overlooks-groups
				moves = append(moves, &Move{
					Cluster: cl.Name,
					Group:   g.ID,
					Naming:  cl.Naming,
					From:    g.Site,
					To:      cmp.Or(cl.SiteID(o.Target), cl.ActiveBackendID),
					Mode:    o.Mode,
					Before:  cl,
					order:   o,
				})
			}
		}
	}
	return moves
}

// Validate returns a [NameError] for a site or a cluster that the deployment does not have.
func (o Order) Validate(clusters []client.Cluster) error {
	if !HasSite(clusters, o.Site) {
		return &NameError{Field: "site", Value: o.Site, Kind: "the site of a cluster", Known: Sites(clusters)}
	}
	if places := o.namedPlaces(clusters); len(places) > 1 {
		kind := "a name, because the clusters that are not excepted have different primary sites"
		return &NameError{Field: "site", Value: o.Site, Kind: kind, Known: places}
	}
	var known []string
	for _, cl := range clusters {
		known = append(known, cl.Name)
	}
	lists := map[string][]string{"priority": o.Priority, "except": o.Except}
	for _, field := range []string{"priority", "except"} {
		for _, name := range lists[field] {
			if !slices.Contains(known, name) {
				return &NameError{Field: field, Value: name, Kind: "a cluster", Known: known}
			}
		}
	}
	return nil
}

// namedPlaces returns the names that the clusters of an order have for its site, sorted. Only "default" can have several.
func (o Order) namedPlaces(clusters []client.Cluster) (names []string) {
	for _, cl := range clusters {
		isConcerned := advice.WorksAt(cl, o.Site) || (o.Servers && cl.PreviousSite == o.Site && advice.ServersWait(cl))
		if name := cl.SiteLabel(o.Site); name != o.Site && isConcerned && !o.leavesAlone(cl) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// HasSite reports whether some cluster has a site with this name or ID.
func HasSite(clusters []client.Cluster, site string) bool {
	return slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return advice.HasSite(cl, site) })
}

// Sites returns the labels of the sites of some clusters, sorted.
func Sites(clusters []client.Cluster) (sites []string) {
	for _, cl := range clusters {
		sites = append(sites, advice.SiteLabels(cl)...)
	}
	slices.Sort(sites)
	return slices.Compact(sites)
}

// positionIn returns the position of a name in a list. The names that it lacks come last.
func positionIn(list []string, name string) int {
	if i := slices.Index(list, name); i >= 0 {
		return i
	}
	return len(list)
}

// Stakes returns what an operator must know before confirming the moves of an order.
func (o Order) Stakes(moves Moves) []string {
	lines := append(advice.ServerStakes(o.RunOptions, client.Naming{}.SiteName(o.Site)), advice.AttachedStakes(moves.AttachedClients())...)
	switching := 0
	for _, m := range moves {
		if m.Due() && !m.serversOnly {
			switching++
		}
	}
	if o.Mode == client.Forced && switching > 0 {
		lines = append(lines, advice.PointStakes(o.Recovery, o.Point)...)
		lines = append(lines, fmt.Sprintf("A forced failover of %s presumes %s lost:",
			explain.Count(switching, "cluster"), moves.CommonNaming().SitePhrase(o.Site)),
			"what has not been replicated yet stays behind.")
	}
	return lines
}

// CommonNaming returns the naming on which the clusters of the moves agree, or else none.
func (moves Moves) CommonNaming() client.Naming { return advice.CommonNaming(moves.clusters()) }

// clusters returns the cluster of each move, as the user saw it.
func (moves Moves) clusters() (all []client.Cluster) {
	for _, m := range moves {
		all = append(all, m.Before)
	}
	return all
}

// AttachedClients sums up the clients that the checked moves would not stop.
func (moves Moves) AttachedClients() (sum uint64) {
	for _, m := range moves {
		if m.Checked != nil {
			sum += m.Checked.AttachedClients
		}
	}
	return sum
}

// AllowAttached replaces [Order].AllowAttached for the requests that follow.
func (moves Moves) AllowAttached(allowed bool) {
	for _, m := range moves {
		m.order.AllowAttached = allowed
	}
}
