package volume_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAVolumeDoesNotMigrateWhileItCouldGetNoReplica(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	for svc := range n.Clone().Services() {
		n.Do(t, fsm.ReportAbilities{Host: svc.Host, Abilities: fsm.Abilities{Blocks: true, NameID: true}})
	}
	specs := []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}, {Key: "volume_backend_name", Value: "aa"}}
	n.Do(t, fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t-mirrored", Name: "mirrored", ExtraSpecs: specs}})
	const id = "00000000-0000-4000-8000-000000000001"
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: "solo@bb", ProjectID: apitest.Project}})
	n.Locate(t)

	retypeWith := func(target api.Replication) apitest.Answer {
		server := apitest.NewServer(t, n, func(cfg *api.Config) {
			cfg.Replication = func(string) []api.Replication { return []api.Replication{target} }
		})
		body := map[string]any{"os-retype": map[string]any{"new_type": "mirrored", "migration_policy": "on-demand"}}
		return apitest.NewClient(t, server).Do(http.MethodPost, fmt.Sprintf("/v3/volumes/%s/action", id), body)
	}
	if said := retypeWith(api.Replication{BackendID: "site-b"}).Message(t); !strings.Contains(said, "cannot reach") {
		t.Errorf("with an unreachable target, the retype answers %q", said)
	}
	apitest.WantStatus(t, retypeWith(api.Replication{BackendID: "site-b", Reachable: true}), http.StatusAccepted)

	// The refusal names the condition, because the status does not explain it.
	attachment := map[string]any{"attachment": map[string]any{"volume_uuid": id, "instance_uuid": "00000000-0000-4000-8000-000000000002"}}
	refused := apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodPost, "/v3/attachments", attachment)
	apitest.WantStatus(t, refused, http.StatusBadRequest)
	if said := refused.Message(t); !strings.Contains(said, "migrat") {
		t.Errorf("during the migration, an attachment is refused with %q", said)
	}
}
