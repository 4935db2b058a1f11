//go:build ceph

package rbd_test

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

// TestConnect checks that a server could use what the driver returns: the addresses are those
// in ceph.conf, and the name is that of the image.
func TestConnect(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	v := volumes(1)[0]
	l.create(d, token, []driverhost.Volume{v})
	req := driverhost.ConnectionRequest{Token: token, Volume: v, AttachmentID: uuid.NewString(), Connector: []byte(`{"host": "compute1"}`)}
	var raw json.RawMessage
	l.twice("connect", func() (err error) {
		raw, err = d.InitializeConnection(t.Context(), req)
		return err
	})
	var info struct {
		Type string `json:"driver_volume_type"`
		Data struct {
			Name         string
			Hosts, Ports []string
			Discard      bool
			AuthUsername string `json:"auth_username"`
			SecretUUID   string `json:"secret_uuid"`
		}
	}
	if err := json.Unmarshal(raw, &info); err != nil {
		t.Fatal(err)
	}
	conf, err := os.ReadFile(filepath.Join(l.dir, "a", "ceph.conf"))
	if err != nil {
		t.Fatal(err)
	}
	monitor := strings.Join(info.Data.Hosts, ",") + ":" + strings.Join(info.Data.Ports, ",")
	if info.Type != "rbd" || info.Data.Name != "volumes/volume-"+v.ID || info.Data.AuthUsername != "lockstep" || !info.Data.Discard ||
		!strings.Contains(string(conf), "mon_host = v2:"+monitor+"\n") || !strings.Contains(string(conf), "fsid = "+info.Data.SecretUUID+"\n") {
		t.Errorf("got %s", raw)
	}
	if strings.Contains(string(raw), "key") {
		t.Errorf("the connection info holds a key: %s", raw)
	}
	l.twice("disconnect", func() error { return d.TerminateConnection(t.Context(), req) })
	if err := d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: v}); err != nil {
		t.Error(err)
	}
	if _, err := d.InitializeConnection(t.Context(), req); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("connect a deleted volume: got %v, want %v", err, fs.ErrNotExist)
	}
}

func TestForeignPool(t *testing.T) {
	l := newLab(t)
	cfg, err := rbd.ParseConfig(options(l.dir, ""))
	if err != nil {
		t.Fatal(err)
	}
	d, err := rbd.Open(t.Context(), cfg, driverhost.OpenRequest{ActiveBackendID: "default", Identities: map[string]string{"default": "another pool"}})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	v := volumes(1)[0]
	if _, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: l.token(), Volume: v}); err == nil {
		t.Error("created a volume in a pool that the cluster is not bound to")
	}
	if _, err := sizeOf(l.client("a"), v); err == nil {
		t.Error("the volume exists")
	}
}
