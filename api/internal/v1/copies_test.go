package v1_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const ledger = "4eced89d-35d6-4e54-8510-6556139e31bb"

func nodeWithLedger(t *testing.T) *apitest.Node {
	t.Helper()
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format},
		fsm.CreateVolume{Volume: fsm.Volume{ID: ledger, Name: "db", ProjectID: "owner", Size: 1, Host: "vol1@aa", Replicated: true}})
	n.Locate(t)
	return n
}

func TestSwitchedVolumeIsShownEverywhereAndNotConnected(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", At: time.Now(), Strays: []preflight.Stray{{VolumeID: ledger, Site: "default", OpenAt: "site-b"}}}}
		}
	}))
	const cluster = "/v1/clusters/" + apitest.ClusterAA
	for path, want := range map[string]string{
		cluster: "is writable at site-b, not at the primary site", "/v1/volumes/" + ledger: "someone has switched it",
		"/ui": "lockstep cluster settle", "/metrics": `lockstep_cluster_stray_volumes{cluster="mycluster@aa"} 1`,
	} {
		if got := c.Do(http.MethodGet, path, nil); !strings.Contains(string(got.Body), want) {
			t.Errorf("%s lacks %q: %s", path, want, got.Body)
		}
	}
	for path, body := range map[string]obj{
		"/v3/attachments":                   {"attachment": obj{"volume_uuid": ledger, "instance_uuid": ledger, "connector": obj{"host": "h"}}},
		"/v3/volumes/" + ledger + "/action": {"os-initialize_connection": obj{"connector": obj{"host": "h"}}},
	} {
		if got := c.Do(http.MethodPost, path, body); !strings.Contains(string(got.Body), "lockstep cluster settle") {
			t.Errorf("%s: %s", path, got.Body)
		}
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, cluster+"/settle", obj{"volumes": []string{ledger}}), http.StatusNoContent)
	n.End(t, fsm.EndOperation{Error: "the daemon is down"})
	if got := c.Do(http.MethodGet, cluster, nil); !strings.Contains(string(got.Body), "the daemon is down") {
		t.Errorf("after a failure: %s", got.Body)
	}
}

func TestLostWritesGoToTheirOwnProject(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Authenticator = apitest.EveryRole()
		cfg.LostWrites = func(context.Context, string, string, string, int) ([]api.LostCopy, error) {
			return []api.LostCopy{{Reference: "lost", StorageID: ledger, SizeGiB: 3}}, nil
		}
	}))
	rescue := func(role string, asked obj) apitest.Answer {
		return c.With("X-Auth-Token", role).Do(http.MethodPost, "/v1/clusters/"+apitest.ClusterAA+"/sites/site-b/lost-writes", asked)
	}
	id, _ := rescue("operator", obj{"reference": "lost"}).At(t, "volume_id").(string)
	if v, _ := n.Known().Volume(id); v.ProjectID != "owner" || v.Name != "db-rescued" || v.Size != 3 {
		t.Errorf("got %+v", v)
	}
	apitest.WantStatus(t, rescue("operator", obj{"reference": "unlisted"}), http.StatusNotFound)
	apitest.WantStatus(t, rescue("operator", obj{"reference": "lost", "project_id": "mine"}), http.StatusForbidden)
	apitest.WantStatus(t, rescue("admin", obj{"reference": "lost", "project_id": "mine"}), http.StatusBadRequest)
	n.Do(t, fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: ledger, ProjectID: "owner"}}, fsm.AcceptTransfer{ID: "t", ProjectID: "taker"})
	apitest.WantStatus(t, rescue("operator", obj{"reference": "lost"}), http.StatusBadRequest)
	apitest.WantStatus(t, rescue("admin", obj{"reference": "lost", "project_id": "owner"}), http.StatusAccepted)
}

func TestLostWritesGoToANewOwnerOnlyIfTheTransferPrecedesTheFailover(t *testing.T) {
	t.Parallel()
	for transfersFirst, want := range map[bool]string{true: "taker", false: ""} {
		n := nodeWithLedger(t)
		c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
			cfg.LostWrites = func(context.Context, string, string, string, int) ([]api.LostCopy, error) {
				aheadOfTheNodes := time.Now().Add(time.Hour)
				return []api.LostCopy{{Reference: "lost", StorageID: ledger, SizeGiB: 3, WrittenAt: aheadOfTheNodes}}, nil
			}
		}))
		offer := fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: ledger, ProjectID: "owner"}}
		accept := fsm.AcceptTransfer{ID: "t", ProjectID: "taker"}
		n.Do(t, offer)
		n.Do(t, fsm.ConfirmReplicas{Host: "vol1@aa", Epoch: 1, Site: "site-b", BeganIn: n.Known().Index(), Volumes: []string{ledger}})
		if transfersFirst {
			n.Do(t, accept)
			n.Work(t)
		}
		n.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
		n.Finish(t, "")
		if !transfersFirst {
			n.Do(t, accept)
		}
		if got := must(c.LostWrites(t.Context(), apitest.ClusterAA, fsm.DefaultBackendID))[0]; got.ProjectID != want {
			t.Errorf("transfer first %t: the writes go to %q, want %q", transfersFirst, got.ProjectID, want)
		}
	}
}

func TestUserGetsNoPathBeforeTheStorageHasNamedTheOwner(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	people := apitest.People{"user": {User: "user", Project: "owner", Roles: []string{"member"}}}
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Authenticator = people })).With("X-Auth-Token", "user")
	connect := func() apitest.Answer {
		return c.Do(http.MethodPost, "/v3/volumes/"+ledger+"/action", obj{"os-initialize_connection": obj{"connector": obj{"host": "h"}}})
	}
	apitest.WantStatus(t, connect(), http.StatusOK)
	n.Do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 9, Claim: 3, InUse: true}}},
		fsm.AdoptCluster{Cluster: apitest.ClusterAA, ActiveBackendID: "default", Epoch: 9, Claim: 3})
	offer := c.Do(http.MethodPost, "/v3/volume-transfers", obj{"transfer": obj{"volume_id": ledger}})
	accepted := c.Do(http.MethodPost, fmt.Sprintf("/v3/volume-transfers/%s/accept", offer.At(t, "transfer", "id")), obj{"accept": obj{"auth_key": offer.At(t, "transfer", "auth_key")}})
	for _, got := range []apitest.Answer{connect(), accepted} {
		if !strings.Contains(string(got.Body), "compared with the storage") {
			t.Errorf("got %s", got.Body)
		}
	}
}

func TestOnlyAFinishedRescueOfTheSameCopyIsListed(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	var written atomic.Int64
	c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.LostWrites = func(context.Context, string, string, string, int) ([]api.LostCopy, error) {
			return []api.LostCopy{{Reference: "lost", StorageID: ledger, SizeGiB: 3, WrittenAt: time.Unix(written.Load(), 0)}}, nil
		}
	}))
	want := func(when, id string) {
		t.Helper()
		if got := must(c.LostWrites(t.Context(), apitest.ClusterAA, "site-b"))[0]; got.RescuedID != id {
			t.Errorf("%s: got %+v, want %q", when, got, id)
		}
	}
	id := must(c.Rescue(t.Context(), apitest.ClusterAA, "site-b", client.RescueRequest{Reference: "lost"}))
	want("while it copies", "")
	n.Locate(t)
	want("at its end", id)
	rescued, _ := n.Known().Volume(id)
	n.Do(t, fsm.EditVolume{ID: id, Edit: fsm.Edit{Description: new("the ledger of Monday")}})
	want("with another description", id)

	// Before log format 5, a rescue left only its description.
	earlier := fsm.Volume{ID: "earlier", Size: 3, ProjectID: rescued.ProjectID, Cluster: apitest.ClusterAA, Description: rescued.Description}
	n.Do(t, fsm.DeleteVolume{ID: id}, fsm.RescueVolume{Volume: earlier, From: fsm.LostCopy{Site: "site-b", Reference: "lost"}})
	n.Locate(t)
	want("with a record of an earlier release", earlier.ID)
	written.Store(1)
	want("after a later write", "")
	written.Store(0)
	n.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Finish(t, "")
	want("after the next disaster", "")
}

func TestLostWritesOfALargeSiteOutlastTheRequestTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := goClient(t, apitest.NewServer(t, nodeWithLedger(t), func(cfg *api.Config) {
			cfg.LostWrites = func(ctx context.Context, _, _, _ string, _ int) ([]api.LostCopy, error) {
				time.Sleep(2 * time.Minute)
				return []api.LostCopy{{Reference: "lost", StorageID: ledger, SizeGiB: 3}}, ctx.Err()
			}
		}))
		if _, err := c.LostWrites(t.Context(), apitest.ClusterAA, "site-b"); err != nil {
			t.Errorf("list: %v", err)
		}
		if _, err := c.Rescue(t.Context(), apitest.ClusterAA, "site-b", client.RescueRequest{Reference: "lost"}); err != nil {
			t.Errorf("rescue: %v", err)
		}
	})
}

func TestAnOperatorSeesAndEndsATransferThatTheStorageRefuses(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	c := goClient(t, apitest.NewServer(t, n))
	n.Report(t, apitest.ClusterAA, fsm.Abilities{Transfers: true})
	n.Do(t, fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: ledger, ProjectID: "owner"}},
		fsm.AcceptTransfer{ID: "t", ProjectID: "taker"}, fsm.TransferAtStorage{VolumeID: ledger})
	n.End(t, fsm.EndOperation{Error: "no such account"})
	if got := must(c.Status(t.Context())).UntransferredVolumes; got.Count != 1 || got.Volumes[0].ID != ledger {
		t.Errorf("the status has %+v", got)
	}
	if got := must(c.VolumeProblem(t.Context(), ledger)).Reason; !strings.Contains(got, "no such account") {
		t.Errorf("the problem is %q", got)
	}

	if err := c.AcceptVolume(t.Context(), must(c.VolumeBlock(t.Context(), ledger))); err != nil {
		t.Fatal(err)
	}
	if got := must(c.Status(t.Context())).UntransferredVolumes; got.Count != 0 {
		t.Errorf("afterwards the status has %+v", got)
	}
}

func TestAVolumeWithoutATypeOutlastsADriverThatCannotReplicateWhileFailedOver(t *testing.T) {
	t.Parallel()
	n := nodeWithLedger(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	n.Do(t, fsm.ReplicateDefaultType{CopyID: "copy"}, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Finish(t, "")
	n.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA})
	for named, want := range map[any]string{nil: "available __DEFAULT__", fsm.ReplicatedDefaultName: "error default-replicated"} {
		body := obj{"volume": obj{"size": 1, "volume_type": named}, "OS-SCH-HNT:scheduler_hints": obj{"same_host": []string{ledger}}}
		id, _ := c.Do(http.MethodPost, "/v3/volumes", body).At(t, "volume", "id").(string)
		n.End(t, fsm.EndOperation{Error: "no replication while failed over"})
		n.Work(t)
		if v, _ := n.Known().Volume(id); string(v.Status)+" "+v.VolumeType != want {
			t.Errorf("with the type %v: got %s %s, want %s", named, v.Status, v.VolumeType, want)
		}
	}
}
