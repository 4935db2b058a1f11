package ui_test

import (
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestADrillIsReadAndEndedOnThePage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, b := cloud(t)
		wantNoText(t, b.open(clusterPage, nil), "Drills</h2>")
		n.Drillable(t)
		n.Do(t, fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: 5 * time.Minute}},
			fsm.RequestDrill{ID: "d1", Cluster: apitest.ClusterAA, Target: "site-b", Options: fsm.DrillOptions{Keep: time.Hour}})
		n.TestDrill(t, fsm.DrilledVolume{ID: "web", Name: "<b>web|", Copied: true, Location: "pool/copy", Writable: true, Problem: "its copy differs"})
		wantText(t, b.open(clusterPage, nil), "Objectives: lose at most 5m", `href="/ui/drills/d1">Drill failed`)
		wantText(t, b.open("/ui/drills/d1", nil), "has failed", "<b>web|", "writable, not equal", "pool/copy", "does not prove", "Remove the copies")
		wantText(t, b.open("/ui/drills/d1/report.md", nil), `| web | \<b\>web\| |`)
		if page := b.open("/ui/runs/d1/cancel", url.Values{}).Header.Get("Location"); page != "/ui/drills/d1" {
			t.Errorf("the page is %q", page)
		}
		wantNoText(t, b.open("/ui/drills/d1", nil), "Remove the copies")
	})
}

func TestAReportClaimsOnlyWhatItsTwinsHaveShown(t *testing.T) {
	t.Parallel()
	for expect, want := range map[string]string{"": "no pattern and no hook has checked", "login": "1 console matched"} {
		synctest.Test(t, func(t *testing.T) {
			n, b := cloud(t)
			n.Drillable(t)
			n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Nova: true}}, fsm.RequestDrill{ID: "d", Cluster: apitest.ClusterAA, Target: "site-b", Boot: &fsm.Boot{
				Expect: expect, Within: time.Minute, Twins: []fsm.Twin{{Server: "db", Disks: []fsm.TwinDisk{{ID: "copy", Volume: "drilled"}}}},
			}})
			task := n.ClaimStep(t)
			n.Do(t, fsm.ReportDrill{Task: task, Volumes: []fsm.DrilledVolume{{ID: "drilled", Copied: true}}}, fsm.EndStep{Task: task})
			task, unknown := n.ClaimStep(t), fsm.Stragglers{Count: 1, Named: []fsm.Straggler{{ID: "gpu", Why: "it uses a device"}}}
			n.Do(t, fsm.ReportDrill{Task: task, UnknownServers: unknown, Warnings: []string{"no fence: mend it"}}, fsm.EndStep{Task: task})
			task = n.ClaimStep(t)
			n.Do(t, fsm.ReserveTwin{Disk: "copy", Instance: "second"})
			time.Sleep(7 * time.Second)
			n.Do(t, fsm.ReportDrill{Task: task, Twin: fsm.TwinNews{Server: "db", Host: "compute3", Started: true, Ready: expect != ""}}, fsm.EndStep{Task: task})
			for _, page := range []string{"/ui/drills/d", "/ui/drills/d/report.md"} {
				wantText(t, b.open(page, nil), want, "started 1 of 1 test instance without a network", "compute3", " 7s", "it uses a device", "mend it", "cannot tell")
			}
		})
	}
}

func TestADrillShowsAReaderNoVolumeOfAnotherProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const foreign = "f0f0f0f0-0000-4000-8000-000000000001"
		n, b := cloud(t)
		n.Drillable(t)
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: foreign, ProjectID: "other", Size: 1, Host: "vol1@aa", Replicated: true}})
		n.Locate(t)
		n.Do(t, fsm.RequestDrill{ID: "d", Cluster: apitest.ClusterAA, Target: "site-b"})
		n.TestDrill(t, fsm.DrilledVolume{ID: foreign, Name: "payroll", Problem: "its copy differs"}, fsm.DrilledVolume{ID: "web", Name: "shop"})
		wantText(t, b.open("/ui/drills/d", nil), foreign, "payroll")

		b.open("/ui/login", url.Values{"token": {auth.RoleReader}})
		wantText(t, b.open("/ui/drills/d", nil), "shop", "1 replica did not pass")
		for _, path := range []string{"/ui/drills/d", "/ui/drills/d/report.md", clusterPage, clusterPage + "/drills"} {
			wantNoText(t, b.open(path, nil), foreign)
			wantNoText(t, b.open(path, nil), "payroll")
			wantNoText(t, b.open(path, nil), "its copy differs")
		}
	})
}
