package worker_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// lists names the volumes of a request, and those that it must keep with their sites.
func lists(volumes, others []driverhost.Volume) string {
	var ids, kept []string
	for _, v := range volumes {
		ids = append(ids, v.ID)
	}
	for _, v := range others {
		kept = append(kept, v.ID+" at "+v.Site)
	}
	return fmt.Sprint(ids, kept)
}

// missed starts a member at site-b, whose volume "missed" has stayed at the primary.
func missed(tb testing.TB) *node {
	tb.Helper()
	n := member(tb)
	n.must(fsm.FinalizeFormat{Format: fsm.Format})
	for _, id := range []string{"follows", "missed"} {
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: hostName, Replicated: true}})
	}
	synctest.Wait()
	n.results.Volumes = []driverhost.VolumeResult{{VolumeID: "missed", Failed: true}}
	n.promote(fsm.Forced)
	n.results.Volumes = nil
	n.must(fsm.SettleResults{Cluster: clusterName, Epoch: 2, Term: 1})
	return n
}

func (n *node) promoteNext(target string, mode fsm.Mode) {
	n.tb.Helper()
	n.must(fsm.RequestFailover{ID: "next", Cluster: clusterName, Target: target, Mode: mode, Attached: true})
	synctest.Wait()
	n.assign("next", hostName)
	synctest.Wait()
}

func TestG17_DriverIsToldToKeepAMissedVolume(t *testing.T) {
	const kept = "[follows] [missed at default]"
	for name, tc := range map[string]struct {
		do   func(*node)
		want []string
	}{
		"failover elsewhere": {func(n *node) { n.promoteNext("site-c", fsm.Forced) }, []string{kept}},
		"failback":           {func(n *node) { n.promoteNext("default", fsm.Forced) }, []string{"[follows missed] []"}},
		"resync":             {func(n *node) { n.must(fsm.ReprotectSite{Cluster: clusterName}) }, []string{kept}},
		"failback that is undone": {func(n *node) {
			n.must(fsm.ReprotectSite{Cluster: clusterName})
			synctest.Wait()
			n.on("failover", answers(driverhost.ErrUnableToFailOver))
			n.promoteNext("default", fsm.Planned)
		}, []string{kept, "[follows missed] []", kept}},
	} {
		bubble(t, name, func(t *testing.T) {
			n := missed(t)
			tc.do(n)
			synctest.Wait()
			if got := n.lists[1:]; !slices.Equal(got, tc.want) {
				t.Errorf("the driver got %q, want %q", got, tc.want)
			}
		})
	}
}

func (d *driver) Discard(ctx context.Context, req driverhost.DiscardRequest) error {
	return d.call(ctx, "discard", req.Mark+" at "+req.BackendID)
}

func TestG17_DataSetAsideStayUntilAnOperatorGivesThemUp(t *testing.T) {
	bubble(t, "with a driver that discards", func(t *testing.T) {
		d := newDriver()
		d.can.Discard = true
		d.sites = []driverhost.SiteReport{
			{BackendID: "default", Identity: "A", InUse: true}, {BackendID: "site-b", Identity: "B", Aside: driverhost.Aside{Copies: 1, Mark: "m"}},
		}
		n := memberWith(t, d)
		n.must(fsm.FinalizeFormat{Format: fsm.Format})
		time.Sleep(3 * time.Hour)
		if n.count("discard") > 0 {
			t.Errorf("before the request: %q", n.heard())
		}
		n.must(fsm.DiscardAside{Cluster: clusterName, BackendID: "site-b", Mark: "m"})
		time.Sleep(2 * time.Hour)
		if n.count("discard m at site-b") == 0 {
			t.Errorf("after the request: %q", n.heard())
		}
	})
}
