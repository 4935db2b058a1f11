package manage

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/volume"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const msgUnavailable = "Service is unavailable at this time."

// hostOrCluster returns its arguments if exactly one is set. Below the microversion
// since, it ignores cluster.
func hostOrCluster(x *kit.Exchange, host, cluster string, since kit.Microversion) (string, string, error) {
	message := "One and only one of cluster and host must be set."
	if x.Version < since {
		cluster = ""
		message = "Host field is missing."
	}
	if (host == "") == (cluster == "") {
		return "", "", web.BadRequest("%s%s", kit.PrefixInvalid, message)
	}
	return host, cluster, nil
}

// manager returns the service that adopts a volume: on host, or a member of cluster.
func manager(x *kit.Exchange, host, cluster string) (svc fsm.Service, err error) {
	up, err := x.FreshPresence()
	if err != nil {
		return svc, err
	}

	clusterName := kit.WithoutPool(cluster)
	var known bool
	if host != "" {
		svc, known = x.State.Service(kit.WithoutPool(host))
	} else {
		svc, known = bestMember(x.State, clusterName, x.Local(clusterName), up)
	}
	if svc.IsStandby() {
		svc, _ = bestMember(x.State, svc.Cluster, "", up) // without an active member, the service is unavailable
	}
	if host == "" && !known {
		known = hasMembers(x.State, clusterName) // a cluster with only standbys exists, but is unavailable
	}

	cl, _ := x.State.Cluster(svc.ClusterName())
	disabled := svc.Disabled && (svc.Cluster == "" || cl.Disabled)
	switch {
	case !known && host != "":
		return svc, web.NewFault(http.StatusNotFound, "Service cinder-volume could not be found on host %s.", web.Cut(kit.WithoutPool(host)))
	case !known:
		return svc, web.NewFault(http.StatusNotFound, "Service cinder-volume could not be found.")
	case disabled || !up[svc.Host].Up:
		return svc, web.BadRequest(msgUnavailable)
	}
	return svc, nil
}

// hasMembers reports whether a cluster has any member, even if only standbys.
func hasMembers(state *fsm.State, cluster string) bool {
	for svc := range state.Members(cluster) {
		if svc.Cluster == cluster {
			return true
		}
	}
	return false
}

// bestMember returns an active member of a cluster. It prefers one that is up, then one that can work, and
// then this node's own.
func bestMember(state *fsm.State, cluster, local string, up map[string]web.Presence) (found fsm.Service, ok bool) {
	cl, _ := state.Cluster(cluster)
	bestScore := 0
	for svc := range state.Members(cluster) {
		if svc.Cluster != cluster || svc.IsStandby() {
			continue // a standalone service, or one without a driver
		}

		// Each preference outweighs all later ones together.
		score := 0
		if up[svc.Host].Up {
			score += 4
		}
		if web.ProblemOf(state, &cl, &svc) == "" { //mutant:adopted-by-the-broken
			score += 2
		}
		if svc.Host == local {
			score++
		}

		if !ok || score > bestScore {
			found = svc
			bestScore = score
			ok = true
		}
	}
	return found, ok
}

// manageVolume answers POST manageable_volumes, which adopts a volume that exists on the
// storage. If the reference is unknown there, the new volume ends up in status error.
func manageVolume(x *kit.Exchange) error {
	body, err := x.Valid("volume_manage", withManageCluster)
	if err != nil {
		return err
	}
	asked := body.Sub("volume")
	if x.Repeated {
		return volume.AnswerManaged(x, fsm.Volume{ID: x.NewID("volume"), ProjectID: x.Project})
	}

	host, cluster, err := hostOrCluster(x, asked.Text("host"), asked.Text("cluster"), withManageCluster)
	if err != nil {
		return err
	}
	v, err := volumeManaged(x, asked)
	if err != nil {
		return err
	}

	svc, err := manager(x, host, cluster)
	if f, ok := errors.AsType[*web.Fault](err); ok && f.Status == http.StatusNotFound { // Cinder words this error differently here
		if host != "" {
			return web.BadRequest("Host '%s' not found", web.Cut(host))
		}
		return web.BadRequest("Cluster '%s' not found", web.Cut(cluster))
	}
	if err != nil {
		return err
	}

	t, _ := x.VolumeType(v.VolumeType)
	demand := placement.Demand{Zone: asked.Text("availability_zone"), Types: []*fsm.VolumeType{&t}, Volume: &v}
	at, err := placement.Named(x.State, svc.ClusterName(), cmp.Or(host, cluster))
	if err := cmp.Or(err, placement.Check(x, at, demand), placement.RefuseBroken(x, svc.Host)); err != nil {
		return err
	}

	v.ID = x.NewID("volume")
	v.Host = svc.Host
	v.Pool = at.Pool
	v.Status = fsm.StatusCreating
	if err := adoptKey(x, &v, &t); err != nil {
		return err
	}
	if err := x.Keys().Settle(x.Create(v.ID, fsm.ManageVolume{Volume: v}), v.ID, v.KeyID); err != nil {
		return fmt.Errorf("manage volume: %w", err)
	}
	return volume.AnswerManaged(x, v)
}

// volumeManaged returns the volume that the body describes.
func volumeManaged(x *kit.Exchange, asked web.Object) (v fsm.Volume, err error) {
	v = fsm.Volume{
		ProjectID:   x.Project,
		UserID:      x.User,
		Name:        strings.TrimSpace(asked.Text("name")),
		Description: strings.TrimSpace(asked.Text("description")),
		Metadata:    kit.Pairs(asked.Sub("metadata")),
		Reference:   reference(asked, "ref"),
	}
	if v.Bootable, err = asked.Flag("bootable", "false"); err != nil {
		return v, err
	}

	if err := x.EnsureFresh(); err != nil {
		return v, err
	}

	wanted := cmp.Or(asked.Text("volume_type"), x.State.DefaultTypeOf(x.Project))
	_, managed := x.State.VolumeNamed(v.Reference)
	t, known := x.VolumeType(wanted)
	v.VolumeType = t.Name
	v.Replicated = t.Replicated()
	v.Multiattach = t.Multiattach()

	switch {
	case !known:
		return v, web.FieldFault("volume_type", wanted, fmt.Sprintf("Invalid volume type: Cannot find requested '%s' volume type", web.Cut(wanted)))
	case managed:
		return v, web.BadRequest("Invalid volume: Unable to manage existing volume. The volume is already managed")
	}
	return v, nil
}

// unmanageVolume answers os-unmanage, which removes a volume from the state but keeps
// its data on the storage.
func unmanageVolume(x *kit.Exchange, v *fsm.Volume, _ web.Object) error {
	if err := volume.DeletionFault(x, x.Commit(v.ID, fsm.UnmanageVolume{ID: v.ID, Host: x.LocalFor(v)}), v, volume.MsgBusy); err != nil {
		return err
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// reference returns the name of a volume on the storage. It passes a malformed one on:
// the driver rejects it, and the volume ends up in status error, as in Cinder.
func reference(o web.Object, name string) string {
	// The field is an object with a source-name, or a string. Anything else is passed on as raw JSON.
	source := cmp.Or(o.Sub(name).Text("source-name"), o.Text(name), string(o[name]))

	// A string may itself contain the object. Unwrap it, or [fsm.State.VolumeNamed] would miss a managed volume.
	var inner web.Object
	if json.Unmarshal([]byte(source), &inner) != nil {
		return source
	}
	return cmp.Or(inner.Text("source-name"), source)
}
