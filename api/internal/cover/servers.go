package cover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxServers is the size of the largest page of servers. It is large because each page asks Nova.
const maxServers = 10_000

// disk is a volume that is attached to a server, or the record of a disk that Nova keeps for it.
type disk struct {
	volume, cluster, project string
	stale, optedOut          bool
}

// judgeServers returns the part of the answer that is about servers.
func (c *Census) judgeServers(ctx context.Context, cloud Cloud, t tally) client.Protection {
	nova := cloud.Nova
	f := c.orKnown(ctx, cloud, "", c.forecast(ctx, nova))
	p := client.Protection{NovaAnswered: f.missing.Code == "", Warnings: f.warnings, Servers: []client.ServerProtection{}}
	if !p.NovaAnswered {
		usesNova := nova != nil || slices.ContainsFunc(slices.Collect(maps.Keys(c.Covers)), c.State.HasNova)
		if usesNova {
			t.of(f.missing) // Nova may have servers that no attachment names
		}
	}

	if f.incomplete != nil {
		cause := unknownCause(client.CauseNovaSilent, "Nova did not list all instances")
		cause.Detail = fmt.Sprintf("%.400v", f.incomplete)
		t.of(cause)
	}
	if f.isPeriodic {
		p.Warnings = append(p.Warnings, "Nova is slow, so the instances are shown as this node's periodic check found them "+
			explain.Span(f.age)+" ago; to wait for Nova, add --nova-wait "+explain.Span(client.ServerListTime))
	}

	p.Inventory = inventoryView(nova)
	p.Warnings = append(p.Warnings, c.orphanedDiskWarnings()...)
	p.Warnings = append(p.Warnings, c.imageWarnings(&f)...)

	// Every server counts in the totals, but only those that the caller may see are named and listed.
	disks := c.disks(&f)
	for _, id := range slices.Sorted(maps.Keys(disks)) {
		s := c.judgeServer(&f, id, disks[id])
		if !c.counts(s.Project) {
			continue
		}
		count(&p.ServerCounts, s.Verdict)
		if !c.Sees(s.Project) {
			t.addServer(anonymized(&s))
			continue
		}
		t.addServer(&s)
		if c.selectsServer(&f, s, disks[id]) && markerOf(&s) > c.Query.Marker {
			p.Servers = append(p.Servers, s)
		}
	}

	// List the worst servers first, and cut the list to one page.
	slices.SortStableFunc(p.Servers, func(a, b client.ServerProtection) int { return rank(a.Verdict) - rank(b.Verdict) })
	p.TotalServers = len(p.Servers)
	limit := min(cmp.Or(c.Query.Limit, maxServers), maxServers)
	hasNextPage := !c.Unpaged && len(p.Servers) > limit
	if hasNextPage {
		p.Servers = p.Servers[:limit]
		p.NextServers = markerOf(&p.Servers[limit-1])
	}
	return p
}

// anonymized returns the causes of a server without its name, and without their messages, which may have names too.
func anonymized(s *client.ServerProtection) *client.ServerProtection {
	causes := slices.Clone(s.Causes)
	for i := range causes {
		causes[i].Message = ""
		causes[i].Detail = ""
	}
	return &client.ServerProtection{Causes: causes}
}

// inventoryView returns nil unless the node has an inventory that has read all servers, and that it trusts.
func inventoryView(nova instances.Compute) *client.Inventory {
	inventory := instances.InventoryOf(nova)
	if inventory == nil {
		return nil
	}
	status := inventory.Status()
	if status.Partial || status.Distrusted {
		return nil
	}
	age := func(at time.Time) string { return time.Since(at).Round(time.Second).String() }
	return &client.Inventory{Instances: status.Servers, Age: age(status.UpdatedAt), FullPassAge: age(status.PassedAt)}
}

// markerOf returns a text that sorts as the list of servers does.
func markerOf(s *client.ServerProtection) string { return strconv.Itoa(rank(s.Verdict)) + "." + s.ID }

// selectsServer reports whether the query has a server on any of its pages.
func (c *Census) selectsServer(f *forecast, s client.ServerProtection, disks []disk) bool {
	asked := func(cause client.Cause) bool { return cause.Code == c.Query.Cause }
	hasCause := c.Query.Cause == "" || slices.ContainsFunc(s.Causes, asked)
	if !hasCause || (!c.Query.All && !atRisk(s.Verdict)) {
		return false
	}
	if c.Query.Search == "" {
		return true
	}

	// An operator may know only its host, or one of its disks.
	names := []string{s.Name, c.summary(f, s, disks).Host}
	for _, d := range disks {
		if v, _ := c.State.Volume(d.volume); c.Sees(v.OwningProject()) {
			names = append(names, explain.VolumeName(&v))
		}
	}
	return matches(strings.ToLower(c.Query.Search), s.ID, names...)
}

// disks returns the servers to judge, with their volumes and recorded disks. A server without any belongs to no cluster.
func (c *Census) disks(f *forecast) map[string][]disk {
	all := map[string][]disk{}
	for id := range f.servers {
		if c.Query.Cluster == "" && !c.State.IsTwin(id) {
			all[id] = nil
		}
	}

	optOuts := preflight.OptOutsOf(c.State)
	for a := range c.State.EveryAttachment(0) {
		if d, counts := c.attachedDisk(&a, optOuts); counts {
			id := strings.ToLower(a.Instance)
			all[id] = append(all[id], d)
		}
	}

	for v := range c.State.Disks() {
		if d, counts := c.novaDisk(&v); counts {
			all[v.Disk.Owner.ID] = append(all[v.Disk.Owner.ID], d)
		}
	}
	return all
}

// attachedDisk reports false unless an attachment gives a server a volume of a cluster that is judged.
func (c *Census) attachedDisk(a *fsm.Attachment, optOuts preflight.OptOuts) (disk, bool) {
	v, _ := c.State.Volume(a.VolumeID)
	if a.Instance == "" || c.Covers[v.ClusterName()] == nil {
		return disk{}, false
	}
	_, stale := c.State.Stale(a)
	return disk{volume: v.ID, cluster: v.ClusterName(), project: v.ProjectID, stale: stale, optedOut: optOuts.Has(&v)}, true
}

// novaDisk is like [Census.attachedDisk] for a disk that Nova keeps itself.
func (c *Census) novaDisk(v *fsm.Volume) (disk, bool) {
	owner := &v.Disk.Owner
	if isOrphaned(owner) || c.Covers[v.ClusterName()] == nil {
		return disk{}, false
	}
	return disk{volume: v.ID, cluster: v.ClusterName(), project: owner.Project, stale: c.State.IsDiskStale(v)}, true
}

// judgeServer gives a server the causes that it has in any of its clusters, each once.
func (c *Census) judgeServer(f *forecast, id string, disks []disk) client.ServerProtection {
	s := client.ServerProtection{ID: id}
	byCluster := map[string][]disk{}
	for _, d := range disks {
		s.Project = d.project
		byCluster[d.cluster] = append(byCluster[d.cluster], d)
	}

	// Nova's name and project, if it knows the server, replace those in the records.
	if records := c.State.DisksOf(id); len(records) > 0 {
		s.Name = records[0].Disk.Owner.Name
	}
	known := f.servers[id]
	if known != nil {
		s.Name = known.Name
		s.Project = cmp.Or(known.Project, s.Project)
	}

	// A server is exempt only if all its volumes opt out.
	needsProtection := slices.ContainsFunc(disks, func(d disk) bool { return !d.optedOut })
	if len(disks) > 0 && !needsProtection {
		s.Verdict = client.ProtectionExempt
		return s
	}

	// Begin with the causes that do not depend on a cluster.
	if known != nil && c.ServerCauses != nil {
		s.Causes = c.ServerCauses(known)
	}
	if known != nil && known.IsShelvedToImage() {
		s.Causes = append(s.Causes, f.images.shelvedCauses(known, len(known.Volumes) > 0)...)
	} else if len(disks) == 0 && len(s.Causes) == 0 {
		s.Causes = []client.Cause{f.causeWithoutVolumes(known)}
	}

	// Add the causes in each cluster, but only one of each kind.
	for _, cluster := range slices.Sorted(maps.Keys(byCluster)) {
		move := serverMove{server: id, cluster: cluster}
		for _, cause := range c.causesAtBestTarget(f, move, byCluster[cluster]) {
			isDuplicate := slices.ContainsFunc(s.Causes, func(has client.Cause) bool { return kindOf(has) == kindOf(cause) })
			if !isDuplicate {
				s.Causes = append(s.Causes, cause)
			}
		}
	}

	if known != nil && f.isHostDown(known.Host) {
		s.Causes = append(s.Causes, client.Cause{
			Code:    client.CauseComputeHostDown,
			Verdict: client.Unprotected,
			Message: "the compute host is down or forced down, which alone starts no failover",
			Detail:  "host " + known.Host,
		})
	}

	for i, cause := range s.Causes {
		s.Causes[i] = c.named(cause)
	}
	s.Verdict = worst(s.Causes)
	return s
}

// causesAtBestTarget returns the causes at the best target for a server. Its replicas and a compute
// host for it must be at the same target.
func (c *Census) causesAtBestTarget(f *forecast, move serverMove, disks []disk) (best []client.Cause) {
	targets := c.targets(move.cluster)
	if len(targets) == 0 {
		return c.diskCauses(move, disks)
	}

	for i, target := range targets {
		move.target = target
		causes := c.diskCauses(move, disks)
		causes = append(causes, c.pointCauses(move, causes)...)
		causes = append(causes, f.causes(move, causes)...)
		if i == 0 || isBetter(causes, best) {
			best = causes
		}
	}
	return best
}

// isBetter reports whether the causes a give a better verdict than b, or the same verdict with fewer causes.
func isBetter(a, b []client.Cause) bool {
	rankA := rank(worst(a))
	rankB := rank(worst(b))
	if rankA != rankB {
		return rankA > rankB
	}
	return len(a) < len(b)
}

// diskCauses returns the causes that a server's disks in one cluster have at the target of a move.
func (c *Census) diskCauses(move serverMove, disks []disk) (all []client.Cause) {
	cl, _ := c.State.Cluster(move.cluster)
	for _, d := range disks {
		v, _ := c.State.Volume(d.volume)
		e := c.Covers[move.cluster].At(&v, move.target)

		if v.Disk != nil {
			all = append(all, c.novaDiskCauses(&cl, &v, e)...)
		}
		if d.optedOut { // the server has other volumes, which it cannot use without this one
			e.Cause = preflight.Unreplicated
		}
		if v.Disk == nil && atRisk(verdictOf(e.Cause)) {
			all = append(all, causeOf(c.State, move.cluster, e))
		}

		if d.stale {
			all = append(all, client.Cause{
				Code: client.CauseOldConnection, Verdict: client.Unprotected, Cluster: move.cluster, Message: "still connected to a site that a failover has left",
			})
		}
		groupIsElsewhere := v.Follows() && v.Site != cl.ActiveBackendID
		if groupIsElsewhere {
			all = append(all, unknownCause(client.CauseNoForecast, "no dry run covers a group that is active at another site than its cluster"))
		}
	}
	return all
}

func worst(causes []client.Cause) string {
	if len(causes) == 0 {
		return client.Protected
	}
	return slices.MinFunc(causes, func(a, b client.Cause) int { return rank(a.Verdict) - rank(b.Verdict) }).Verdict
}
