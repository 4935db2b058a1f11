//go:build ceph

package rbd_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// lost returns the references of a site's lost writes by volume. It prefers an image that is set aside.
func (d *drilled) lost(site string) map[string]string {
	d.Helper()
	found := map[string]string{}
	for req := (driverhost.LostWritesRequest{BackendID: site, Limit: 1}); ; req.Limit = 1000 {
		page, err := d.keeper().LostWrites(d.leased(), req)
		if d.must(err); len(page) == 0 {
			return found
		}
		for _, one := range slices.Backward(page) {
			if !strings.HasPrefix(found[one.StorageID], "aside-") {
				found[one.StorageID] = one.Reference
			}
		}
		req.After = page[len(page)-1].Reference
	}
}

func replicatedVolumes(n int) []driverhost.Volume {
	all := volumes(n)
	for i := range all {
		all[i].Status, all[i].Type = "creating", driverhost.VolumeType{Name: "replicated", ExtraSpecs: map[string]string{"replication_enabled": "<is> True"}}
	}
	return all
}

// rescue returns new volumes with what a site has of others.
func (d *drilled) rescue(token driverhost.Token, site string, of []driverhost.Volume) []driverhost.Volume {
	d.Helper()
	lost, rescued := d.lost(site), replicatedVolumes(len(of))
	for i, v := range rescued {
		d.twice("rescue", func() error {
			_, err := d.keeper().RescueVolume(d.leased(), driverhost.RescueRequest{Token: token, Volume: v, BackendID: site, Reference: lost[of[i].ID]})
			return err
		})
	}
	return rescued
}

// discards gives up what is set aside of some volumes, first with an outdated mark.
func (d *drilled) discards(site string, of []driverhost.Volume) {
	d.Helper()
	var mark string
	d.eventually(time.Minute, "reported as set aside", func() error {
		sites, err := d.driver.Sites(d.leased())
		for _, s := range sites {
			if mark = s.Aside.Mark; s.BackendID == site && mark != "" {
				return nil
			}
		}
		return fmt.Errorf("got %+v, %w", sites, err)
	})
	for _, given := range []string{"outdated", mark} {
		d.must(d.keeper().Discard(d.leased(), driverhost.DiscardRequest{BackendID: site, Mark: given}))
		lost := d.lost(site)
		for _, v := range of {
			if kept := strings.HasPrefix(lost[v.ID], "aside-"); kept == (given == mark) {
				d.Errorf("after a discard with the mark %q, volume %s has the copy %q", given, v.ID, lost[v.ID])
			}
		}
	}
}

// interruptedClones leaves at site a what clones leave at their three stages.
func (d *drilled) interruptedClones(source driverhost.Volume) []driverhost.Volume {
	clones, snapshot := replicatedVolumes(3), "volumes/volume-"+source.ID+"@copy-"+uuid.NewString()
	d.tool("rbd", "snap", "create", snapshot)
	for i, prefix := range []string{"incoming-", "volume-"} {
		d.tool("rbd", "clone", "--rbd-default-clone-format", "2", "--image-feature", "layering", snapshot, "volumes/"+prefix+clones[i].ID)
	}
	d.create(d.lab.driver("default"), d.token(), clones[2:])
	return clones
}

// loseSiteAfter loses site a, with changes that have not reached the target.
func (l *lab) loseSiteAfter(changes func()) {
	defer l.stall("b", "mirror", 5*time.Minute)()
	changes()
	l.control("kill a")
}

func (d *drilled) repeatClones(token driverhost.Token, source driverhost.Volume, clones []driverhost.Volume) {
	d.Helper()
	for i := range clones {
		clones[i].Group, clones[i].Site = source.Group, source.Site
		_, err := d.driver.CreateVolumeFrom(d.leased(), driverhost.CopyRequest{Token: token, Volume: clones[i], Source: &source})
		d.must(err)
	}
}

// writeToJournal has a server at site a make a write that stays in its cache and the journal. It returns its sum.
func (d *drilled) writeToJournal(v driverhost.Volume) string {
	for name, value := range map[string]string{"rbd_cache_policy": "writeback", "rbd_cache_max_dirty_age": "3600", "rbd_cache_writethrough_until_flush": "false"} {
		d.must(onAll(d.a, []driverhost.Volume{v}, func(i *ceph.Image) error { return i.SetMetadata("conf_"+name, value) }))
	}
	image, err := ceph.OpenImage(d.client("a"), "volume-"+v.ID, ceph.NoSnapshot)
	d.must(err)
	d.Cleanup(func() { _ = image.Close() })
	data := bytes.Repeat([]byte("j"), written)
	_, err = image.WriteAt(data, 0)
	d.must(err)
	want := fmt.Sprintf("%x", sha256.Sum256(data))
	if d.sums(d.a, []driverhost.Volume{v}) == want {
		d.Error("the write has reached the image, so the journal is not tested")
	}
	return want
}

// The second volume is deleted at the new site, and clones of the third are interrupted.
func TestG17_LostWritesComeBack(t *testing.T) {
	withEach(t, func(t *testing.T, driver program) {
		d := newDrilled(t, driver)
		all := d.filled(3)
		var clones []driverhost.Volume
		var deleted string
		d.loseSiteAfter(func() {
			clones = d.interruptedClones(all[2])
			d.writeAll(d.a, all[1:2], "lost")
			deleted = d.sums(d.a, all[1:2])
		})
		d.must(failOverWith(d.leased(), d.driver, driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: all}))
		token := d.tell(target, nil)
		d.repeatClones(token, all[2], clones)
		d.must(patient(func() error {
			return d.driver.DeleteVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: all[1]})
		}))

		d.control("start a")
		d.a = d.client("a")
		want := d.writeToJournal(all[0]) + "\n" + deleted
		d.hasStrays(slices.Concat(all, clones))
		if got, err := d.keeper().LostWrites(d.leased(), driverhost.LostWritesRequest{BackendID: "default", Limit: 1}); err == nil {
			t.Errorf("an open site lists %+v", got)
		}
		old := driverhost.SiteRequest{Token: token, BackendID: "default", ActiveBackendID: target}
		d.eventually(time.Minute, "closed", func() error { return d.driver.CloseSite(d.leased(), old) })
		d.hasStrays(slices.Concat(all, clones))
		rescued := d.rescue(token, "default", all[:2])
		d.has(d.b, rescued, want)
		if used := d.toolAt("b", "rbd", "diff", "volumes/volume-"+rescued[0].ID); strings.Count(used, "data") != 1 {
			t.Errorf("the rescued volume is not sparse:\n%s", used)
		}
		_, err := d.keeper().RescueVolume(d.leased(), driverhost.RescueRequest{Token: token, Volume: volumes(1)[0], BackendID: target, Reference: "volume-" + all[0].ID})
		if !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("rescue a live volume: got %v, want %v", err, fs.ErrNotExist)
		}

		old.Volumes = slices.Concat(all[:1], all[2:], clones, rescued)
		d.resyncs(old)
		if left := d.tool("rbd", "ls", "volumes"); strings.Contains(left, "incoming-"+clones[0].ID) || d.lost("default")[all[0].ID] != "" {
			t.Errorf("the old site still has lost writes, or an unfinished clone:\n%s", left)
		}
	})
}

func (d *drilled) resyncs(old driverhost.SiteRequest) {
	d.Helper()
	d.eventually(3*time.Minute, "resynced", func() error {
		if progress, err := d.driver.ResyncSite(d.leased(), old); err != nil || progress.Left > 0 {
			return fmt.Errorf("got %+v, %w", progress, err)
		}
		return nil
	})
	d.replicated(d.a, old.Volumes, d.sums(d.b, old.Volumes))
}

// Tenants are at work in three groups when their site is lost: an empty one, one whose only volume
// is new, and one with a server, a deletion, a retype, a snapshot and clones.
func TestTenantsBlockNoGroup(t *testing.T) {
	d := newDrilled(t, ours)
	busy, fresh := d.filled(3), volumes(1)
	d.server("a", busy[0])
	var clones []driverhost.Volume
	_, err := d.driver.RetypeVolume(d.leased(), driverhost.RetypeVolumeRequest{Token: d.token(), Volume: busy[1]})
	d.must(errors.Join(err, d.driver.DeleteVolume(d.leased(), driverhost.VolumeRequest{Token: d.token(), Volume: busy[2]})))
	d.loseSiteAfter(func() {
		d.create(d.lab.driver("default"), d.token(), fresh)
		clones = d.interruptedClones(busy[0])
	})
	sites := driverhost.GroupSites{}
	for _, members := range [][]driverhost.Volume{nil, fresh, busy} {
		group := uuid.NewString()
		sites[group] = target
		for i := range members {
			members[i].Group, members[i].Site = group, target
		}
		result, err := d.driver.Failover(d.leased(), d.groupRequest(group, members))
		if err != nil || len(members) > 0 && result.Volumes[0].Failed != (members[0].ID == fresh[0].ID) {
			t.Errorf("a group of %d: got %+v, %v", len(members), result, err)
		}
	}
	d.repeatClones(d.token(), busy[0], clones)

	d.control("start a")
	d.a, d.driver = d.client("a"), d.open(ours, "default")
	token := d.tell("default", sites)
	d.hasStrays(slices.Concat(busy, fresh, clones))
	d.eventually(3*time.Minute, "set aside", func() error {
		if err := d.keeper().Tend(d.leased(), driverhost.TendRequest{Token: token}); err != nil {
			return err
		}
		if lost := d.lost("default"); lost[busy[0].ID] == "" || lost[clones[1].ID] == "" || lost[clones[2].ID] == "" {
			return fmt.Errorf("got %v", lost)
		}
		return nil
	})
	d.hasStrays(slices.Concat(busy, fresh, clones))
	d.discards("default", clones[1:])
	all := slices.Concat(busy[:1], clones)
	d.writeAll(d.b, all, "at the new site")
	d.replicated(d.a, all, d.sums(d.b, all))
}
