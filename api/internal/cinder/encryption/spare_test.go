package encryption_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const scheduledID = "5c4ed01e-0000-4000-8000-000000000001"

// spareVault is a vault in which the first key is deleted, and has a spare.
type spareVault struct{ *vault }

func (v spareVault) Secret(ctx context.Context, token, id string) ([]byte, error) {
	if id == keyID(0) {
		return nil, &api.BarbicanRefusal{Status: http.StatusNotFound}
	}
	return v.vault.Secret(ctx, token, id)
}

func (spareVault) Spare(context.Context, string) ([]byte, error) { return []byte("key"), nil }

func (v spareVault) StoreFor(ctx context.Context, user, name string, key []byte) (string, error) {
	return v.StoreNamed(ctx, "nodes for "+user, name, key)
}

func TestOnlyItsProjectGetsTheSpareKeyOfAScheduledBackup(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		byOperator, intoNew, notScheduled bool
		owner                             string // of the restored volume's key
	}{
		"a member, into a new volume":    {intoNew: true, owner: "alice:ours"},
		"a member, over the volume":      {owner: "alice:ours"},
		"an operator, over the volume":   {byOperator: true, owner: "nodes for alice"},
		"an operator, into a new volume": {byOperator: true, intoNew: true},
		"a backup without a schedule":    {intoNew: true, notScheduled: true},
	} {
		c := newCloud(t)
		var backUp fsm.Command = fsm.StartScheduledBackup{Schedule: "s", VolumeID: c.volume, BackupID: scheduledID}
		if test.notScheduled {
			backUp = fsm.CreateVolumeBackup{Backup: fsm.VolumeBackup{ID: scheduledID, VolumeID: c.volume, ProjectID: "ours", KeyID: keyID(0)}}
		}
		c.n.Do(t, fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "s", VolumeID: c.volume, Every: time.Hour, Keep: 1, FullEvery: 1}}, backUp)
		c.n.Locate(t)

		caller := apitest.NewClient(t, apitest.NewServer(t, c.n, apitest.OnlyAdmin, func(cfg *api.Config) { cfg.Barbican = spareVault{&c.vault} }))
		if !test.byOperator {
			caller = caller.With("X-Auth-Token", "alice:ours")
		}
		asked := obj{"volume_id": c.volume}
		if test.intoNew {
			asked = obj{}
		}
		answer := caller.Do(http.MethodPost, "/v3/backups/"+scheduledID+"/restore", obj{"restore": asked})
		if test.owner == "" {
			apitest.WantStatus(t, answer, http.StatusBadRequest)
			continue
		}
		apitest.WantStatus(t, answer, http.StatusAccepted)
		c.n.Locate(t)
		v, _ := c.n.Clone().Volume(fmt.Sprint(answer.At(t, "restore", "volume_id")))
		if v.KeyID != keyID(1) || c.owners[1] != test.owner {
			t.Errorf("%s: the volume has the key %s, and the keys belong to %q", name, v.KeyID, c.owners)
		}
	}
}
