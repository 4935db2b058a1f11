package instances

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// disks describes the disks of one server.
type disks struct {
	ids          []string       // its volumes in the cluster
	route        *route         // of its first volume that goes to other hosts, or else that of the cluster
	outdated     bool           // this failover invalidates a connection, or has done so
	stale        bool           // a past failover of any cluster has invalidated a connection
	incomplete   bool           // a volume lacks a complete attachment
	unconnected  bool           // no host has even begun to connect such a volume
	protected    bool           // some cluster replicates disks that Nova keeps for the server
	localRoot    bool           // its root disk is not a volume
	image        []fsm.Property // of its root volume
	diskBlockers []Note
	diskDoubts   []Note
	replicas     diskReplicas

	volumeAsksForTPM bool
}

// connectionsCurrent reports whether the server has all the connections that it needs.
func (d *disks) connectionsCurrent() bool { return !d.outdated && !d.stale && !d.incomplete }

func (d *disks) hasLocalDisk(s *Server) bool { return d.localRoot || s.Flavor.EphemeralGB > 0 }

// This metadata of a server is the consent to erase its local disks if its host is lost.
const (
	localDiskKey = "lockstep:local_disk"
	disposable   = "disposable"
)

// needsLocalDisk reports whether the server has a local disk that must not be lost, and that only its host can reach.
func (c *candidate) needsLocalDisk() bool {
	return c.hasLocalDisk(c.server) && !c.replicas.switched && !c.server.acceptsBlankDisks()
}

// canShelve reports whether the server keeps its data when it is shelved. Nova would delete its replicated
// disks, and thereby their replicas.
func (c *candidate) canShelve() bool { return c.server.canShelve() && !c.protected }

// inspectDisks finds out how the failover affects the volumes of a server.
func (p *planner) inspectDisks(s *Server, record *fsm.RunServer) disks {
	d := disks{ids: []string{}, localRoot: s.LocalDisk && !record.VolumeRoot}
	var others []fsm.Volume
	for _, id := range s.Volumes {
		v, ok := p.state.Volume(id)
		if !ok {
			continue
		}
		if r, affected := p.routes[v.ClusterName()]; !affected {
			others = append(others, v)
		} else if d.route == nil || !d.route.changesHosts() {
			d.route = r
		}
		p.addVolume(&d, s, &v)
	}

	others = append(others, p.inspectReplicas(&d, s, record)...)

	// Whether an unmoved volume blocks the server depends on the route, which is only known now.
	d.route = cmp.Or(d.route, p.routes[p.Cluster])
	for _, v := range others {
		p.addUnmovedVolume(&d, s, &v)
	}
	return d
}

// addUnmovedVolume checks a volume of a cluster that does not fail over. A server must not leave its site.
func (p *planner) addUnmovedVolume(d *disks, s *Server, v *fsm.Volume) {
	cluster := v.ClusterName()
	departs := d.route.sourceHosts[s.Host]
	at, known := p.hostsAt[site{cluster, v.Site}]
	switch {
	case p.isFailingOver(cluster): // the mover waits for that failover
	case departs && d.route.leavesBehind(at), slices.Contains(p.With, cluster): //mutant:server-leaves-its-other-volume
		d.diskBlockers = append(d.diskBlockers, p.otherClusterBlocker(s, v))
	case departs && !known:
		d.diskDoubts = append(d.diskDoubts, Note{"other_cluster", "the instance also uses cluster " + cluster +
			", which may be at the same site: set compute_hosts of its backend"})
	}
}

// addVolume adds the findings about one volume to d.
func (p *planner) addVolume(d *disks, s *Server, v *fsm.Volume) {
	attachments := p.attachments(s.ID, v.ID)
	stale := slices.ContainsFunc(attachments, p.isStale)
	d.stale = d.stale || stale
	d.incomplete = d.incomplete || !slices.ContainsFunc(attachments, isAttached)
	d.unconnected = d.unconnected || !slices.ContainsFunc(attachments, isConnected)

	changes, stays := p.failoverEffect(v)
	if _, affected := p.routes[v.ClusterName()]; affected {
		d.outdated = d.outdated || changes || stale
	}
	if v.ClusterName() == p.Cluster {
		d.ids = append(d.ids, v.ID)
	}

	if slices.ContainsFunc(attachments, s.bootsFrom) { //mutant:any-volume-is-the-root
		d.localRoot = false
		d.image = v.ImageMetadata
	}
	if stays || p.staysBlocked(v) { // Nova would destroy the guest, and then fail to connect the volume
		d.diskBlockers = append(d.diskBlockers, p.volumeStaysBlocker(s, v))
	}
	if slices.ContainsFunc(v.ImageMetadata, func(property fsm.Property) bool { return property.Key == tpmProperty }) {
		d.volumeAsksForTPM = true
	}
}

// bootsFrom reports whether an attachment is the root disk. Nova shows an image for such a server
// too, if the request has named one beside the volume.
func (s *Server) bootsFrom(a fsm.Attachment) bool {
	return s.RootDevice != "" && path.Base(a.Mountpoint) == path.Base(s.RootDevice)
}

// attachments returns the attachments between a server and a volume, by id.
func (p *planner) attachments(server, volume string) []fsm.Attachment {
	if p.state == p.indexedState { // a plan asks for each server, and a volume may have a thousand
		own := slices.Clone(p.attachmentsByServer[strings.ToLower(server)])
		own = slices.DeleteFunc(own, func(a fsm.Attachment) bool { return a.VolumeID != volume })
		slices.SortFunc(own, func(a, b fsm.Attachment) int { return strings.Compare(a.ID, b.ID) })
		return own
	}
	return slices.DeleteFunc(p.state.Attachments(volume), func(a fsm.Attachment) bool {
		return !strings.EqualFold(a.Instance, server)
	})
}

func (p *planner) isStale(a fsm.Attachment) bool {
	_, stale := p.state.Stale(&a)
	return stale
}

func isAttached(a fsm.Attachment) bool { return a.Status == fsm.AttachAttached }

func isConnected(a fsm.Attachment) bool { return isAttached(a) || a.Status == fsm.AttachAttaching }

// failoverEffect reports whether the failover changes how servers reach a volume, and whether the volume stays behind.
func (p *planner) failoverEffect(v *fsm.Volume) (changes, stays bool) {
	_, isLeftBehind := p.state.LostAt(v.ID)
	r, affected := p.routes[v.ClusterName()]
	alreadySwitched := affected && p.Target == "" && p.activeSite(v.ClusterName()) == r.to
	if !affected || alreadySwitched {
		return isLeftBehind, isLeftBehind
	}
	if v.Site == r.to {
		return false, false
	}

	// A volume that an earlier failover has left behind moves only if this one completes its pending promotion.
	completesPromotion := p.Forced && v.PendingAt == r.to
	staysLeftBehind := isLeftBehind && !completesPromotion
	return true, staysLeftBehind || !v.Replicated
}

// isFailingOver reports whether a failover of a cluster is under way, or its run prepares one.
func (p *planner) isFailingOver(cluster string) bool {
	_, unfinished := p.state.Unfinished(cluster)
	run, _ := p.state.OpenRun(cluster)
	preparing := run.Kind == fsm.RunFailover && run.State == fsm.RunRunning && run.Outcome == "" && run.Failover == ""
	return unfinished || preparing || run.RetriesFailover()
}
