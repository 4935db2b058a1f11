package servers

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// priorityKey is the key of a server's metadata that orders the moves.
const priorityKey = "lockstep:priority"

// priority returns 0 and false if the metadata have one that is no number.
func (s *Server) priority() (int64, bool) {
	n, err := strconv.ParseInt(cmp.Or(strings.TrimSpace(s.Metadata[priorityKey]), "0"), 10, 32)
	if err != nil {
		return 0, false
	}
	return n, true
}

// judge decides about servers, for the plan and again before each action.
type judge struct {
	Question

	state *fsm.State
	hosts hosts
	left  []string // Leave, as ids
}

func clusterOf(v *fsm.Volume) string { return cmp.Or(v.Cluster, v.Host) }

func (j *judge) lost(host string) bool { return slices.Contains(j.LostHosts, host) }

func (j *judge) down(host string) bool {
	return host != "" && !j.lost(host) && !j.hosts.byName[host].Up
}

// doubted reports whether a host that is named as lost has neither missed a heartbeat nor sent one.
func (j *judge) doubted(host string) bool {
	return j.lost(host) && j.hosts.byName[host].Name != "" && !j.hosts.missed[host] && !j.hosts.alive[host]
}

// verdict judges a server. The record is zero unless a run has listed it.
func (j *judge) verdict(s *Server, record fsm.RunServer) Verdict {
	d, touched := j.disks(s), record.Sent != ""
	v := Verdict{
		ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host, Status: s.Status,
		Volumes: d.ids, Running: record.Running || !touched && s.running(), Outlook: Follows,
	}
	v.Priority, _ = s.priority()
	switch {
	case s.State != unknown && !touched && (s.State == Offloaded || !d.outdated && (s.State != Broken || !d.incomplete)):
		v.Outlook = Current
	case slices.Contains(j.left, s.ID):
		v.Outlook = Left
		v.Losses = []Note{{"left", "it keeps its connection to the old site, and may lose writes"}}
	default:
		way := j.way(s, &v)
		v.Obstacles = slices.Concat(d.obstacles, serverObstacles(s, record), j.hostObstacles(s, way))
		if len(v.Obstacles) > 0 {
			v.Outlook = Blocked
			break
		}
		v.Way = string(way)
		v.Losses = j.losses(s, &v)
	}
	return v
}

func (j *judge) way(s *Server, v *Verdict) Action {
	switch {
	case s.State == Offloaded:
		return Shelve
	case j.lost(s.Host):
		return Evacuate
	case s.LocalDisk || !v.Running: // shelving drops ephemeral disks, and unshelving boots
		return Migrate
	}
	return Shelve
}

// disks describes the volumes of one server.
type disks struct {
	ids        []string // those in the cluster
	outdated   bool     // one of these is connected to another site, or was before a switch
	incomplete bool     // a volume lacks a complete attachment
	obstacles  []Note
}

func (j *judge) disks(s *Server) disks {
	d := disks{ids: []string{}}
	for _, id := range s.Volumes {
		v, ok := j.state.Volume(id)
		if !ok {
			continue
		}
		held := j.attachments(s.ID, id)
		d.incomplete = d.incomplete || !slices.ContainsFunc(held, complete)
		changes, stays := j.reach(&v)
		if clusterOf(&v) == j.Cluster {
			d.ids = append(d.ids, id)
			d.outdated = d.outdated || changes || slices.ContainsFunc(held, j.stale)
		}
		if stays { // Nova would destroy the guest, and then fail to connect the volume
			d.obstacles = append(d.obstacles, staysBehind(&v))
		}
		if slices.ContainsFunc(v.ImageMetadata, func(p fsm.Property) bool { return p.Key == "hw_tpm_version" }) && !s.TPM {
			d.obstacles = append(d.obstacles, hasTPM())
		}
	}
	return d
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
	if j.Target == "" || clusterOf(v) != j.Cluster {
		return lost, lost
	}
	away := v.Site != j.Target
	return away, away && (lost || !v.Replicated)
}

func staysBehind(v *fsm.Volume) Note {
	if v.Replicated {
		return Note{"volume_lost", fmt.Sprintf("volume %s has missed a failover, and stays at %s: detach it, or return to that site", v.ID, v.Site)}
	}
	return Note{"unreplicated", fmt.Sprintf("volume %s is not replicated, and stays at %s: detach it, or retype it while that site is active", v.ID, v.Site)}
}

func hasTPM() Note {
	return Note{"vtpm", "Nova neither shelves nor evacuates a server with a vTPM: have its owner resize it after the failover"}
}

func serverObstacles(s *Server, record fsm.RunServer) (all []Note) {
	if s.Locked { // Nova would let an administrator pass
		all = append(all, Note{"locked", "it is locked: run `openstack server unlock " + s.ID + "`"})
	}
	if s.TPM {
		all = append(all, hasTPM())
	}
	switch sent := Action(record.Sent); {
	case s.State == Active, s.State == Stopped, s.State == Offloaded:
	case s.State == Resized && (sent == Migrate || sent == Confirm):
	case s.State == Broken && s.Host != "" && !s.LocalDisk:
	case s.State == Broken:
		all = append(all, Note{"state", "its status is ERROR, and the guest may be off: check that its host has its local disks, " +
			"run `openstack server stop " + s.ID + "`, and retry"})
	case s.State == unknown:
		all = append(all, Note{"unknown", "Nova does not answer for it: check its cell with `openstack server show " + s.ID + "`"})
	default:
		all = append(all, Note{"state", "its status is " + s.Status + ": make it ACTIVE, SHUTOFF or SHELVED_OFFLOADED"})
	}
	return all
}

func (j *judge) hostObstacles(s *Server, way Action) (all []Note) {
	forced, lift := j.hosts.byName[s.Host].ForcedDown, "run `openstack compute service set --up "+s.Host+" nova-compute`"
	if way == Evacuate && j.hosts.alive[s.Host] { //mutant:live-host-evacuated
		keep := "omit it from --lost-host"
		if forced {
			keep = lift + " and " + keep
		}
		return []Note{{"host_alive", "its host " + s.Host + " was named as lost, but sends heartbeats: power it off and retry, or " + keep}}
	}
	if j.down(s.Host) {
		text := "is down: make sure that it is powered off, and give --lost-host " + s.Host
		if forced {
			text = "is forced down: if it works, " + lift + "; if it is powered off, give --lost-host " + s.Host
		}
		all = append(all, Note{"host_down", "its host " + s.Host + " " + text})
	}
	if s.LocalDisk && (way == Evacuate || j.down(s.Host)) { //mutant:local-disk-evacuated
		all = append(all, Note{"local_disk", "an evacuation would erase its local disk: bring its host back, " +
			"or make sure that it is powered off and accept the loss with `openstack server evacuate " + s.ID + "`"})
	}
	if !j.hosts.offers(func(h Host) bool { return j.takes(h, s, way) }) {
		all = append(all, Note{"no_host", "no other compute host is up and enabled: start or enable one"})
	}
	return all
}

func (j *judge) takes(h Host, s *Server, way Action) bool {
	return !j.lost(h.Name) && (way == Shelve || h.Name != s.Host)
}

func (j *judge) losses(s *Server, v *Verdict) (all []Note) {
	way := Action(v.Way)
	if v.Running {
		all = append(all, Note{"memory", "it boots again, and loses its memory"})
	} else if way == Evacuate {
		all = append(all, Note{"boots", "Nova boots it for a moment, and then stops it"})
	}
	if j.Forced {
		all = append(all, Note{"writes", "it loses the writes that were not replicated"})
	}
	if j.Forced && s.LocalDisk {
		all = append(all, Note{"local_disk", "its local disk may be newer than its volumes, and it cannot follow if its host is lost"})
	}
	return append(all, j.warnings(s, way)...)
}

// warnings names what may keep a server from following as planned.
func (j *judge) warnings(s *Server, way Action) (all []Note) {
	if j.doubted(s.Host) {
		all = append(all, Note{"host_heard", "its host " + s.Host + " has not missed a heartbeat yet: check the name, and that it is powered off"})
	}
	if _, ok := s.priority(); !ok {
		all = append(all, Note{"priority", "its " + priorityKey + " is not a whole number, and counts as 0"})
	}
	zone := j.state.Zone(j.Cluster, j.Target)
	elsewhere := zone != fsm.DefaultZone && zone != s.Zone
	if s.Zone != "" && (elsewhere || !j.hosts.offers(func(h Host) bool { return h.Zone == s.Zone && j.takes(h, s, way) })) {
		all = append(all, Note{"zone", "if it was created in zone " + s.Zone + ", it needs a host there that reaches the volumes"})
	}
	return all
}
