//go:build ceph

package rbd_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

// TestG17_GroupCallsKeepTheNewestData makes the calls that the agent makes only after faults. The
// group leaves a lost site, and its first executor is killed.
func TestG17_GroupCallsKeepTheNewestData(t *testing.T) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	d, token := l.primary()
	group, all := uuid.NewString(), volumes(4)
	others, members := all[:1], all[1:]
	for i := range members {
		members[i].Group, members[i].Site = group, "default"
	}
	l.create(d, token, all)
	l.writeAll(a, all, "before the disaster")
	want := l.sums(a, members)
	l.replicated(b, all, l.sums(a, all))

	l.control("kill a")
	req := driverhost.FailoverRequest{
		Token: l.token(), ID: "f1", From: "default", Target: target, Volumes: members,
		Group: group, Groups: []driverhost.GroupMove{{ID: group, From: "default", Target: target}},
	}
	l.killExecutor(req)
	req.Token.Claim++
	d = l.driver("default")
	l.failOver(d, req, driverhost.OldSiteUnreachable)
	l.failOver(d, req, driverhost.OldSiteUnreachable)
	l.has(b, members, want)
	l.closed("b", others)
	l.writeAll(b, members, "after the disaster")
	want = l.sums(b, members)
	for i := range members {
		members[i].Site = target
	}
	user := l.server("b", members[0])

	l.control("start a")
	d = l.driver("default")
	l.eventually(time.Minute, "told", func() error {
		return d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: req.Token, ActiveBackendID: "default", Groups: &driverhost.GroupSites{group: target}})
	})
	l.finds(d, members)
	err := d.Demote(t.Context(), driverhost.DemoteRequest{
		Token: l.token(), ID: "f2", From: target, Target: "default", Volumes: members,
		Group: group, Groups: []driverhost.GroupMove{{ID: group, From: target, Target: "default"}},
	})
	if !errors.Is(err, driverhost.ErrNotBegun) {
		t.Fatalf("a planned failback to images that are still open: got %v, want %v", err, driverhost.ErrNotBegun)
	}
	_, err = d.CreateVolumeFrom(t.Context(), driverhost.CopyRequest{Token: req.Token, Volume: volumes(1)[0], Source: &members[1]})
	if !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("a copy at the site that the group has left: got %v, want %v", err, errors.ErrUnsupported)
	}
	l.twice("tend", func() error { return d.Tend(t.Context(), driverhost.TendRequest{Token: req.Token}) })
	l.closed("a", members)

	l.reopensBeside(d, group, all)
	l.finds(d, members)
	l.writes(user)
	l.has(b, members, want)
	l.closed("a", members)
	l.writeAll(l.client("a"), others, "it has never moved")
}

// reopensBeside makes the calls after a refused failover of the backend to the site of a group.
func (l *lab) reopensBeside(d *rbd.Driver, group string, all []driverhost.Volume) {
	l.Helper()
	token := l.token()
	l.failOver(d, driverhost.FailoverRequest{
		Token: token, ID: "f3", From: target, Target: "default", Volumes: all,
		Groups: []driverhost.GroupMove{{ID: group, From: target, Target: target}},
	}, driverhost.OldSiteFenced)
	old := driverhost.SiteRequest{Token: token, BackendID: target, ActiveBackendID: "default", Volumes: all}
	if err := d.CloseSite(l.Context(), old); err != nil {
		l.Fatal(err)
	}
	if _, err := d.ResyncSite(l.Context(), old); err != nil {
		l.Fatal(err)
	}
}

// finds checks that a survey finds a group and its volumes at the target, whatever the log says.
func (l *lab) finds(d *rbd.Driver, members []driverhost.Volume) {
	l.Helper()
	group := members[0].Group
	req := driverhost.FindRequest{ActiveBackendID: "default", Groups: driverhost.GroupSites{group: "default"}, Volumes: members}

	// The agent, too, asks again for as long as a site has not answered.
	var found driverhost.FindResult
	l.eventually(time.Minute, "both sites answer", func() (err error) {
		if found, err = d.Find(l.Context(), req); err != nil {
			l.Fatal(err)
		}
		if len(found.Unreached) > 0 {
			return fmt.Errorf("unreached: %v", found.Unreached)
		}
		return nil
	})

	if found.Groups[group] != target || len(found.Volumes) != len(members) {
		l.Fatalf("found %+v, want the group at %s", found, target)
	}
	for _, v := range found.Volumes {
		if v.Site != target || v.Closed {
			l.Errorf("found %+v, want it open at %s", v, target)
		}
	}
}

// TestGroupIsGathered forces a failover to the backend's own site, as after an unknown outcome. It
// must fetch a group from the other site with its last data, and cut off no other server.
func TestGroupIsGathered(t *testing.T) {
	l := newLab(t)
	a, b := l.client("a"), l.client("b")
	d, token := l.primary()
	group, all := uuid.NewString(), volumes(2)
	members := all[1:]
	members[0].Group, members[0].Site = group, "default"
	l.create(d, token, all)
	l.writeAll(a, all, "first")
	l.replicated(b, all, l.sums(a, all))
	user := l.server("a", all[0])
	req := driverhost.FailoverRequest{
		Token: l.token(), ID: "f1", From: "default", Target: target, Volumes: members,
		Group: group, Groups: []driverhost.GroupMove{{ID: group, From: "default", Target: target}},
	}
	l.rehearse(d, req, driverhost.OldSiteFenced)
	members[0].Site = target
	sn := driverhost.Snapshot{ID: uuid.NewString(), Volume: members[0]}
	if _, err := d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: req.Token, Snapshot: sn}); err != nil {
		t.Fatal(err)
	}
	found, err := d.Find(t.Context(), driverhost.FindRequest{ActiveBackendID: "default", Snapshots: []driverhost.Snapshot{sn}})
	if err != nil || len(found.Snapshots) != 1 || found.Snapshots[0].Absent {
		t.Errorf("found %+v, %v, want the snapshot", found, err)
	}
	if sites, err := d.Sites(t.Context()); err != nil || !sites[0].InUse || sites[1].Since == req.Token {
		t.Errorf("got %+v, %v, want that the backend stays at its site", sites, err)
	}
	l.writeAll(b, members, "at its own site")
	want := l.sums(b, members)
	l.replicated(a, members, want)

	l.rehearse(d, driverhost.FailoverRequest{
		Token: l.token(), ID: "f2", From: "default", Target: "default", Volumes: all,
		Groups: []driverhost.GroupMove{{ID: group, From: target, Target: "default"}},
	}, "")
	l.has(a, members, want)
	l.closed("b", members)
	l.writeAll(a, members, "together again")
	l.writes(user)
}
