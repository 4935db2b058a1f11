package v1_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const fallbacksPath = "/v1/clusters/" + apitest.ClusterAA + "/fallbacks"

// nodeWithBackups has the backups "old" and "new" of one volume, in stores of the same names.
func nodeWithBackups(t *testing.T, siteOfNew string) *apitest.Node {
	t.Helper()
	n := nodeWithLedger(t)
	var stores []fsm.BackupStore
	for _, store := range []fsm.BackupStore{{Name: "old", Site: "third"}, {Name: "new", Site: siteOfNew}} {
		stores = append([]fsm.BackupStore{store}, stores...)
		n.Report(t, apitest.ClusterAA, fsm.Abilities{Blocks: true, Stores: stores})
		n.Do(t, fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: store.Name, VolumeID: ledger, ProjectID: "owner"}})
		n.Locate(t)
	}
	n.Report(t, "solo@bb", fsm.Abilities{Blocks: true, Stores: stores})
	return n
}

func TestARescueChoosesItsBackupByAFreshCheck(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		site, fault, want string
		finding           fsm.ReportBackup
		outage            error
		hangs             bool
	}{
		"a chunk is missing":          {site: "third", fault: "missing", want: "old"},
		"the chunk is back":           {site: "third", finding: fsm.ReportBackup{ID: "new", Error: "missing", Quick: true}, want: "new"},
		"a chunk is corrupt":          {site: "third", finding: fsm.ReportBackup{ID: "new", Error: "corrupt"}, want: "old"},
		"the store is down":           {site: "third", outage: errors.New("no route"), want: "old"},
		"the check is slow":           {site: "third", hangs: true, want: "new"},
		"the lost site's store hangs": {site: "default", hangs: true, want: "old"},
		"the lost site's store works": {site: "default", want: "new"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := nodeWithBackups(t, test.site)
			test.finding.Host = "vol1@aa"
			n.Do(t, test.finding)
			check := func(ctx context.Context, _, id string) (string, error) {
				if id == "old" {
					return "", nil
				}
				if test.hangs {
					<-ctx.Done()
				}
				return test.fault, errors.Join(test.outage, ctx.Err())
			}
			c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.CheckBackup = check }))
			got := fmt.Sprint(c.Do(http.MethodGet, fallbacksPath+"?scope=all&volume_id="+ledger, nil).At(t))
			if !strings.Contains(got, "backup_id:"+test.want) || strings.Contains(got, "skipped") != (test.want == "old") {
				t.Errorf("%s: got %s, want the backup %s", name, got, test.want)
			}
		})
	}
}

func TestARescueNamesTheCorruptParentOfARepairedBackup(t *testing.T) {
	t.Parallel()
	n := nodeWithBackups(t, "third")
	n.Do(t, fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: "child", VolumeID: ledger, ProjectID: "owner"}, Incremental: true})
	n.Locate(t)
	n.Do(t, fsm.ReportBackup{Host: "vol1@aa", ID: "new", Error: "wrong checksum"},
		fsm.ReportBackup{Host: "vol1@aa", ID: "child", Error: "missing", Quick: true})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	got := fmt.Sprint(c.Do(http.MethodGet, fallbacksPath+"?scope=all&volume_id="+ledger, nil).At(t))
	for _, want := range []string{"backup new was corrupt", "wrong checksum", "--volume " + ledger + " --backup child"} {
		if !strings.Contains(got, want) || strings.Contains(got, "missing") {
			t.Errorf("got %s, want %q and no missing chunk", got, want)
		}
	}
}

func TestARescueIntoAnotherClusterIsForTheOwner(t *testing.T) {
	t.Parallel()
	n := nodeWithBackups(t, "third")
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	apitest.WantStatus(t, c.Do(http.MethodPost, fallbacksPath, obj{"volume_id": ledger}), http.StatusNotFound)
	id := c.Do(http.MethodPost, fallbacksPath, obj{"volume_id": ledger, "scope": "all", "into": "solo@bb", "block_original": true}).At(t, "volume_id")
	if v, _ := n.Known().Volume(fmt.Sprint(id)); v.Host != "solo@bb" || v.ProjectID != "owner" {
		t.Errorf("got %+v", v)
	}
}

func TestARescueBlocksAVolumeOfAWorkingClusterOnlyWithConsent(t *testing.T) {
	t.Parallel()
	for works, want := range map[bool]int{true: http.StatusConflict, false: http.StatusAccepted} {
		n := nodeWithBackups(t, "third")
		for svc := range n.Known().Members(apitest.ClusterAA) {
			n.SetUp(svc.Host, works)
		}
		c := apitest.NewClient(t, apitest.NewServer(t, n))

		plan := c.Do(http.MethodGet, fallbacksPath+"?scope=all&into=solo@bb", nil)
		if strings.Contains(string(plan.Body), "needs_consent") != works {
			t.Errorf("the cluster works: %v, and the plan is %s", works, plan.Body)
		}
		answer := c.Do(http.MethodPost, fallbacksPath, obj{"volume_id": ledger, "scope": "all", "into": "solo@bb"})
		apitest.WantStatus(t, answer, want)
		if works && (answer.At(t, "field") != "block_original" || !strings.Contains(answer.Message(t), ledger)) {
			t.Errorf("the refusal does not name the field and the volume: %s", answer.Body)
		}
	}
}

func TestARescuedVolumeIsReplicatedUnlessTheRequestNamesAType(t *testing.T) {
	t.Parallel()
	for volumeType, want := range map[string]bool{"": true, fsm.DefaultTypeName: false} {
		n := nodeWithBackups(t, "third")
		able, _ := n.Known().Abilities(apitest.ClusterAA)
		able.Ancestry = true
		n.Report(t, apitest.ClusterAA, able)
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		request := obj{"volume_id": ledger, "scope": "all"}
		if volumeType != "" {
			request["volume_type"] = volumeType
		}
		id := c.Do(http.MethodPost, fallbacksPath, request).At(t, "volume_id")
		if v, _ := n.Known().Volume(fmt.Sprint(id)); v.ID == "" || v.Replicated != want {
			t.Errorf("type %q: got %+v", volumeType, v)
		}
	}
}

func TestAFaultyBackupIsShownEverywhere(t *testing.T) {
	t.Parallel()
	n := nodeWithBackups(t, "third")
	n.Do(t, fsm.ReportBackup{Host: "vol1@aa", ID: "new", Error: "corrupt"})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for path, want := range map[string]string{
		"/v1/protection": "The newest backup of 1 volume has failed",
		"/ui/volumes":    "last backup failed",
		"/metrics":       "lockstep_backup_failing_volumes 1",
	} {
		if got := c.Do(http.MethodGet, path, nil); !strings.Contains(string(got.Body), want) {
			t.Errorf("%s lacks %q: %s", path, want, got.Body)
		}
	}
}
