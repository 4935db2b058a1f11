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

// Volume sets the service that creates a volume. A copy or a member of a group has to be in
// the cluster near. For other volumes that is empty.
func Volume(x *kit.Exchange, v *fsm.Volume, near string, up map[string]web.Presence, t *fsm.VolumeType) (err error) {
	if near != "" {
		v.Host = cmp.Or(chooseIn(x, near, up), v.Host) // the command explains why this host cannot serve
	} else if v.Host, err = Choose(x, up, t); err != nil {
		return err
	}
	return RefuseBroken(x, v.Host)
}

// Choose chooses a service in any cluster. It prefers this node's own service.
// The cluster must support all of the types.
func Choose(x *kit.Exchange, up map[string]web.Presence, types ...*fsm.VolumeType) (string, error) {
	var first string
	var reasons []string
	for cl := range x.State.Clusters() {
		if reason := Unfit(x.State, &cl, types...); reason != "" {
			reasons = append(reasons, cl.Name+" "+reason)
			continue
		}
		hosts := ServingIn(x.State, &cl, up)
		switch local := x.Local(cl.Name); {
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
	if reasons == nil {
		reasons = []string{"there are no services"}
	}
	return "", web.BadRequest("%sNo valid backend was found: %s.", kit.PrefixInvalid, web.Cut(strings.Join(reasons, "; ")))
}

// Unfit returns why a cluster cannot take new volumes of all the types, or "".
func Unfit(state *fsm.State, cl *fsm.Cluster, types ...*fsm.VolumeType) string {
	f, unfinished := state.Unfinished(cl.Name)
	for _, t := range types {
		if reason := OtherBackend(cl.Name, t); reason != "" {
			return reason
		}
		switch {
		case unfinished && f.Phase != fsm.Switching:
			return "is failing over: failover " + f.ID
		case cl.Held:
			return "is held: its last failover failed with its outcome unknown"
		case cl.Frozen:
			return "is frozen"
		case cl.Disabled:
			return strings.TrimSuffix("is disabled: "+cl.DisabledReason, ": ")
		case t.Replicated() && len(state.Targets(cl.Name)) == 0:
			return "has no replication targets"
		}
	}
	return ""
}

// OtherBackend returns a reason if the type requires a different backend from the
// group's, or "".
func OtherBackend(group string, t *fsm.VolumeType) string {
	_, backend, _ := strings.Cut(group, "@")
	if named := BackendOf(t); named != "" && named != backend {
		return fmt.Sprintf("is not of backend %q", named)
	}
	return ""
}

// BackendOf returns the backend that a type names, or "".
func BackendOf(t *fsm.VolumeType) string {
	for _, kv := range t.ExtraSpecs {
		if kv.Key == "volume_backend_name" {
			return kv.Value
		}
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
