package worker_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (d cloud) CreateGroupSnapshot(ctx context.Context, req driverhost.GroupSnapshotRequest) (map[string]driverhost.SnapshotUpdate, error) {
	if err := d.call(ctx, "together", req.Group.ID); err != nil {
		return nil, err
	}
	return map[string]driverhost.SnapshotUpdate{"s": {ProviderID: new("7")}}, nil
}

func (d cloud) DeleteGroupSnapshot(ctx context.Context, req driverhost.GroupSnapshotRequest) error {
	return d.call(ctx, "together", req.ID)
}

func (d cloud) DisconnectVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	return d.call(ctx, "force", req.Volume.ID)
}

func (d cloud) Stats(ctx context.Context) (driverhost.Stats, error) {
	stats, err := d.driver.Stats(ctx)
	if err == nil {
		stats.Offers = map[string][]string{"tier": {"slow", "fast"}, "novel": {strings.Repeat("x", 256)}}
	}
	return stats, err
}

func TestGroupSnapshots(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		consistent     string
		answer         error
		create, remove []string
		status         fsm.VolumeStatus
		provider       string
	}{
		"together":   {"<is> True", nil, []string{"together g"}, []string{"together gs"}, fsm.StatusAvailable, "7"},
		"one by one": {"<is> False", errors.ErrUnsupported, []string{"together g", "snapshot s"}, []string{"together gs", "unsnapshot s"}, fsm.StatusAvailable, ""},
		"not at all": {"<is> True", errors.ErrUnsupported, []string{"together g"}, []string{"together gs", "unsnapshot s"}, fsm.StatusError, ""},
	} {
		bubble(t, name, func(t *testing.T) {
			n := inCloud(t)
			n.on("together", answers(test.answer))
			n.must(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "gold"}},
				fsm.CreateGroupType{Type: fsm.GroupType{ID: "k", Name: "kind", Specs: []fsm.KeyValue{{Key: "consistent_group_snapshot_enabled", Value: test.consistent}}}},
				fsm.CreateGroup{Group: fsm.Group{ID: "g", GroupType: "k", VolumeTypes: []string{"t"}, Cluster: clusterName}},
				fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: hostName, VolumeType: "gold", GroupID: "g"}})
			synctest.Wait()
			n.causes(test.create, fsm.CreateGroupSnapshot{GroupSnapshot: fsm.GroupSnapshot{ID: "gs", GroupID: "g"}, Copies: []fsm.Copy{{ID: "s", Source: "w"}}, Host: hostName})
			if sn, _ := n.Applied().Snapshot("s"); sn.Status != test.status || sn.ProviderID != test.provider {
				t.Errorf("the snapshot is %+v", sn)
			}
			n.causes(test.remove, fsm.DeleteGroupSnapshot{ID: "gs", Host: hostName})
		})
	}
}

func TestAbilitiesAreReportedOnceAndOutlastAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := inCloud(t)
		time.Sleep(time.Hour - time.Second)
		n.on("stats", answers(errBroken))
		time.Sleep(time.Minute)
		want := &fsm.Abilities{
			Capabilities: []fsm.KeyValue{{Key: "tier", Value: "fast"}, {Key: "tier", Value: "slow"}},
			Zones:        []fsm.KeyValue{{Key: "default", Value: "east"}, {Key: "site-b", Value: "west"}}, Images: true, GroupSnapshots: true,
		}
		if got := n.self().Abilities; !want.Equal(got) || n.proposed("ReportAbilities") != 1 {
			t.Errorf("got %+v in %d reports, want %+v in one", got, n.proposed("ReportAbilities"), want)
		}
	})
}

func TestAForcedDisconnectSparesTheNewSiteOfAVolumeThatStayed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := inCloud(t)
		n.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v", Instance: "vm", Status: fsm.AttachAttaching, Connector: `{"host":"h"}`}})
		force := func(want ...string) {
			before := len(n.heard())
			_, err := n.host.Connect(t.Context(), clusterName, worker.Connection{VolumeID: "v", Ends: true, All: true})
			if got := n.heard()[before:]; err != nil || !slices.Equal(got, want) {
				t.Errorf("got the calls %q and %v, want %q", got, err, want)
			}
		}
		force("disconnect v", "force v")
		n.switchTo("f")
		synctest.Wait()
		force()
	})
}
