package worker_test

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// hexSealer hides secrets from a glance. The real one is internal to the agent.
type hexSealer struct{ lost atomic.Bool }

func (*hexSealer) Seal(_ context.Context, secret string) (string, error) {
	return hex.EncodeToString([]byte(secret)), nil
}

func (s *hexSealer) Unseal(_ context.Context, sealed string) (string, error) {
	if s.lost.Load() {
		return "", errors.New("no key")
	}
	secret, err := hex.DecodeString(sealed)
	return string(secret), err
}

// vendor is a driver like those of Cinder. It notes the details of its calls.
type vendor struct {
	*driver

	sealer hexSealer
}

func seen(v driverhost.Volume) string {
	var hosts []string
	for _, a := range v.Details.Attachments {
		hosts = append(hosts, a.Host)
	}
	return fmt.Sprintf("%s of %s, auth %q, on %v", v.Type.Name, v.Details.ProjectID, v.Details.ProviderAuth, hosts)
}

func (d *vendor) CreateVolume(ctx context.Context, _ driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	return driverhost.VolumeUpdate{}, d.call(ctx, "create", fmt.Sprint("first=", driverhost.FirstTry(ctx)))
}

func (d *vendor) Export(ctx context.Context, req driverhost.ConnectionRequest) (driverhost.Export, error) {
	err := d.call(ctx, "export", seen(req.Volume)+", initiator "+req.InitiatorData)
	info := fmt.Sprintf(`{"driver_volume_type": "iscsi", "data": {"n": %d}}`, d.count("export"))
	return driverhost.Export{ProviderAuth: new("secret"), Info: json.RawMessage(info), InitiatorData: "chap"}, err
}

func (d *vendor) TerminateConnection(ctx context.Context, req driverhost.ConnectionRequest) error {
	return d.call(ctx, "terminate", seen(req.Volume))
}

func (d *vendor) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	if req.Volumes[0].Details == nil {
		return driverhost.FailoverResult{}, driverhost.ErrUnableToFailOver
	}
	return driverhost.FailoverResult{}, d.call(ctx, "failover", seen(req.Volumes[0]))
}

func (d *vendor) Tend(ctx context.Context, req driverhost.TendRequest) error {
	return d.call(ctx, "tend", fmt.Sprint(len(req.InUse)))
}

const connector = `{"host":"compute","initiator":"iqn"}`

// hosting starts a member with a vendor's driver and a volume v, which has attachments a and b.
func hosting(t *testing.T) (*node, *vendor) {
	t.Helper()
	return hostingWith(t, true)
}

// hostingWith is hosting for a driver with or without the capability Export.
func hostingWith(t *testing.T, exports bool) (*node, *vendor) {
	t.Helper()
	d, w := &vendor{driver: newDriver()}, newWorld(t)
	d.can.Whole = true
	d.can.Export = exports
	d.can.Tend = true
	d.can.Prepare = true
	w.must(fsm.FinalizeFormat{Format: fsm.Format})
	n := start(w, d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.Sealer, svc.Open = &d.sealer, opener(d.driver, d)
	})
	n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "gold"}})
	n.lease.grant()
	synctest.Wait()
	n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName, ProjectID: "p", VolumeType: "gold", Replicated: true, Multiattach: true}})
	time.Sleep(time.Minute)
	for _, id := range []string{"a", "b"} {
		n.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: "v"}},
			fsm.UpdateAttachment{ID: id, HostName: "compute", Connector: connector}, fsm.UpdateAttachment{ID: id, Complete: true})
	}
	return n, d
}

func (n *node) connect(attachment string) (string, error) {
	info, err := n.host.Connect(n.tb.Context(), clusterName, worker.Connection{VolumeID: "v", AttachmentID: attachment, Connector: []byte(connector)})
	return string(info), err
}

func (n *node) hears(call string) {
	n.tb.Helper()
	if !slices.Contains(n.heard(), call) {
		n.tb.Errorf("no call %q in %q", call, n.heard())
	}
}

func TestExport(t *testing.T) {
	bubble(t, "is kept until a switch", func(t *testing.T) {
		n, _ := hosting(t)
		first, err := n.connect("a")
		if again, _ := n.connect("a"); err != nil || again != first {
			t.Errorf("got %s (%v), then %s", first, err, again)
		}
		n.switchTo("f")
		synctest.Wait()
		if after, err := n.connect("a"); err != nil || after == first {
			t.Errorf("after the switch: %s, %v", after, err)
		}
	})
	bubble(t, "gives the driver its secrets back, and the log none", func(t *testing.T) {
		n, _ := hosting(t)
		n.on("export", untilCancelled)
		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := n.host.Connect(impatient, clusterName, worker.Connection{VolumeID: "v", AttachmentID: "a", Connector: []byte(connector)}); err == nil {
			t.Error("a failed call has connected")
		}
		n.on("export", nil)
		if _, err := n.connect("b"); err != nil {
			t.Fatal(err)
		}
		n.hears(`export gold of p, auth "secret", on [compute compute], initiator chap`)
		var stored strings.Builder
		if _, err := n.Applied().WriteTo(&stored); err != nil || strings.Contains(stored.String(), "secret") || strings.Contains(stored.String(), "iscsi") {
			t.Errorf("the state has a secret, or %v", err)
		}
	})
	bubble(t, "needs the key, which a failover does not", func(t *testing.T) {
		n, d := hosting(t)
		if _, err := n.connect("a"); err != nil {
			t.Fatal(err)
		}
		d.sealer.lost.Store(true)
		if _, err := n.connect("b"); err == nil || n.count("export") != 1 {
			t.Errorf("without the key: %v, %q", err, n.heard())
		}
		n.promote(fsm.Forced)
		n.hears(`failover gold of p, auth "", on [compute compute]`)
	})
}

func TestEndedAttachmentStaysInTheListOfItsDetach(t *testing.T) {
	bubble(t, "when the call is repeated", func(t *testing.T) {
		n, _ := hosting(t)
		n.must(fsm.DeleteAttachments{VolumeID: "v", ID: "a"})
		if _, err := n.host.Connect(t.Context(), clusterName, worker.Connection{VolumeID: "v", AttachmentID: "a", Connector: []byte(connector), Ends: true}); err != nil {
			t.Fatal(err)
		}
		n.hears(`terminate gold of p, auth "", on [compute compute]`)
	})
}

func TestOnlyTheFirstTryIsCalledSo(t *testing.T) {
	for name, lost := range map[string]error{"the report is lost": errors.New("no leader"), "the report is stale": fsm.ErrStale} {
		bubble(t, name, func(t *testing.T) {
			n, _ := hosting(t)
			var once atomic.Bool
			n.loseCommands(func(cmd fsm.Command) error {
				if _, ends := cmd.(fsm.EndOperation); ends && !once.Swap(true) {
					return lost
				}
				return nil
			})
			n.create("w")
			time.Sleep(time.Minute)
			if first, again := n.count("create first=true"), n.count("create first=false"); first != 2 || again != 1 {
				t.Errorf("for two volumes, of which one is created twice: %q", n.heard())
			}
		})
	}
}

func TestG3_NoPeriodicWorkDuringAFailover(t *testing.T) {
	bubble(t, "that another member executes", func(t *testing.T) {
		n, _ := hosting(t)
		time.Sleep(time.Hour)
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		time.Sleep(5 * time.Hour)
		if n.count("tend") != 1 {
			t.Errorf("got %q", n.heard())
		}
	})
}

func TestEveryDriversConnectionIsKeptForReads(t *testing.T) {
	bubble(t, "and a renewal replaces it", func(t *testing.T) {
		n, d := hostingWith(t, false)
		renewal := worker.Connection{VolumeID: "v", AttachmentID: "a", Connector: []byte(connector), Renews: true}
		for _, monitor := range []string{"old", "new"} {
			d.info = fmt.Sprintf(`{"driver_volume_type": "rbd", "data": {"hosts": [%q]}}`, monitor)
			if got, err := n.host.Connect(t.Context(), clusterName, renewal); err != nil || string(got) != d.info {
				t.Fatalf("got %s and %v, want %s", got, err, d.info)
			}
			a, _ := n.Applied().Attachment("a")
			if sealed, _ := n.Applied().ExportedToReaders(&a); sealed != hex.EncodeToString([]byte(d.info)) {
				t.Errorf("the state keeps %q, want the sealed form of %s", sealed, d.info)
			}
		}
	})
	bubble(t, "and a renewal changes no password", func(t *testing.T) {
		n, _ := hosting(t)
		renewal := worker.Connection{VolumeID: "v", AttachmentID: "a", Connector: []byte(connector), Renews: true}
		for range 2 {
			if _, err := n.host.Connect(t.Context(), clusterName, renewal); err != nil || n.count("export") != 1 {
				t.Errorf("got %v after %q", err, n.heard())
			}
		}
		renewal.Ends = true
		if _, err := n.host.Connect(t.Context(), clusterName, renewal); err != nil || n.count("terminate") != 0 {
			t.Errorf("the repeated end: got %v after %q", err, n.heard())
		}
	})
}
