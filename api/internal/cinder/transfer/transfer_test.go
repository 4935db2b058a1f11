package transfer_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

type obj = map[string]any

const get, post, del = http.MethodGet, http.MethodPost, http.MethodDelete

func TestOnlyTheKeyTakesAVolume(t *testing.T) {
	t.Parallel()
	for _, all := range []string{"/v3/os-volume-transfer", "/v3/volume-transfers"} {
		n := apitest.NewNode(t)
		admin := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
		alice, bob := admin.With("X-Auth-Token", "alice:ours"), admin.With("X-Auth-Token", "bob:theirs")
		id := apitest.CreateVolume(t, alice, obj{"size": 1})
		n.Work(t)
		volume, offer := "/v3/volumes/"+id, obj{"transfer": obj{"volume_id": id}}
		apitest.WantStatus(t, bob.Do(post, all, offer), http.StatusNotFound)
		offers, takes := alice.With("Idempotency-Key", "offer"), bob.With("Idempotency-Key", "take")
		made := offers.Do(post, all, offer)
		one, key := fmt.Sprint(all, "/", made.At(t, "transfer", "id")), fmt.Sprint(made.At(t, "transfer", "auth_key"))
		if stored := fmt.Sprint(slices.Collect(n.Known().Transfers(0))); len(key) != 16 || strings.Contains(stored, key) {
			t.Errorf("the key is %q, and the state has %s", key, stored)
		}
		with := func(key string) obj { return obj{"accept": obj{"auth_key": key}} }
		apitest.WantAnswers(t, []apitest.Answered{
			{"the volume", alice.Do(get, volume, nil), 200, "awaiting-transfer"},
			{"a repeat", offers.Do(post, all, offer), 409, "delete the transfer"},
			{"a second offer", alice.Do(post, all, offer), 400, "Invalid volume: "},
			{"the owner's list", alice.Do(get, all+"/detail", nil), 200, id},
			{"Horizon's filters", alice.Do(get, all+"/detail?status=available&bootable=1", nil), 200, `"transfers":[]`},
			{"the list of all", admin.Do(get, all+"?all_tenants=1", nil), 200, id},
			{"another's list", bob.Do(get, all+"?all_tenants=1&project_id=ours", nil), 200, `"transfers":[]`},
			{"another looks", bob.Do(get, one, nil), 404, "Transfer "},
			{"another withdraws", bob.Do(del, one, nil), 404, "Transfer "},
			{"a wrong key", bob.Do(post, one+"/accept", with("")), 400, "Invalid auth key"},
			{"the key", takes.Do(post, one+"/accept", with(key)), 202, id},
			{"its repeat", takes.Do(post, one+"/accept", with(key)), 202, ""},
			{"the used key", alice.Do(post, one+"/accept", with(key)), 404, "Transfer "},
			{"the old owner", alice.Do(get, volume, nil), 404, ""},
			{"the new owner", bob.Do(get, volume, nil), 200, `"os-vol-tenant-attr:tenant_id":"theirs"`},
		})
	}
}

func TestSnapshotsStayBehindFrom355(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	admin := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
	offer := obj{"transfer": obj{"volume_id": apitest.CreateVolume(t, admin, obj{"size": 1}), "no_snapshots": "yes"}}
	n.Work(t)
	apitest.WantAnswers(t, []apitest.Answered{
		{"3.54", admin.With("OpenStack-API-Version", "volume 3.54").Do(post, "/v3/volume-transfers", offer), 400, "no_snapshots"},
		{"the older path", admin.Do(post, "/v3/os-volume-transfer", offer), 400, "no_snapshots"},
		{"3.55", admin.With("OpenStack-API-Version", "volume 3.55").Do(post, "/v3/volume-transfers", offer), 202, `"no_snapshots":true`},
	})
}
