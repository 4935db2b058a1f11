package worker_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

type keeper struct{ *vendor }

func (d keeper) ChangeGroup(ctx context.Context, req driverhost.ChangeGroupRequest) (driverhost.ChangedGroup, error) {
	return driverhost.ChangedGroup{ProviderData: new("pool"), Replicating: true}, d.call(ctx, "group", fmt.Sprint(req.Change, " ", req.Group.Type.Name))
}

func TestGroupsReachADriverThatKeepsThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := keeper{&vendor{driver: newDriver()}}
		d.can.KeepsGroups = true
		n := start(newWorld(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
			cfg.Sealer, svc.Open = &d.sealer, opener(d.driver, d)
		})
		n.lease.grant()
		time.Sleep(time.Minute)
		n.must(fsm.FinalizeFormat{Format: fsm.Format}, fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "gold"}},
			fsm.CreateGroupType{Type: fsm.GroupType{ID: "k", Name: "pairs", Specs: []fsm.KeyValue{{Key: "group_replication_enabled", Value: "<is> True"}}}})
		time.Sleep(time.Minute)
		n.must(fsm.CreateGroup{Group: fsm.Group{ID: "g", GroupType: "k", VolumeTypes: []string{"t"}, Cluster: clusterName}})
		time.Sleep(time.Minute)
		n.hears("group create pairs")
		if g, _ := n.Applied().Group("g"); g.Status != fsm.GroupAvailable || g.ProviderData != "pool" || g.ReplicationStatus != fsm.ReplicationEnabled {
			t.Errorf("the group is %+v", g)
		}
	})
}
