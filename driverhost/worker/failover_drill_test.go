package worker_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// driller only connects copies.
type driller struct {
	*driver
	driverhost.Driller
}

func (driller) ConnectDrill(_ context.Context, req driverhost.DrillRequest) ([]json.RawMessage, error) {
	return []json.RawMessage{fmt.Appendf(nil, `{"driver_volume_type": "x", "data": {"at": "%s/%s"}}`, req.Target, req.NameOf(req.Volumes[0]))}, nil
}

func TestG19_TheDiskOfATwinLeadsToTheCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := driller{driver: newDriver()}
		d.can.Drill = true
		n := start(newWorld(t), d.driver, func(_ *worker.Config, svc *worker.Service) { svc.Open = opener(d.driver, d) })
		n.must(fsm.FinalizeFormat{Format: fsm.Format})
		n.lease.grant()
		synctest.Wait()
		n.create("v")
		n.must(fsm.AnnounceSteps{Host: hostName, Offer: fsm.Offer{Nova: true}}, fsm.RequestDrill{
			ID: "d", Cluster: clusterName, Target: "site-b", Boot: &fsm.Boot{Twins: []fsm.Twin{{Disks: []fsm.TwinDisk{{ID: "copy", Volume: "v"}}}}, Within: time.Minute},
		})
		if info, err := n.host.Connect(t.Context(), clusterName, worker.Connection{VolumeID: "copy"}); !strings.Contains(string(info), "site-b/drill-d-v") {
			t.Errorf("got %s, %v", info, err)
		}
	})
}
