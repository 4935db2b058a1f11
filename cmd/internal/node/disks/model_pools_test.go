package disks_test

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// This file models Nova's Ceph pools at two sites in snapshot mode, and what the Ceph driver does to them.

const siteA, siteB = fsm.DefaultBackendID, "site-b"

func otherSite(site string) string {
	if site == siteA {
		return siteB
	}
	return siteA
}

// data is what a guest finds on a disk.
type data struct {
	version   int // changes when Nova creates or resizes the disk
	lastWrite int
}

// content is the part of an image that replication copies.
type content struct {
	data

	label, rollbackID string
	resizeSnapshot    *data
	rollbacks         int
}

type image struct {
	content

	sharedBytes int64
	mirror      int  // the id that an image shares with its replica; 0 without mirroring
	primary     bool // only with mirroring
	incomplete  bool // its first copy has not ended
	diverged    bool // it was demoted after another had been promoted, so it follows nothing
	damaged     bool // it has missed a rollback
}

func (i *image) isWritable() bool { return i.mirror == 0 || i.primary }

func (i *image) isReplicaOf(source *image) bool {
	return i != nil && source != nil && i.mirror != 0 && i.mirror == source.mirror && !i.primary && !i.diverged
}

// pool has the images of one site by name.
type pool map[string]*image

// namesOf returns the images of an instance, or with "" those of all.
func (p pool) namesOf(instance string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p)), func(name string) bool { return !strings.HasPrefix(name, instance) })
}

type pools struct {
	at       map[string]pool
	linkDown bool
	lostSite string
	stalled  map[string]bool // images whose replication has stopped
	noTrash  bool
	trash    pool // the last image that Nova has deleted under each name
	serial   int

	isTrashBroken bool
}

func (p *pools) nextNumber() int {
	p.serial++
	return p.serial
}

func (p *pools) replicates(name string) bool {
	return !p.linkDown && p.lostSite == "" && !p.stalled[name]
}

func (p *pools) names() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.at[siteA].namesOf(""), p.at[siteB].namesOf("")))))
}

// replicate takes one step of the mirror daemons for an image.
func (p *pools) replicate(name string) {
	if !p.replicates(name) {
		return
	}
	for _, from := range []string{siteA, siteB} {
		target := p.at[otherSite(from)]
		source := p.at[from][name]
		replica := target[name]
		switch {
		case replica != nil && !replica.isWritable() && !replica.diverged && (source == nil || source.mirror != replica.mirror):
			delete(target, name)
		case source == nil || !source.primary:
		case replica == nil:
			target[name] = &image{mirror: source.mirror, incomplete: true}
		case replica.isReplicaOf(source):
			replica.damaged = replica.damaged || source.damaged || (!replica.incomplete && replica.rollbacks != source.rollbacks)
			replica.content = source.content
			replica.incomplete = false
		}
	}
}

// driver is the part of the driver that works at the active site. The cloud's lock is held.
type driver struct {
	*pools

	home, target pool
}

func (d driver) describe(instance string) driverhost.DisksResult {
	result := driverhost.DisksResult{Recoverable: !d.noTrash}
	for _, name := range d.home.namesOf(instance) {
		i := d.home[name]
		owner, _, _ := strings.Cut(name, "_")
		disk := driverhost.InstanceDisk{ID: strings.ReplaceAll(name, "_", "-"), Name: name, Instance: owner, Replicated: i.mirror != 0}
		if instance != "" { // a list opens no image
			disk.Writable = i.isWritable()
			disk.Label = i.label
			disk.Size = 1 << 30
			disk.SharedBytes = i.sharedBytes
		}
		result.Disks = append(result.Disks, disk)
	}
	return result
}

func (d driver) replicateDisks(req driverhost.DisksRequest) (result driverhost.DisksResult, err error) {
	for _, name := range req.Names {
		i := d.home[name]
		if i == nil || !i.isWritable() || i.sharedBytes > 0 {
			return result, errors.New(name + " cannot be mirrored")
		}
		if i.mirror != 0 && i.label == req.Label {
			continue
		}
		if i.mirror == 0 || (name == req.Instance+rootDisk && i.rollbackID != req.Rollback) {
			i.mirror = d.nextNumber()
		}
		i.primary = true
		i.rollbackID = req.Rollback
		i.label = req.Label
	}
	if !req.TargetFollows || d.lostSite != "" {
		return result, nil
	}
	for _, name := range d.target.namesOf(req.Instance) {
		if leftover := d.target[name]; leftover.isWritable() || leftover.diverged {
			delete(d.target, name)
		}
	}
	result.Arrived = !slices.ContainsFunc(req.Names, func(name string) bool {
		return !d.target[name].isReplicaOf(d.home[name]) || d.target[name].label != req.Label
	})
	return result, nil
}

func (d driver) release(instance string) {
	for _, name := range d.home.namesOf(instance) {
		if i := d.home[name]; i.primary {
			i.mirror = 0
			i.primary = false
		}
	}
}

// quarantine deletes, because Nova no longer finds an image that is set aside.
func (d driver) quarantine(instance string, leftovers []string) (count int) {
	for _, name := range d.home.namesOf(instance) {
		if d.home[name].mirror != 0 || slices.Contains(leftovers, name) {
			delete(d.home, name)
			count++
		}
	}
	return count
}

func (d driver) removeResizeSnapshot(req driverhost.DisksRequest) driverhost.DisksResult {
	name := req.Instance + rootDisk
	if d.home[name] == nil {
		return driverhost.DisksResult{Arrived: true}
	}
	d.home[name].resizeSnapshot = nil
	replica := d.target[name]
	return driverhost.DisksResult{Arrived: req.TargetFollows && d.replicates(name) && replica != nil && replica.resizeSnapshot == nil}
}

// promoteByForce returns the results of the disks that fail.
func (p *pools) promoteByForce(target string, disks []fsm.Volume) (failed []fsm.VolumeResult) {
	for _, v := range disks {
		i := p.at[target][v.Name]
		returns := v.Missed() && v.Site == target
		if i == nil || i.incomplete || (i.mirror == 0 && !returns) {
			failed = append(failed, fsm.VolumeResult{VolumeID: v.ID, Failed: true})
			continue
		}
		i.primary = i.mirror != 0
		i.diverged = false
	}
	return failed
}

// switchOver is a planned failover. It promotes all disks or none, and omits those that Nova has deleted.
func (p *pools) switchOver(target string, disks []fsm.Volume) (old fsm.OldSiteState, ok bool) {
	from := p.at[otherSite(target)]
	to := p.at[target]
	for _, v := range disks {
		if v.Missed() || from[v.Name] == nil {
			continue
		}
		for range 3 {
			p.replicate(v.Name)
		}
		if !p.replicates(v.Name) || !from[v.Name].primary || !to[v.Name].isReplicaOf(from[v.Name]) {
			return "", false
		}
	}

	old = fsm.OldSiteProtected
	for _, v := range disks {
		source := from[v.Name]
		if source == nil && !v.Missed() {
			continue
		}
		if source != nil && source.primary {
			source.primary = false
			source.diverged = v.Missed()
			if source.diverged {
				old = fsm.OldSiteUnreachable
			}
		}
		if i := to[v.Name]; i != nil && i.mirror != 0 && !i.incomplete {
			i.primary = true
			i.diverged = false
		}
	}
	return old, true
}

func (p *pools) closeSite(site string) {
	for _, i := range p.at[site] {
		i.diverged = i.diverged || i.primary
		i.primary = false
	}
}

// resync takes one round of a resync of the old site, and returns how many disks are left. It keeps the
// disks that the agent keeps, and removes all that the Ceph driver removes.
func (p *pools) resync(site string, state *fsm.State) (left uint64) {
	old := p.at[site]
	active := p.at[otherSite(site)]
	isKept := map[string]bool{}
	for v := range state.Disks() {
		source := active[v.Name]
		switch {
		case state.AwaitsCheck(&v):
			left++
			isKept[v.Name] = true
		case !v.Follows(), source == nil, !source.primary, old[v.Name] != nil && old[v.Name].mirror == 0:
			isKept[v.Name] = true
		case !old[v.Name].isReplicaOf(source):
			delete(old, v.Name)
			left++
		case old[v.Name].incomplete:
			left++
		}
	}
	for name, i := range old {
		if isMirrored := active[name] != nil && active[name].mirror != 0; !i.isWritable() && !isKept[name] && !isMirrored {
			delete(old, name)
		}
	}
	return left
}
