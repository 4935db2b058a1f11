//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// keeper has the calls about copies.
type keeper interface {
	driverhost.Settler
	driverhost.Rescuer
	driverhost.Discarder
	driverhost.Tender
}

func (d *drilled) keeper() keeper {
	k, _ := d.driver.(keeper)
	return k
}

// tell begins an epoch at a site.
func (d *drilled) tell(site string, groups driverhost.GroupSites) driverhost.Token {
	d.Helper()
	token := d.token()
	d.must(d.driver.FailoverCompleted(d.leased(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: site, Groups: &groups}))
	return token
}

// switchByHand does what Ceph's manual says for an orderly failover.
func (l *lab) switchByHand(from, to *rados.IOContext, all []driverhost.Volume) {
	l.Helper()
	if err := onAll(from, all, (*ceph.Image).MirrorDemote); err != nil {
		l.Fatal(err)
	}
	for one := range slices.Chunk(all, 1) {
		l.eventually(time.Minute, "promoted by hand", func() error { return onAll(to, one, func(i *ceph.Image) error { return i.MirrorPromote(false) }) })
	}
	l.writable(to, all, "after a switch by hand")
}

func (l *lab) writable(pool *rados.IOContext, all []driverhost.Volume, text string) {
	l.Helper()
	for _, v := range all {
		l.eventually(time.Minute, "written "+text, func() error { return write(pool, v, text) })
	}
}

// hasStrays checks the strays among some volumes. Other tests have left images in the pools.
func (d *drilled) hasStrays(among []driverhost.Volume, want ...driverhost.Stray) (stats driverhost.Stats) {
	d.Helper()
	within := 45 * time.Second
	if len(want) == 0 {
		within = 0
	}
	d.eventually(within, fmt.Sprint(len(want), " strays"), func() (err error) {
		stats, err = d.driver.Stats(d.leased())
		got := slices.DeleteFunc(stats.Strays, func(s driverhost.Stray) bool {
			return !slices.ContainsFunc(among, func(v driverhost.Volume) bool { return v.ID == s.StorageID })
		})
		if len(got) != len(want) || slices.ContainsFunc(want, func(s driverhost.Stray) bool { return !slices.Contains(got, s) }) {
			return errors.Join(err, fmt.Errorf("got %+v, want %+v", got, want))
		}
		return err
	})
	return stats
}

func (d *drilled) settle(token driverhost.Token, all []driverhost.Volume) {
	d.Helper()
	for _, v := range all {
		d.twice("settle", func() error {
			return d.keeper().SettleVolume(d.leased(), driverhost.VolumeRequest{Token: token, Volume: v})
		})
	}
	d.hasStrays(all)
}

func (d *drilled) plannedRequest(all []driverhost.Volume) driverhost.FailoverRequest {
	return driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Planned: true, Volumes: all}
}

// refusesPlanned checks that a planned failover ends with a next step, and closes nothing.
func (d *drilled) refusesPlanned(all []driverhost.Volume, next string) {
	d.Helper()
	if err := failOverWith(d.leased(), d.driver, d.plannedRequest(all)); !errors.Is(err, driverhost.ErrNotBegun) || !strings.HasSuffix(err.Error(), next) {
		d.Fatalf("a planned failover: got %v, want a refusal that ends with %q", err, next)
	}
	d.must(onAll(d.a, all, func(i *ceph.Image) error { _, err := i.WriteAt([]byte("still open"), 3*written); return err }))
}

const settleNext = "must be settled"

// The first volume is switched, the second only demoted, and the next two are forced open at the
// target. The last two are for the planned failover that follows.
func TestG17_SwitchesByHandLoseNothing(t *testing.T) {
	drillers(t, func(d *drilled) {
		d.must(d.driver.CloseSite(d.leased(), driverhost.SiteRequest{Token: d.token(), BackendID: target, ActiveBackendID: "default"})) // after earlier tests
		all := d.filled(6)
		if d.program.name != oursWithSnapshots.name {
			d.mayTurnRound(all)
		}
		token, forced := d.tell("default", nil), all[2:4]
		d.hasStrays(all)
		d.switchByHand(d.a, d.b, []driverhost.Volume{all[0], all[4]})
		d.must(onAll(d.b, forced, func(i *ceph.Image) error { return i.MirrorPromote(true) }))
		d.writable(d.b, forced, "only at the target")
		d.writeAll(d.a, forced, "only at home")
		d.must(onAll(d.a, []driverhost.Volume{all[1], all[3]}, (*ceph.Image).MirrorDemote))
		want, lost := d.sums(d.b, all[:1])+"\n"+d.sums(d.a, all[1:4]), d.sums(d.b, forced)

		stats := d.hasStrays(all[:4], driverhost.Stray{StorageID: all[0].ID, OpenAt: target}, driverhost.Stray{StorageID: all[1].ID},
			driverhost.Stray{StorageID: all[2].ID, OpenAt: target, Twice: true}, driverhost.Stray{StorageID: all[3].ID, OpenAt: target})
		if got := stats.Targets[0]; got.Healthy || !strings.HasSuffix(got.Error, settleNext) {
			d.Errorf("got the target %+v", got)
		}
		d.refusesPlanned(all[2:3], settleNext)
		d.settle(token, all[:4])
		d.has(d.a, all[:4], want)
		d.has(d.a, d.rescue(token, target, forced), lost)
		d.discards(target, forced)
		d.writeAll(d.a, all[:4], "settled")
		d.send(all[:4])
		d.replicated(d.b, all[:4], d.sums(d.a, all[:4]))
		d.needsOnlyItsSite(token, all[4], all[5])
		d.followsASwitch(all[4:])
	})
}

// needsOnlyItsSite measures and connects while the target hangs.
func (d *drilled) needsOnlyItsSite(token driverhost.Token, stray, sound driverhost.Volume) {
	defer d.stall("b", "osd", time.Minute)()
	began := time.Now()
	d.hasStrays([]driverhost.Volume{stray, sound}, driverhost.Stray{StorageID: stray.ID})
	req := driverhost.ConnectionRequest{Token: token, Volume: stray, AttachmentID: uuid.NewString(), Connector: []byte(`{"host": "compute1"}`)}
	if _, err := d.driver.InitializeConnection(d.leased(), req); err == nil || !strings.HasSuffix(err.Error(), settleNext) {
		d.Errorf("connect a stray: got %v", err)
	}
	req.Volume = sound
	if _, err := d.driver.InitializeConnection(d.leased(), req); err != nil || time.Since(began) > 10*time.Second {
		d.Errorf("got %v after %v", err, time.Since(began))
	}
}

// followsASwitch fails over to where the first volume is open. The second has a damaged replica, and a server.
func (d *drilled) followsASwitch(all []driverhost.Volume) {
	want := d.sums(d.b, all)
	d.rot(all[1])
	all[1].Suspect = true
	d.server("a", all[1])
	d.must(failOverWith(d.leased(), d.driver, d.plannedRequest(all)))
	d.hasStrays(all)
	d.tell(target, nil)
	d.hasStrays(all)
	d.has(d.b, all, want)
}

// TestGroupAwayIsWatched measures, drills and settles a group at the other site.
func TestGroupAwayIsWatched(t *testing.T) {
	d := newDrilled(t, ours)
	group, all := uuid.NewString(), append(d.filled(1), volumes(1)...)
	d.mayTurnRound(all[:1])
	for i := range all {
		all[i].Group, all[i].Site = group, target
	}
	d.rehearse(d.lab.driver("default"), d.groupRequest(group, all[:1]), driverhost.OldSiteFenced)
	token := d.tell("default", driverhost.GroupSites{group: target})
	d.create(d.lab.driver("default"), token, all[1:])
	tend := func() { d.must(d.keeper().Tend(d.leased(), driverhost.TendRequest{Token: token})) }
	d.must(d.b.RmOmapKeys("lockstep.open", []string{"volume-" + all[0].ID})) // as if an earlier release had moved it
	d.eventually(2*time.Minute, "the group is followed", func() error {
		tend()
		got := d.hasStrays(all).Groups
		if len(got) != 1 || got[0].Group != group || got[0].BackendID != "default" || !got[0].Healthy || got[0].Volumes != 2 || got[0].Lag < 0 {
			return fmt.Errorf("got %+v", got)
		}
		return nil
	})

	drill := driverhost.DrillRequest{Token: token, ID: uuid.NewString(), Target: "default", Volumes: all, Within: time.Minute}
	copies, err := d.driller().BeginDrill(d.leased(), drill)
	if err != nil || slices.ContainsFunc(copies, func(c driverhost.DrillCopy) bool { return !c.Equal || c.Problem != "" }) {
		t.Errorf("got %+v, %v", copies, err)
	}
	_, err = d.driller().ConnectDrill(d.leased(), drill)
	d.must(err)
	d.end()

	token = d.tell("default", driverhost.GroupSites{group: target})
	d.switchByHand(d.b, d.a, all[:1])
	want := d.sums(d.a, all)
	tend() // it must not close the image with the newest data
	if got := d.hasStrays(all, driverhost.Stray{StorageID: all[0].ID, OpenAt: "default"}).Groups[0]; got.Healthy {
		t.Errorf("got %+v", got)
	}
	d.settle(token, all)
	d.has(d.b, all, want)
}

func (d *drilled) groupRequest(group string, all []driverhost.Volume) driverhost.FailoverRequest {
	return driverhost.FailoverRequest{
		Token: d.token(), ID: uuid.NewString(), From: "default", Target: target, Volumes: all,
		Group: group, Groups: []driverhost.GroupMove{{ID: group, From: "default", Target: target}},
	}
}
