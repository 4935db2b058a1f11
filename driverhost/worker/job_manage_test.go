package worker_test

import (
	"context"
	"encoding/hex"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// storedData is a vault whose volumes begin with some bytes.
type storedData struct {
	vault

	head []byte
}

func (d storedData) ReadBlocks(_ context.Context, req driverhost.BlocksRequest, into []byte) error {
	copy(into, d.head[min(req.Offset, int64(len(d.head))):])
	return nil
}

func TestOnlyEncryptedDataAreAdoptedAsEncrypted(t *testing.T) {
	t.Parallel()
	header, err := luks.Format(hex.EncodeToString([]byte("right")))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		head  []byte
		key   string
		cause fsm.Reason
	}{
		"its key":     {header, "right", ""},
		"another key": {header, "wrong", fsm.KeyUnavailable},
		"LUKS2":       {[]byte("LUKS\xba\xbe\x00\x02"), "right", ""},
		"plain data":  {[]byte("plain data"), "right", fsm.DataNotEncrypted},
	} {
		bubble(t, name, func(t *testing.T) {
			d := storedData{driver: newDriver(), head: c.head}
			d.can.Blocks = true
			n := start(newWorld(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
				cfg.Key = func(_ context.Context, id string) ([]byte, error) { return []byte(id), nil }
				svc.Open = opener(d.driver, d)
			})
			n.must(fsm.FinalizeFormat{Format: fsm.Format})
			n.lease.grant()
			time.Sleep(time.Minute)
			n.must(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "luks", Encryption: fsm.Encryption{ID: "e", Provider: "luks"}}})
			n.must(fsm.ManageVolume{Volume: fsm.Volume{ID: "v", Host: hostName, Reference: "lun", VolumeType: "luks", KeyID: c.key}})
			time.Sleep(time.Minute)

			var cause fsm.Reason
			for failure := range n.Applied().Failures(0) {
				cause = failure.Why.Reason
			}
			v, _ := n.Applied().Volume("v")
			if isAdopted := v.Status == fsm.StatusAvailable && v.Size > 0; cause != c.cause || isAdopted != (c.cause == "") {
				t.Errorf("the volume is %s with %d GiB and the cause %q, want the cause %q", v.Status, v.Size, cause, c.cause)
			}
		})
	}
}
