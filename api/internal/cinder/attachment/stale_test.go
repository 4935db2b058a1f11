package attachment_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAServerOfNovaStaysStaleUntilNovaConnectsIt(t *testing.T) {
	t.Parallel()
	const volume, id = "00000000-0000-4000-8000-00000000000a", "00000000-0000-4000-8000-00000000000b"
	for name, tt := range map[string]struct {
		used  string
		err   error
		stale bool
	}{
		"Nova uses it":     {id, nil, true},
		"Nova is down":     {"", errors.New("no answer"), true},
		"another consumer": {"", nil, false},
	} {
		n := apitest.NewNode(t)
		c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
			cfg.NovaAttachment = func(context.Context, string, string, string) (string, error) { return tt.used, tt.err }
		}))
		n.Do(t, fsm.FinalizeFormat{Format: fsm.Format},
			fsm.CreateVolume{Volume: fsm.Volume{ID: volume, ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})
		n.Locate(t)
		n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: volume, Instance: guest}})
		connect := func() {
			apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/attachments/"+id, obj{"attachment": obj{"connector": obj{"host": "h"}}}), http.StatusOK)
			apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/attachments/"+id+"/action", obj{"os-complete": nil}), http.StatusNoContent)
		}
		connect()
		n.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
		n.Finish(t, "")
		connect()
		if got := c.Do(http.MethodGet, "/v1/attachments", nil); got.At(t, "attachments", 0, "stale") != tt.stale {
			t.Errorf("%s: got %s, want stale to be %t", name, got.Body, tt.stale)
		}
	}
}
