package worker_test

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// heir is a driver for storage that Cinder has used.
type heir struct {
	*driver

	flaws []driverhost.Flaw
	found driverhost.FindResult
}

func newHeir() *heir {
	d := &heir{driver: newDriver()}
	d.can.Inherit, d.can.NameID, d.can.Tend, d.info = true, true, true, `{"driver_volume_type":"new","data":{}}`
	return d
}

func (d *heir) Inherit(ctx context.Context, req driverhost.InheritRequest) ([]driverhost.Flaw, error) {
	return d.flaws, d.call(ctx, "inherit", fmt.Sprint(len(req.Volumes), " from ", req.Volumes[0].StorageID()))
}

func (d *heir) Find(context.Context, driverhost.FindRequest) (driverhost.FindResult, error) {
	return d.found, nil
}

func (d *heir) Tend(ctx context.Context, _ driverhost.TendRequest) error {
	return d.call(ctx, "tend", "")
}

func (d *heir) FailoverCompleted(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	return d.call(ctx, "completed", fmt.Sprintf("%s@%d inherited=%v", req.ActiveBackendID, req.Token.Epoch, req.Inherited))
}

const cindersInfo = `{"driver_volume_type":"old","data":{}}`

// importing starts a member, and imports volumes at a site. The first is migrated and attached.
func importing(t *testing.T, d *heir, site string, volumes int) *node {
	t.Helper()
	w := newWorld(t)
	w.must(fsm.FinalizeFormat{Format: fsm.Format})
	n := start(w, d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.AwaitImport, cfg.Sealer, cfg.StatsEvery, svc.Open = true, &hexSealer{}, time.Minute, opener(d.driver, d)
	})
	n.lease.grant()
	records := []fsm.Record{{Backend: &fsm.Backend{Cluster: clusterName, Site: site}}, {Attachment: &fsm.Attachment{
		ID: "a", VolumeID: "v000", Status: fsm.AttachAttached, Connected: true, Connector: connector,
		Export: fsm.Export{Info: hex.EncodeToString([]byte(cindersInfo))},
	}}}
	for i := range volumes {
		v := &fsm.Volume{ID: fmt.Sprintf("v%03d", i), Size: 1, Host: hostName, Cluster: clusterName, Status: fsm.StatusAvailable, Replicated: true}
		if i == 0 {
			v.NameID, v.Status = "migrated", fsm.StatusInUse
		}
		records = append(records, fsm.Record{Volume: v})
	}
	fsm.Arrange(records)
	n.must(fsm.ImportRecords{Put: records})
	synctest.Wait()
	return n
}

func (n *node) finishImport() fsm.ImportCheck {
	n.tb.Helper()
	n.must(fsm.FinishImport{Tally: n.Applied().Move().Tally})
	return n.importCheck()
}

func (n *node) importCheck() fsm.ImportCheck {
	synctest.Wait()
	return slices.Collect(n.Applied().ImportChecks())[0]
}

// hearsOnly checks all calls to the driver, after a time in which periodic ones would have come.
func (n *node) hearsOnly(want ...string) {
	n.tb.Helper()
	time.Sleep(3 * time.Minute)
	if got := n.heard(); !slices.Equal(got, want) {
		n.tb.Fatalf("the driver heard %q, want %q", got, want)
	}
}

func TestMoveLeavesTheStorageToCinder(t *testing.T) {
	t.Parallel()
	bubble(t, "until the finish, and after findings", func(t *testing.T) {
		d := newHeir()
		d.flaws = []driverhost.Flaw{{ID: "v000", Kind: driverhost.FlawSize, Problem: strings.Repeat("\xff long", 999)}}
		n := importing(t, d, "default", 1)
		n.hearsOnly()
		if err := n.host.Ready(); err != nil || !n.lease.wanted() {
			t.Errorf("a waiting member must be up and ready: %v", err)
		}
		if check := n.finishImport(); check.Findings != 1 {
			t.Errorf("got %+v, want a finding", check)
		}
		n.hearsOnly("open default@2", "completed default@2 inherited=true", "inherit 1 from migrated", "close")
		synctest.Wait()
		d.flaws = nil
		n.must(fsm.OpenImport{Round: n.finishImport().Round})
		if !n.serves() {
			t.Error("the member does not serve")
		}
	})
	bubble(t, "after an export, which can be repeated", func(t *testing.T) {
		n := importing(t, newHeir(), "default", 2)
		n.must(fsm.OpenImport{Round: n.finishImport().Round}, fsm.BeginExport{})
		before := n.heard()
		n.hearsOnly(before...)
		n.must(fsm.EndExport{})
		n.hearsOnly(append(before, "close")...)
		c := worker.Connection{VolumeID: "v001"}
		if _, err := n.host.Connect(t.Context(), clusterName, c); !errors.Is(err, fsm.ErrMoving) || len(n.host.Stats()) > 0 {
			t.Errorf("got %v and %v, want a refusal and no old measurement", err, n.host.Stats())
		}
		n.on("completed", func(context.Context) error { time.Sleep(time.Second); return nil })
		n.must(fsm.BeginExport{})
		if _, err := n.host.Connect(t.Context(), clusterName, c); err != nil {
			t.Error(err)
		}
	})
}

func TestImportCheck(t *testing.T) {
	t.Parallel()
	bubble(t, "goes in batches, at Cinder's site, above former tokens", func(t *testing.T) {
		d := newHeir()
		d.sites = []driverhost.SiteReport{{BackendID: "site-b", Identity: "b", Token: driverhost.Token{Epoch: 7, Claim: 99}}}
		n := importing(t, d, "site-b", 201)
		if check := n.finishImport(); !check.Done || check.Checked != 201 || check.OldSite != fsm.OldSiteUnreachable {
			t.Errorf("got %+v", check)
		}
		n.hearsOnly("open site-b@8", "completed site-b@8 inherited=true", "inherit 200 from migrated", "inherit 1 from v200")
	})
	for name, interrupt := range map[string]func(*node){
		"repeats a call that ran out of time": func(*node) { time.Sleep(6 * time.Minute) },
		"repeats a call that lost its lease":  func(n *node) { n.lease.lapse(); n.lease.grant(); time.Sleep(time.Second) },
	} {
		bubble(t, name, func(t *testing.T) {
			n := importing(t, newHeir(), "default", 1)
			n.on("inherit", untilCancelled)
			n.finishImport()
			n.on("inherit", nil)
			interrupt(n)
			if check := n.importCheck(); !check.Done || n.count("inherit") != 2 {
				t.Errorf("got %+v after %q", check, n.heard())
			}
		})
	}
	bubble(t, "gives a driver a minute to load", func(t *testing.T) {
		n := importing(t, newHeir(), "default", 1)
		n.on("open", untilCancelled)
		n.finishImport()
		for _, want := range []string{"", "the storage does not answer"} {
			time.Sleep(40 * time.Second)
			if got := n.self().Error; got != want {
				t.Errorf("got the error %q, want %q", got, want)
			}
		}
	})
}

func TestImportCheckClaimsOnlyWhatItsDriverCanTell(t *testing.T) {
	t.Parallel()
	bubble(t, "does not drop a flaw with the wrong id", func(t *testing.T) {
		d := newHeir()
		d.flaws = []driverhost.Flaw{{ID: "migrated", Kind: driverhost.FlawMissing}}
		if check := importing(t, d, "default", 1).finishImport(); check.Done || check.Error == "" {
			t.Errorf("got %+v", check)
		}
	})
	bubble(t, "uses Find, and says what that cannot tell", func(t *testing.T) {
		d := newHeir()
		d.can.Inherit, d.can.Find = false, true
		d.found.Volumes = []driverhost.FoundVolume{
			{ID: "v000", Site: "default", SizeGiB: 1},
			{ID: "v001", Site: "default", SizeGiB: 2},
			{ID: "v002", Site: "default", Replicated: new(false)},
			{ID: "v003", Site: "site-b"},
			{ID: "v004"},
		}
		check := importing(t, d, "default", 6).finishImport()
		if check.Findings != 4 || check.Unchecked != "whether replicas can be promoted; whether volumes exist" {
			t.Errorf("got %+v", check)
		}
	})
	bubble(t, "refuses a driver that ignores name_id", func(t *testing.T) {
		d := newHeir()
		d.can.NameID = false
		n := importing(t, d, "default", 1)
		if check := n.finishImport(); check.Done || !strings.Contains(n.self().Error, "name_id") {
			t.Errorf("got %+v, and the error %q", check, n.self().Error)
		}
	})
	bubble(t, "takes a driver without active/active only for a single member", func(t *testing.T) {
		d := newHeir()
		d.can.ActiveActive = false
		n := importing(t, d, "default", 1)
		if !n.finishImport().Done {
			t.Error(n.self().Error)
		}
		n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
		if n.finishImport().Done {
			t.Error("the driver works beside another member")
		}
		n.takeOver(otherHost, hostName)
		if !n.importCheck().Done {
			t.Errorf("after a takeover: got %+v", n.self())
		}
	})
}

func TestImportedAttachmentKeepsItsConnectionUntilASwitch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newHeir()
		n := importing(t, d, "default", 1)
		answers := func(want string) {
			t.Helper()
			synctest.Wait()
			c := worker.Connection{VolumeID: "v000", AttachmentID: "a", Connector: json.RawMessage(connector)}
			if got, err := n.host.Connect(t.Context(), clusterName, c); string(got) != want {
				t.Errorf("got %s and %v, want %s", got, err, want)
			}
		}
		answers(cindersInfo)
		n.must(fsm.OpenImport{Round: n.finishImport().Round})
		answers(cindersInfo)
		n.promote(fsm.Forced)
		answers(d.info)
	})
}
