package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func (t viewContext) isUp(host string) *bool {
	if t.live == nil {
		return nil
	}
	up := t.up[host].Up
	return &up
}

func (t viewContext) member(cl *fsm.Cluster, svc *fsm.Service) client.ClusterMember {
	m := client.ClusterMember{
		Host: svc.Host, Node: svc.Node, Up: t.isUp(svc.Host), Disabled: svc.Disabled, DisabledReason: svc.DisabledReason,
		Committed: client.Site{Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID},
		Reported: client.Report{
			Epoch: svc.Reported.Epoch, ActiveBackendID: svc.Reported.ActiveBackendID,
			Error: svc.Reported.Error, At: svc.Reported.At.Time(),
		},
		State: string(preflight.StatusOf(t.State, cl, svc, t.live)),
		Error: explain.NamedRefusal(preflight.ProblemOf(t.State, cl, svc), web.NamingOf(t.State, cl.Name)),
	}
	if svc.Reported.At != 0 {
		m.Age = max(t.now.Sub(svc.Reported.At.Time()), 0).Round(time.Second).String()
	}
	return m
}

// notReady returns the targets to which a cluster could not fail over, as its members
// reported them or because none of its members belongs there.
func (t viewContext) notReady(cl *fsm.Cluster) []string {
	return slices.DeleteFunc(append(t.Targets(cl.Name), fsm.DefaultBackendID), func(id string) bool {
		return id == cl.ActiveBackendID || cl.Ready(id) && t.NoExecutor(cl.Name, id) == nil
	})
}

// groupsElsewhere returns the replication groups that do not work at the site of their cluster.
func (t viewContext) groupsElsewhere(cl *fsm.Cluster) []client.GroupSite {
	all := []client.GroupSite{}
	for at := range t.Moves(cl.Name, "") {
		if g, _ := t.Group(at.ID); at.From != cl.ActiveBackendID {
			all = append(all, client.GroupSite{ID: g.ID, Name: strings.TrimSpace(g.Name), Site: at.From})
		}
	}
	return all
}

func (t viewContext) cluster(cl *fsm.Cluster) client.Cluster {
	naming := web.NamingOf(t.State, cl.Name)
	v := client.Cluster{
		Naming: naming, Error: explain.NamedRefusal(t.AheadReason(cl.Name), naming),
		Name: cl.Name, Binary: fsm.Binary, Single: cl.Single, Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID,
		ReplicationStatus: string(cl.ReplicationStatus), Frozen: cl.Frozen, Disabled: cl.Disabled, DisabledReason: cl.DisabledReason,
		Targets: append([]string{}, t.Targets(cl.Name)...), Unreached: []string{}, NotReady: t.notReady(cl), Held: cl.Held,
		Sites: t.sitesOf(cl), OldSites: oldSitesOf(t.State, cl.Name), Replication: t.replicationOf(cl.Name), Volumes: t.VolumesIn(cl.Name), OutOfReach: t.OutOfReach(cl.Name), Members: []client.ClusterMember{}, Index: cl.Index,
	}

	v.Disks = t.DisksIn(cl.Name)
	if v.OutOfReach > 0 && v.Disks > 0 {
		v.DisksOutOfReach = cover.DisksOutOfReach(t.State, cl)
	}
	v.Groups, v.Move, v.Nova = t.groupsElsewhere(cl), movePhase(t.State), t.HasNova(cl.Name)
	if v.Nova {
		v.SiteHosts, v.PreviousSite = t.SitesHaveHosts(cl.Name), t.PreviousSite(cl.Name)
	}

	v.Rescuable = countRescuable(t.State, cl)
	v.Pending = pendingOf(t.State, cl)
	v.Blocked = blockedIn(t.State, cl.Name)
	v.ChangedSnapshotCount = preflight.NewVerification(t.State, cl.Name, t.now).ChangedSnapshotCount()

	v.Promise, v.Drill = t.promise(cl), t.lastDrill(cl.Name)
	for _, r := range t.OpenDrills(cl.Name) {
		if r.ID != v.Drill.ID {
			v.Cleaning = append(v.Cleaning, t.audience().view(&r))
		}
	}

	v.Strays, v.GroupReplication = t.strays(cl.Name), t.groupReplication(cl)
	v.SetupFaults = t.setupFaults(cl.Name)
	v.Journals = t.journals(cl.Name)

	if r, ok := t.LastRun(cl.Name); ok {
		v.Run = new(runView(t.State, &r))
	}
	for _, st := range t.MissingSteps(cl.Name) {
		v.MissingSteps = append(v.MissingSteps, explain.MissingStep(st))
	}

	v.HeldTarget = t.heldTarget(cl)
	if g, ok := t.Group(cl.HeldGroup); ok {
		for at := range t.Moves(cl.Name, g.ID) {
			v.HeldGroup = client.GroupSite{ID: g.ID, Name: strings.TrimSpace(g.Name), Site: at.From}
		}
	}

	// If the storage has seen newer failovers than the state, show what an adoption needs.
	if most, ahead := t.Ahead(cl.Name); ahead {
		active, _ := t.InUse(cl.Name)
		v.SiteUnknown = t.AwaitsSiteName(cl.Name)
		v.Shown = fmt.Sprintf("%s %d %d", active.BackendID, most.Seen.Epoch, most.Seen.Claim)
		v.Unreached = t.unreached(cl.Name)
	}

	if f, ok := t.Failover(cl.Failover); ok {
		v.LastFailover = f.ID
	}
	if f, ok := t.Unfinished(cl.Name); ok {
		v.Failover = f.ID
	}

	for svc := range t.Members(cl.Name) {
		v.Members = append(v.Members, t.member(cl, &svc))
	}

	return v
}

// allClusters is the answer to GET /v1/clusters, which includes standalone services.
func (h *Handlers) allClusters(x *web.Exchange) (any, error) {
	t, err := h.fresh(x)
	if err != nil {
		return nil, err
	}
	outlook, err := h.outlooks(x, t)
	if err != nil {
		return nil, err
	}
	all := []client.Cluster{}
	for cl := range t.Clusters() {
		v := t.cluster(&cl)
		outlook(&v, &cl)
		all = append(all, v)
	}
	return client.ClusterList{Clusters: all}, nil
}

// namedCluster is the answer to GET /v1/clusters/{name}. For a standalone service the name is its
// host.
func (h *Handlers) namedCluster(x *web.Exchange) (any, error) {
	t, err := h.fresh(x)
	if err != nil {
		return nil, err
	}
	cl, ok := t.Cluster(x.Param("name"))
	if !ok {
		return nil, noCluster(t.State, "name", x.Param("name"))
	}
	outlook, err := h.outlooks(x, t)
	if err != nil {
		return nil, err
	}
	v := h.withPastLags(t.cluster(&cl), t.now)
	outlook(&v, &cl)
	return v, nil
}

// adoptCluster answers POST /v1/clusters/{name}/adopt. To prevent mistakes, the body
// must repeat the cluster's name and the state that the caller saw.
func (h *Handlers) adoptCluster(x *web.Exchange) error {
	var asked client.Adoption
	if err := x.Decode(h.schemas, "cluster_adopt", &asked); err != nil {
		return err
	}
	name := x.Param("name")
	if asked.Confirm != name {
		return web.FieldFault("confirm", asked.Confirm, fmt.Sprintf("confirm %q must be the name of the cluster, %q", asked.Confirm, name), name)
	}

	if err := x.EnsureFresh(); err != nil {
		return err
	}

	// Build the adoption from what the storage reports now, which must be what the caller saw.
	asked.Site = x.SiteID(name, asked.Site)
	most, _ := x.State.Ahead(name)
	active, _ := x.State.InUse(name)
	cmd := fsm.AdoptCluster{Cluster: name, ActiveBackendID: active.BackendID, Epoch: most.Seen.Epoch, Claim: most.Seen.Claim, AdoptedBy: x.User}
	if shown := fmt.Sprintf("%s %d %d", cmd.ActiveBackendID, cmd.Epoch, cmd.Claim); cmd.Epoch != 0 && asked.Shown != shown {
		return &web.Fault{
			Code: fsm.ErrStale, Field: "shown", Value: asked.Shown, Allowed: []string{shown},
			Message: "the storage has said something else since: look again",
		}
	}

	// The caller may choose the active site only if the storage does not report it, and then must do so.
	if x.State.AwaitsSiteName(name) && asked.Site == "" {
		sites := x.State.BackendIDs(name)
		choices := strings.Join(web.NamingOf(x.State, name).SiteLabels(sites), " or ")
		return web.FieldFault("site", "", "the storage does not tell its active site, so site must name it: "+choices, sites...)
	}
	if asked.Site != "" && asked.Site != active.BackendID && !x.State.AwaitsSiteName(name) {
		return web.FieldFault("site", asked.Site, "site may differ from the one on record only if the storage does not tell it: leave it out", active.BackendID)
	}

	cmd.ActiveBackendID = cmp.Or(asked.Site, active.BackendID)
	if err := x.Commit(name, cmd); err != nil {
		return err
	}
	h.Log.Info("cluster adopted", "cluster", name, "site", cmd.ActiveBackendID, "epoch", cmd.Epoch, "claim", cmd.Claim, "user", x.User)
	return x.Show(h.namedCluster)
}

// removeCluster answers DELETE /v1/clusters/{name}.
func (h *Handlers) removeCluster(x *web.Exchange) error {
	name := x.Param("name")
	if err := x.Commit(name, fsm.RemoveCluster{Cluster: name}); err != nil {
		return err
	}
	h.Log.Info("cluster removed", "cluster", name, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// heldTarget returns the target of the forced failover that has left a cluster held, or "".
func (t viewContext) heldTarget(cl *fsm.Cluster) string {
	if !cl.Held {
		return ""
	}
	for f := range t.Failovers(0) {
		if f.Cluster != cl.Name || f.Phase != fsm.Failed || !f.Unknown {
			continue
		}
		if f.Mode == fsm.Forced {
			return f.Target
		}
		break
	}
	return ""
}
