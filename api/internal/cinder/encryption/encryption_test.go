package encryption_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

// vault is a Barbican that gives a key only to the token that has stored it, and to the nodes.
type vault struct {
	api.Barbican

	owners   []string // by id
	names    []string
	released []string
	stored   func()
}

func (v *vault) StoreNamed(_ context.Context, token, name string, _ []byte) (string, error) {
	v.names = append(v.names, name)
	v.owners = append(v.owners, token)
	v.stored()
	return keyID(len(v.owners) - 1), nil
}

func keyID(n int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", n) }

func (v *vault) Secret(_ context.Context, token, id string) ([]byte, error) {
	if n, _ := strconv.Atoi(id[24:]); token != "" && token != v.owners[n] {
		return nil, &api.BarbicanRefusal{Status: http.StatusForbidden}
	}
	return []byte("key"), nil
}

func (v *vault) Release(_, _ string, keys ...string) { v.released = append(v.released, keys...) }

// cloud is a node on which alice has an encrypted volume.
type cloud struct {
	vault

	n            *apitest.Node
	admin, alice *apitest.Client
	volume       string
}

func newCloud(t *testing.T) *cloud {
	t.Helper()
	c := &cloud{stored: func() {}, n: apitest.NewNode(t)}
	c.n.Upgraded(t)
	for svc := range c.n.Clone().Services() {
		c.n.Do(t, fsm.ReportAbilities{Host: svc.Host, Abilities: fsm.Abilities{Blocks: true, NameID: true, Stores: []fsm.BackupStore{{Name: "s"}}}})
	}
	c.admin = apitest.NewClient(t, apitest.NewServer(t, c.n, apitest.OnlyAdmin, func(cfg *api.Config) { cfg.Barbican = c }))
	c.alice = c.admin.With("X-Auth-Token", "alice:ours")
	id := c.admin.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "luks"}}).At(t, "volume_type", "id")
	asked := obj{"encryption": obj{"provider": "luks", "cipher": fsm.LUKSCipher, "key_size": "256", "control_location": "front-end"}}
	apitest.WantStatus(t, c.admin.Do(http.MethodPost, fmt.Sprint("/v3/types/", id, "/encryption"), asked), http.StatusOK)
	c.volume = fmt.Sprint(c.create(1).At(t, "volume", "id"))
	c.n.Locate(t)
	c.released = nil
	return c
}

func (c *cloud) create(size int) apitest.Answer {
	return c.alice.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": size, "volume_type": "luks"}})
}

func TestAServerLearnsHowToOpenItsVolume(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	path := "/v3/volumes/" + c.volume
	connection := c.alice.Do(http.MethodPost, path+"/action", obj{"os-initialize_connection": obj{"connector": obj{"host": "h"}}})
	got := fmt.Sprint(connection.At(t, "connection_info", "data", "encrypted"), c.alice.Do(http.MethodGet, path+"/encryption", nil).At(t))
	if want := "true map[cipher:aes-xts-plain64 control_location:front-end encryption_key_id:" + keyID(0) + " key_size:256 provider:luks]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnAdministratorGetsNoDataWithoutTheKey(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	decrypt := obj{"os-retype": obj{"new_type": fsm.DefaultTypeName, "migration_policy": "on-demand"}}
	if said := c.admin.Do(http.MethodPost, "/v3/volumes/"+c.volume+"/action", decrypt).Message(t); !strings.Contains(said, "Barbican answered 403") {
		t.Errorf("a retype answers %q", said)
	}
	offer := fmt.Sprint("/v3/volume-transfers/", c.alice.Do(http.MethodPost, "/v3/volume-transfers", obj{"transfer": obj{"volume_id": c.volume}}).At(t, "transfer", "id"))
	apitest.WantStatus(t, c.admin.Do(http.MethodDelete, offer, nil), http.StatusBadRequest)
	apitest.WantStatus(t, c.alice.Do(http.MethodDelete, offer, nil), http.StatusAccepted)
	apitest.WantStatus(t, c.alice.Do(http.MethodPost, "/v3/volumes/"+c.volume+"/action", decrypt), http.StatusAccepted)
}

func TestANewKeyStaysUnlessItsVolumeWasRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCloud(t)
		apitest.WantStatus(t, c.create(5000), http.StatusRequestEntityTooLarge)
		c.stored = c.n.LoseLeader
		apitest.WantStatus(t, c.create(1), http.StatusServiceUnavailable)
		if !slices.Equal(c.released, []string{keyID(1)}) {
			t.Errorf("the released keys are %v", c.released)
		}
	})
}

func TestAReplacedKeyStaysUntilItsVolumeIsDeleted(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	offer := c.alice.Do(http.MethodPost, "/v3/volume-transfers", obj{"transfer": obj{"volume_id": c.volume}}).At(t, "transfer", "id")
	apitest.WantStatus(t, c.alice.Do(http.MethodDelete, fmt.Sprint("/v3/volume-transfers/", offer), nil), http.StatusAccepted)
	all := []string{keyID(0), keyID(1), keyID(2)}
	if unused := c.n.Clone().UnusedKeys(all); len(unused) > 0 || !slices.Equal(slices.Compact(c.names), []string{"volume-" + c.volume}) {
		t.Errorf("the keys %v are unused, and the names are %q", unused, c.names)
	}

	c.released = nil
	apitest.WantStatus(t, c.alice.Do(http.MethodDelete, "/v3/volumes/"+c.volume, nil), http.StatusAccepted)
	c.n.Locate(t)
	slices.Sort(c.released)
	if deleted := c.n.Clone().UnusedKeys(c.released); !slices.Equal(deleted, all) {
		t.Errorf("the keys %v go with the volume", deleted)
	}
}

func TestAnOperatorBacksUpAndRestoresWithoutReadingTheKey(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id := c.admin.Do(http.MethodPost, "/v3/backups", obj{"backup": obj{"volume_id": c.volume}}).At(t, "backup", "id")
	c.n.Locate(t)
	restore := fmt.Sprint("/v3/backups/", id, "/restore")
	apitest.WantStatus(t, c.admin.Do(http.MethodPost, restore, obj{"restore": obj{}}), http.StatusBadRequest)
	apitest.WantStatus(t, c.admin.Do(http.MethodPost, restore, obj{"restore": obj{"volume_id": c.volume}}), http.StatusAccepted)
}

func TestAnEncryptedVolumeIsManagedWithACopyOfItsKey(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	own := c.admin.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "volume_type": "luks"}}).At(t, "volume", "id")
	v, _ := c.n.Clone().Volume(fmt.Sprint(own))
	manage := func(volumeType, key string) apitest.Answer {
		return c.admin.Do(http.MethodPost, "/v3/manageable_volumes", obj{"volume": obj{
			"host": v.Host, "ref": obj{"source-name": "lun"}, "volume_type": volumeType, "metadata": obj{"encryption_key_id": key},
		}})
	}
	apitest.WantStatus(t, manage("luks", ""), http.StatusBadRequest)
	apitest.WantStatus(t, manage("luks", keyID(0)), http.StatusBadRequest) // the key of another project
	apitest.WantStatus(t, manage(fsm.DefaultTypeName, v.KeyID), http.StatusBadRequest)
	id := fmt.Sprint(manage("luks", v.KeyID).At(t, "volume", "id"))
	if managed, _ := c.n.Clone().Volume(id); managed.KeyID != keyID(2) || len(managed.Metadata) > 0 {
		t.Errorf("got %+v", managed)
	}
}
