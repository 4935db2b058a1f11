package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// asideOf returns what a site has set aside, and what to do about it.
func (t viewContext) asideOf(s fsm.Site) client.Aside {
	is := s.Seen.Aside
	if is.Copies == 0 {
		return client.Aside{}
	}
	if t.sees == nil || t.sees("") { // for other callers, the text must have no name that a tenant has chosen
		is.Note = storageName.ReplaceAllStringFunc(is.Note, t.nameOfStored)
	}

	naming := web.NamingOf(t.State, s.Cluster)
	next := fmt.Sprintf("rescue what you need from lockstep lost-writes list %[1]s, then type: lockstep reprotect %[1]s %[2]s",
		s.Cluster, naming.SiteLabel(s.BackendID))
	if s.Discard {
		next = "they are being discarded"
	}
	return client.Aside{
		Copies: is.Copies, Mark: is.Mark, Where: is.Note, Discarding: s.Discard,
		Message: fmt.Sprintf("%s has quarantined damaged replicas or unreplicated writes (copies: %d, %s): %s",
			naming.SitePhrase(s.BackendID), is.Copies, is.Note, next),
	}
}

// storageName matches what a driver calls a volume or a snapshot.
var storageName = regexp.MustCompile(`(volume|snapshot)-` + uuidInText.String())

// nameOfStored returns the name of the volume or the snapshot with a [storageName], or else its kind and its ID.
func (t viewContext) nameOfStored(stored string) string {
	kind, id, _ := strings.Cut(stored, "-")
	v, _ := t.VolumeStoredAs(id)
	sn, _ := t.Snapshot(id)
	return kind + " " + cmp.Or(strings.TrimSpace(v.Name), strings.TrimSpace(sn.Name), v.ID, id)
}

// sitesOf returns the sites of a cluster. Members report a site when they open a driver,
// not at each switch, so the committed state decides which one is in use. The exception
// is a storage ahead of the log: its own claim counts until an operator decides.
func (t viewContext) sitesOf(cl *fsm.Cluster) []client.StorageSite {
	all := []client.StorageSite{}
	_, ahead := t.Ahead(cl.Name)
	for s := range t.Sites(cl.Name) {
		inUse := s.BackendID == cl.ActiveBackendID //mutant:site-in-use-of-long-ago
		if ahead {
			inUse = s.Seen.InUse
		}
		all = append(all, client.StorageSite{
			BackendID: s.BackendID, Identity: s.Identity, Epoch: s.Seen.Epoch, Claim: s.Seen.Claim,
			InUse: inUse, Volumes: s.Seen.Volumes, SeenAt: s.SeenAt.Time(), SeenBy: s.Reporter, BoundBy: s.BoundBy,
			Aside: t.asideOf(s),
		})
	}
	return all
}

// unreached returns the sites of a cluster that no live member has found. The state knows
// nothing about such a site, or only something old.
func (t viewContext) unreached(cluster string) []string {
	return slices.DeleteFunc(t.BackendIDs(cluster), func(id string) bool {
		for svc := range t.Members(cluster) {
			found := slices.ContainsFunc(svc.Sites, func(s fsm.SiteIdentity) bool { return s.BackendID == id })
			if found && (t.live == nil || t.up[svc.Host].Up) {
				return true
			}
		}
		return false
	})
}

// Replication is a member's last measurement of one replication target.
type Replication preflight.Measurement

// Measurements converts them for the judgements of package preflight.
func Measurements(of []Replication) (all []preflight.Measurement) {
	for _, r := range of {
		all = append(all, preflight.Measurement(r))
	}
	return all
}

// By reports whether the member that has measured is on a node.
func (r Replication) By(node string) bool { return strings.HasPrefix(r.Host, node+"@") }

// Prevents returns why a cluster could not fail over to the target now, or an empty text if
// it could. Live holds the services that are up. It has the limits of [preflight.Unready].
func (r Replication) Prevents(state *fsm.State, cluster string, live map[string]bool) string {
	m := preflight.Measurement(r)
	e := preflight.Evidence{Now: time.Now(), Live: live, Measured: []preflight.Measurement{m}}
	return explain.Unready(preflight.Unready(state, cluster, r.BackendID, e), m)
}

// replicationOf returns what a member of a cluster knows about the targets.
func (t viewContext) replicationOf(cluster string) []client.Replication {
	all := []client.Replication{}
	for _, r := range t.replication(cluster) {
		m := preflight.Measurement(r)
		all = append(all, client.Replication{
			BackendID: r.BackendID, Reachable: r.Reachable, Healthy: r.Healthy, Untold: r.Untold, Error: r.Error, SeenBy: r.Host,
			Age: max(t.now.Sub(r.At), 0).Round(time.Second).String(), Lag: explain.Lag(m.LossLag()), Replicas: t.replicaCounts(r.Replicas),
		})
		if m.HasPoints() {
			all[len(all)-1].ReplicaLag = explain.Lag(r.Lag)
		}
	}
	return all
}

// forgetSite answers DELETE /v1/clusters/{name}/sites/{site}.
func (h *Handlers) forgetSite(x *web.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	name := x.Param("name")
	site := siteInPath(x)
	if err := x.Commit(name, fsm.ForgetSite{Cluster: name, BackendID: site}); err != nil {
		return err
	}
	h.Log.Info("site forgotten", "cluster", name, "site", site, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// forgetVolume answers DELETE /v1/volumes/{id}/sites/{site}. It removes an unreachable
// volume at that site from the state and leaves the data on the storage alone.
func (h *Handlers) forgetVolume(x *web.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	id := x.Param("id")
	v, _ := x.State.Volume(id)
	site := x.SiteID(v.ClusterName(), x.Param("site"))
	if v.Disk != nil {
		return web.NewFault(http.StatusConflict, "%s is a disk of instance %s, and its record ends with that instance: delete the instance, "+
			"or see how to start it on other disks with: lockstep instances list", id, v.Disk.Owner.ID)
	}
	if err := x.Commit(id, fsm.ForgetVolume{ID: id, Site: site}); err != nil {
		return err
	}
	h.Log.Warn("volume forgotten, data kept", "volume", id, "site", site, "name", v.Name, "project", v.ProjectID, "gib", v.Size, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}
