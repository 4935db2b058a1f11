package ui_test

import (
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestADrillIsReadAndEndedOnThePage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, b := cloud(t)
		wantNoText(t, b.open(clusterPage, nil), "Drills")
		n.Drillable(t)
		n.Do(t, fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: 5 * time.Minute}},
			fsm.RequestDrill{ID: "d1", Cluster: apitest.ClusterAA, Target: "site-b", Options: fsm.DrillOptions{Keep: time.Hour}})
		n.TestDrill(t, fsm.DrilledVolume{ID: "web", Name: "<b>web|", Copied: true, Location: "pool/copy", Writable: true, Problem: "its copy differs"})
		wantText(t, b.open(clusterPage, nil), "Promised: lose at most 5m", `href="/ui/drills/d1">Drill failed`)
		wantText(t, b.open("/ui/drills/d1", nil), "has failed", "<b>web|", "writable, not equal", "pool/copy", "does not prove", "Remove the copies")
		wantText(t, b.open("/ui/drills/d1/report.md", nil), `| web | \<b\>web\| |`)
		if page := b.open("/ui/runs/d1/cancel", url.Values{}).Header.Get("Location"); page != "/ui/drills/d1" {
			t.Errorf("the page is %q", page)
		}
		wantNoText(t, b.open("/ui/drills/d1", nil), "Remove the copies")
	})
}
