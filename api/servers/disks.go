package servers

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// disks describes the disks of one server.
type disks struct {
	ids        []string       // its volumes in the cluster
	route      *route         // of its first volume that goes to other hosts, or else that of the cluster
	outdated   bool           // a volume of the question is connected to another site, or was before a switch
	stale      bool           // the same has already happened to a volume of any cluster
	incomplete bool           // a volume lacks a complete attachment
	localRoot  bool           // its root disk is no volume
	image      []fsm.Property // of its root volume
	obstacles  []Note
	doubts     []Note
}

// fresh reports whether the server has all the connections that it needs.
func (d *disks) fresh() bool { return !d.outdated && !d.stale && !d.incomplete }

func (d *disks) local(s *Server) bool { return d.localRoot || s.Flavor.EphemeralGB > 0 }

func clusterOf(v *fsm.Volume) string { return cmp.Or(v.Cluster, v.Host) }

func (j *judge) disks(s *Server, record *fsm.RunServer) disks {
	d := disks{ids: []string{}, localRoot: s.LocalDisk && !record.VolumeRoot}
	var others []fsm.Volume
	for _, id := range s.Volumes {
		v, ok := j.state.Volume(id)
		if !ok {
			continue
		}
		if r, asked := j.routes[clusterOf(&v)]; !asked {
			others = append(others, v)
		} else if d.route == nil || !d.route.sited() {
			d.route = r
		}
		j.addVolume(&d, s, &v)
	}
	d.route = cmp.Or(d.route, j.routes[j.Cluster])
	for _, v := range others {
		j.addUnmoved(&d, s, &v)
	}
	return d
}

// addUnmoved judges a volume of a cluster that is not part of the question.
func (j *judge) addUnmoved(d *disks, s *Server, v *fsm.Volume) {
	cluster, departs := clusterOf(v), d.route.away[s.Host]
	switch at, known := j.hostsAt[site{cluster, v.Site}]; {
	case j.switching(cluster):
	case departs && d.route.leaves(at), slices.Contains(j.With, cluster): //mutant:server-leaves-its-other-volume
		d.obstacles = append(d.obstacles, j.unswitched(v))
	case departs && !known:
		d.doubts = append(d.doubts, Note{"other_cluster", "it also uses cluster " + cluster + ", which may be at the same site: set compute_hosts of its backend"})
	}
}

func (j *judge) addVolume(d *disks, s *Server, v *fsm.Volume) {
	held := j.attachments(s.ID, v.ID)
	stale := slices.ContainsFunc(held, j.stale)
	d.stale, d.incomplete = d.stale || stale, d.incomplete || !slices.ContainsFunc(held, complete)
	changes, stays := j.reach(v)
	if _, asked := j.routes[clusterOf(v)]; asked {
		d.outdated = d.outdated || changes || stale
	}
	if clusterOf(v) == j.Cluster {
		d.ids = append(d.ids, v.ID)
	}
	if slices.ContainsFunc(held, s.bootsFrom) { //mutant:any-volume-is-the-root
		d.localRoot, d.image = false, v.ImageMetadata
	}
	if stays { // Nova would destroy the guest, and then fail to connect the volume
		d.obstacles = append(d.obstacles, staysBehind(v))
	}
	if slices.ContainsFunc(v.ImageMetadata, func(p fsm.Property) bool { return p.Key == "hw_tpm_version" }) && !s.TPM {
		d.obstacles = append(d.obstacles, hasTPM())
	}
}

// bootsFrom reports whether an attachment is the root disk. Nova shows an image for such a server
// too, if the request has named one beside the volume.
func (s *Server) bootsFrom(a fsm.Attachment) bool {
	return s.RootDevice != "" && path.Base(a.Mountpoint) == path.Base(s.RootDevice)
}

// attachments returns those between a server and a volume.
func (j *judge) attachments(server, volume string) []fsm.Attachment {
	return slices.DeleteFunc(j.state.Attachments(volume), func(a fsm.Attachment) bool { return !strings.EqualFold(a.Instance, server) })
}

func (j *judge) stale(a fsm.Attachment) bool {
	_, stale := j.state.Stale(&a)
	return stale
}

func complete(a fsm.Attachment) bool { return a.Status == fsm.AttachAttached }

// reach reports whether the failover changes how servers reach a volume, and whether it stays behind.
func (j *judge) reach(v *fsm.Volume) (changes, stays bool) {
	_, lost := j.state.LostAt(v.ID)
	r, asked := j.routes[clusterOf(v)]
	if !asked || j.Target == "" && j.active(clusterOf(v)) == r.to {
		return lost, lost
	}
	away := v.Site != r.to
	return away, away && (lost || !v.Replicated)
}

// switching reports whether a failover of a cluster is under way, or its run prepares one.
func (j *judge) switching(cluster string) bool {
	_, unfinished := j.state.Unfinished(cluster)
	run, _ := j.state.OpenRun(cluster)
	return unfinished || run.State == fsm.RunRunning && run.Outcome == "" && run.Kind == fsm.RunFailover && run.Failover == ""
}

// AboutVolume reports whether an obstacle is that a volume stays behind.
func (n Note) AboutVolume() bool { return n.Code == "volume_lost" || n.Code == "unreplicated" }

func staysBehind(v *fsm.Volume) Note {
	if v.Replicated {
		return Note{"volume_lost", fmt.Sprintf("volume %s has missed a failover, and stays at %s: detach it, or return to that site", v.ID, v.Site)}
	}
	return Note{"unreplicated", fmt.Sprintf("volume %s is not replicated, and stays at %s: detach it, or retype it while that site is active", v.ID, v.Site)}
}

func (j *judge) unswitched(v *fsm.Volume) Note {
	if !v.Replicated {
		return staysBehind(v)
	}
	flags := " --mode planned"
	if j.Forced {
		flags = ", and --hosts-off if its hosts are powered off"
	}
	return Note{"other_cluster", fmt.Sprintf("it also uses cluster %s, which is still at %s: fail all clusters of that site over, with --site %[2]s --servers%s",
		clusterOf(v), v.Site, flags)}
}
