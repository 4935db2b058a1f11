// Package placement chooses the service for a new volume or group, in place of Cinder's scheduler.
package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Volume sets the service that creates a volume. A copy or a member of a group has to be at the
// place near. For other volumes that is zero.
func Volume(x *kit.Exchange, v *fsm.Volume, near Place, up map[string]web.Presence, d Demand) (err error) {
	if near.Cluster != "" {
		v.Host = cmp.Or(chooseIn(x, near.Cluster, up), v.Host) // the command explains why this host cannot serve
		err = Check(x, near, d)
	} else {
		v.Host, err = Choose(x, up, d)
	}
	if err != nil {
		return err
	}
	return RefuseBroken(x, v.Host)
}

// UnmetError means that there are clusters for a demand, but no driver has its capabilities.
type UnmetError struct {
	Reasons string // one for each cluster
}

// Error implements error.
func (e *UnmetError) Error() string { return e.Reasons }

// Unwrap returns the fault for the client.
func (e *UnmetError) Unwrap() error { return noBackend(e.Reasons) }

func noBackend(reasons string) error {
	return web.BadRequest("%sNo valid backend was found: %s.", kit.PrefixInvalid, web.Cut(reasons))
}

// Choose chooses a service in any cluster that meets a demand. It prefers this node's own service.
// The error may be an [*UnmetError].
func Choose(x *kit.Exchange, up map[string]web.Presence, d Demand) (string, error) {
	d = d.decidable(x.State)
	if err := d.checkZones(x.State); err != nil {
		return "", err
	}
	fitting, reasons, err := d.clusters(x)
	if err != nil {
		return "", err
	}
	var first string
	for _, cl := range fitting {
		hosts := ServingIn(x.State, &cl, up)
		switch closed, local := Closed(x.State, &cl), x.Local(cl.Name); {
		case closed != "":
			reasons = append(reasons, cl.Name+" "+closed)
		case len(hosts) == 0:
			reasons = append(reasons, cl.Name+" has no service that is up and enabled")
		case slices.Contains(hosts, local):
			return local, nil
		case first == "":
			first = hosts[0]
		}
	}
	if first != "" {
		return first, nil
	}
	slices.Sort(reasons)
	return "", noBackend(cmp.Or(strings.Join(reasons, "; "), "there are no services"))
}

// clusters returns those that meet a demand, and why the others do not.
func (d Demand) clusters(x *kit.Exchange) (fitting []fsm.Cluster, reasons []string, err error) {
	incapable := false
	for cl := range x.State.Clusters() {
		p, offer := OfCluster(x.State, cl.Name), OfferOf(x.State, cl.Name)
		switch misplaced, unmet := d.misplaced(x.State, p, offer), d.unmet(offer); {
		case misplaced != "":
			reasons = append(reasons, cl.Name+" "+misplaced)
		case !d.zoned() && !p.servesByDefault(x.State, x.DefaultZone):
			reasons = append(reasons, fmt.Sprintf("%s is in availability zone %q, which is not the default", cl.Name, p.Zone))
		case unmet != "":
			reasons, incapable = append(reasons, cl.Name+" "+unmet), true
		default:
			fitting = append(fitting, cl)
		}
	}
	if incapable && fitting == nil {
		return nil, nil, &UnmetError{strings.Join(reasons, "; ")}
	}
	return fitting, reasons, nil
}

// Closed returns why a cluster takes no new volumes now, or "".
func Closed(state *fsm.State, cl *fsm.Cluster) string {
	switch f, unfinished := state.Unfinished(cl.Name); {
	case unfinished && f.Phase != fsm.Switching:
		return "is failing over: failover " + f.ID
	case cl.Held:
		return "is held: its last failover failed with its outcome unknown"
	case cl.Frozen:
		return "is frozen"
	case cl.Disabled:
		return strings.TrimSuffix("is disabled: "+cl.DisabledReason, ": ")
	}
	return ""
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
		if up[svc.Host].Up && !svc.Disabled && web.ProblemOf(state, cl, &svc) == "" {
			hosts = append(hosts, svc.Host)
		}
	}
	return hosts
}

// RefuseBroken rejects a new volume for a member that is in error. It would stay creating.
func RefuseBroken(x *kit.Exchange, host string) error {
	svc, _ := x.State.Service(host)
	cl, _ := x.State.Cluster(svc.ClusterName())
	if why := cmp.Or(svc.CannotWork(&cl), x.State.Foreign(host)); why != nil { //mutant:copy-for-a-member-in-error
		return web.BadRequest("%sNo valid backend was found: %s cannot work: %s", kit.PrefixInvalid, host, web.Cut(explain.Refusal(why)))
	}
	return nil
}
