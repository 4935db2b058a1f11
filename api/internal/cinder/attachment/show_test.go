package attachment_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// markingSealer only marks a secret as sealed.
type markingSealer struct{}

func (markingSealer) Seal(_ context.Context, secret string) (string, error) { return "#" + secret, nil }

func (markingSealer) Unseal(_ context.Context, sealed string) (string, error) { return sealed[1:], nil }

// keptAttachment is an attachment of a replicated volume, whose member keeps its driver's answers in the state.
type keptAttachment struct {
	t      *testing.T
	node   *apitest.Node
	client *apitest.Client
	volume string
	path   string
	made   any // the connection info that its creation returned

	outage func(context.Context) error // nil while the member runs
}

func attachWithDriver(t *testing.T, requestTimeout time.Duration) *keptAttachment {
	t.Helper()
	k := &keptAttachment{t: t, node: apitest.NewNode(t), volume: "1218fb84-e06d-4229-80e3-cede4a9791f3"}
	k.client = apitest.NewClient(t, apitest.NewServer(t, k.node, func(cfg *api.Config) {
		cfg.Sealer = markingSealer{}
		cfg.Connect = k.connect
		cfg.RequestTimeout = requestTimeout
	}))
	k.node.Do(t, fsm.FinalizeFormat{Format: fsm.Format}, fsm.CreateVolume{Volume: fsm.Volume{
		ID: k.volume, ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true,
	}})
	k.node.Locate(t)
	k.reportDriver()

	made := k.client.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": k.volume, "connector": obj{"host": "h"}}})
	apitest.WantStatus(t, made, http.StatusOK)
	k.path = fmt.Sprint("/v3/attachments/", made.At(t, "attachment", "id"))
	k.made = made.At(t, "attachment", "connection_info")
	return k
}

func (k *keptAttachment) reportDriver() {
	cl, _ := k.node.Clone().Cluster(apitest.ClusterAA)
	k.node.Do(k.t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Connects: true})
}

func (k *keptAttachment) connect(ctx context.Context, cluster string, c api.Connection) (json.RawMessage, error) {
	if k.outage != nil {
		return nil, k.outage(ctx)
	}
	cl, _ := k.node.Clone().Cluster(cluster)
	info := fmt.Sprintf(`{"driver_volume_type": "rbd", "data": {"site": %q}}`, cl.ActiveBackendID)
	_, err := k.node.Propose(ctx, "", fsm.KeepExport{
		Host: "vol1@aa", Epoch: cl.Epoch, VolumeID: c.VolumeID, AttachmentID: c.AttachmentID, Connector: string(c.Connector), Info: "#" + info,
	})
	return json.RawMessage(info), err
}

func memberIsDown(context.Context) error { return api.NoMemberAnswers() }

// read returns the connection info of a read, which must succeed.
func (k *keptAttachment) read() map[string]any {
	k.t.Helper()
	shown := k.client.Do(http.MethodGet, k.path, nil)
	apitest.WantStatus(k.t, shown, http.StatusOK)
	return apitest.AsObj(shown.At(k.t, "attachment", "connection_info"))
}

func (k *keptAttachment) wantSite(when string, want any) {
	k.t.Helper()
	if info := k.read(); info["site"] != want || (want == nil && len(info) > 0) {
		k.t.Errorf("%s: connection info %v, want site %v", when, info, want)
	}
}

func (k *keptAttachment) requestFailover() {
	k.node.Do(k.t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
}

func TestAnAttachmentIsReadWithoutADriver(t *testing.T) {
	t.Parallel()
	k := attachWithDriver(t, 0)
	k.outage = func(context.Context) error {
		t.Error("the read has asked the driver")
		return nil
	}
	if info := k.read(); info["site"] != "default" || !reflect.DeepEqual(info, k.made) {
		t.Errorf("connection info %v, want %v", info, k.made)
	}
}

func TestG3_NoReadShowsAConnectionToAFormerPrimary(t *testing.T) {
	t.Parallel()
	k := attachWithDriver(t, 0)
	k.outage = memberIsDown
	k.requestFailover()
	k.wantSite("during the drain", "default")
	k.node.Claim(t)
	k.wantSite("during the promotion", nil)

	f, _ := k.node.Failover()
	k.node.Do(t, fsm.FailoverCompleted{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex})
	k.reportDriver()
	k.wantSite("after the switch", nil)

	k.outage = nil
	k.wantSite("with a member", "site-b")
	k.outage = memberIsDown
	k.wantSite("without one again", "site-b")
}

func TestG26_ABlockedVolumeGivesNoConnection(t *testing.T) {
	t.Parallel()
	k := attachWithDriver(t, 0)
	k.node.Report(t, apitest.ClusterAA, fsm.Abilities{Verify: true})
	differs := fsm.VerificationReport{VolumeID: k.volume, Site: "site-b", Problem: "differs at 7"}
	k.node.Do(t, fsm.ReportVerification{Host: "vol1@aa", Epoch: 1, Reports: []fsm.VerificationReport{differs}})
	k.requestFailover()
	k.node.Finish(t, "")
	k.reportDriver()
	if k.node.Clone().RefuseBlocked(k.volume) == nil {
		t.Fatal("the damaged volume is not blocked")
	}

	k.wantSite("while it is blocked", nil)
	connector := obj{"connector": obj{"host": "h"}}
	apitest.WantStatus(t, k.client.Do(http.MethodPut, k.path, obj{"attachment": connector}), http.StatusBadRequest)
	initialized := k.client.Do(http.MethodPost, "/v3/volumes/"+k.volume+"/action", obj{"os-initialize_connection": connector})
	apitest.WantStatus(t, initialized, http.StatusBadRequest)
	apitest.WantStatus(t, k.client.Do(http.MethodDelete, k.path, nil), http.StatusOK)
}

func TestAHangingDriverFailsNoRead(t *testing.T) {
	t.Parallel()
	k := attachWithDriver(t, 2*time.Second)
	k.requestFailover()
	k.node.Finish(t, "")
	k.reportDriver()
	k.outage = func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	k.wantSite("after the timeout", nil)
}

func TestNoRecordIsMissingBecauseItsMembersAre(t *testing.T) {
	t.Parallel()
	for _, areRemoved := range []bool{false, true} {
		k := attachWithDriver(t, 0)
		k.outage = memberIsDown
		for svc := range k.node.Clone().Members(apitest.ClusterAA) {
			k.node.SetUp(svc.Host, false)
			if !areRemoved || svc.Host == "vol3@aa" { // the last member of a cluster with volumes stays
				continue
			}
			if err := k.node.RemoveService(t.Context(), "", svc.Host); err != nil {
				t.Fatal(err)
			}
		}
		k.wantSite("without members", "default")

		connector := obj{"connector": obj{"host": "h"}}
		action := "/v3/volumes/" + k.volume + "/action"
		for _, request := range []struct {
			method, path string
			body         any
		}{
			{http.MethodPut, k.path, obj{"attachment": connector}},
			{http.MethodPost, action, obj{"os-initialize_connection": connector}},
			{http.MethodPost, action, obj{"os-terminate_connection": connector}},
			{http.MethodDelete, k.path, nil},
			{http.MethodPost, action, obj{"os-force_detach": obj{}}},
			{http.MethodPost, action, obj{"os-reset_status": obj{"status": "available", "attach_status": "detached"}}},
			{http.MethodPost, "/v3/volumes", obj{"volume": obj{"source_volid": k.volume}}},
			{http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": k.volume}}},
			{http.MethodPost, "/v3/backups", obj{"backup": obj{"volume_id": k.volume}}},
			{http.MethodPost, action, obj{"os-extend": obj{"new_size": 2}}},
			{http.MethodDelete, "/v3/volumes/" + k.volume + "?cascade=true", nil},
		} {
			got := k.client.Do(request.method, request.path, request.body)
			keepsAttachment := request.path == k.path && !areRemoved
			if got.Status == http.StatusNotFound || (keepsAttachment && got.Status != http.StatusServiceUnavailable) {
				t.Errorf("members removed: %t, %v: %d %s", areRemoved, request, got.Status, got.Body)
			}
		}
	}
}

func TestAnAttachmentIsNotMissingDuringAnImport(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.AwaitImport(t)
	got := apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodGet, "/v3/attachments/1218fb84-e06d-4229-80e3-cede4a9791f3", nil)
	if got.Status != http.StatusServiceUnavailable || strings.Contains(got.Message(t), "could not be found") {
		t.Errorf("got %d %s", got.Status, got.Body)
	}
}
