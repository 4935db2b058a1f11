package file_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// promoteByHand opens the secondary's replica, and writes the content 9 to it.
func (s *story) promoteByHand() {
	s.tick()
	path := s.volume(secondary, "v1")
	must(s.t, errors.Join(os.Rename(s.replica(secondary, "v1"), path), os.Chmod(path, 0o600)))
	write(s.t, path, 0, pattern(9))
}

func (s *story) swapRoles() {
	s.setRole(primary, "secondary")
	token, err := os.ReadFile(s.path(secondary, "token"))
	must(s.t, errors.Join(err, os.WriteFile(s.path(secondary, "token"), []byte(strings.Replace(string(token), "secondary", "active", 1)), 0o600)))
}

func TestG17_StrayIsReportedAndSettled(t *testing.T) {
	t.Parallel()
	shut := func(s *story) { must(s.t, os.Chmod(s.file(), 0o400)) }
	for name, tt := range map[string]struct {
		atHome func(*story)
		openAt string
		twice  bool
		want   byte
		aside  map[string][]byte
	}{
		"open nowhere":  {shut, "", false, 1, nil},
		"read-only":     {shut, secondary, false, 9, nil},
		"roles swapped": {(*story).swapRoles, secondary, false, 9, nil},
		"files swapped": {func(s *story) { must(s.t, os.Rename(s.file(), s.replica(primary, "v1"))) }, secondary, false, 9, nil},
		"removed":       {func(s *story) { s.put(2, third); must(s.t, os.Remove(s.file())) }, secondary, false, 9, map[string][]byte{third: {2}}},
		"open twice":    {func(*story) {}, secondary, true, 9, nil},
		"written twice": {func(s *story) { s.put(2) }, secondary, true, 2, map[string][]byte{secondary: {9}}},
	} {
		tell(t, name, func(s *story) {
			ctx := s.t.Context()
			if tt.atHome(s); tt.openAt != "" {
				s.promoteByHand()
			}
			_ = s.d.Round(ctx, primary, secondary, epoch(1)) // it may refuse
			s.wantStrays(driverhost.Stray{StorageID: "v1", OpenAt: tt.openAt, Twice: tt.twice})
			connect := driverhost.ConnectionRequest{Token: epoch(1), Volume: s.v}
			if _, err := s.d.InitializeConnection(ctx, connect); (err == nil) != tt.twice {
				s.t.Errorf("connecting gives %v", err)
			}
			wantErr(s.t, s.d.SettleVolume(ctx, driverhost.VolumeRequest{Volume: s.v}), driverhost.ErrFenced)
			for range 2 {
				must(s.t, s.d.SettleVolume(ctx, s.request()))
			}
			must(s.t, failure(s.d.InitializeConnection(ctx, connect)))
			checkVolume(s.t, s.file(), gib, tt.want)
			s.put(3, secondary, third)
			for site := range s.cfg.Sites {
				s.wantAside(site, tt.aside[site]...)
			}
		})
	}
}

func TestGroupAtAnotherSiteIsMeasuredAndDrilled(t *testing.T) {
	t.Parallel()
	s, ctx, g := newStory(t), t.Context(), grouped("g1", primary)
	create(t, s.d, epoch(1), g)
	write(t, s.in(primary), 0, pattern(1))
	must(t, s.d.ReplicateGroups(ctx, secondary))
	between := s.stats().At
	s.round(secondary)
	if got := s.stats(); len(got.Groups) > 0 || !got.Targets[0].LastSync.Before(between) {
		t.Errorf("the target omits the lag of the group: %+v", got)
	}
	must(t, failure(s.d.Failover(ctx, moveGroup(epoch(2), primary, secondary, g))))
	must(t, s.d.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{Token: epoch(2), ActiveBackendID: primary, Groups: &driverhost.GroupSites{group: secondary}}))
	must(t, errors.Join(s.d.ReplicateGroups(ctx, primary), s.d.ReplicateGroups(ctx, third)))
	g.Site = secondary
	for target, volumes := range map[string][]driverhost.Volume{primary: {g}, third: {g, s.v}} {
		copies, err := s.d.BeginDrill(ctx, driverhost.DrillRequest{Token: epoch(2), ID: "d", Target: target, Volumes: volumes})
		if err != nil || copies[0].Problem+copies[len(copies)-1].Problem != "" {
			t.Errorf("drill at %s: %+v, %v", target, copies, err)
		}
	}
	must(t, os.RemoveAll(s.path(third, "groups", group, "replicas")))
	must(t, os.Remove(s.path(third, "groups", group, "synced"))) // or the next round is not due
	_ = s.d.ReplicateGroups(ctx, third)                          // Stats reports the error
	was := s.stats()
	if len(was.Groups) != 2 || was.Groups[0].Group != group || !was.Groups[0].Healthy || was.Groups[1].Healthy || !was.Targets[1].Healthy {
		t.Errorf("got %+v, want only the group unhealthy, at the third site", was)
	}
	s.vanish(primary)
	if got, err := s.d.Stats(ctx); err == nil || !got.Targets[1].LastSync.Equal(was.Targets[1].LastSync) {
		t.Errorf("without the active site: %+v, %v", got, err)
	}
	must(t, s.d.EndDrill(ctx, driverhost.DrillRequest{Token: epoch(2), ID: "d", Target: third}))
}
