package attachment_test

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const twinDisk, twinID = "00000000-0000-4000-8000-0000000000c0", "00000000-0000-4000-8000-0000000000c1"

// withTwin returns a node whose drill is about to boot a twin, an administrator, and a spare volume.
func withTwin(t *testing.T) (n *apitest.Node, c *apitest.Client, spare string) {
	t.Helper()
	n = apitest.NewNode(t)
	c = apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin, func(cfg *api.Config) {
		cfg.Connect = func(_ context.Context, _ string, c api.Connection) (json.RawMessage, error) {
			return json.Marshal(obj{"driver_volume_type": "rbd", "data": obj{"name": c.VolumeID, "volume_id": "drilled"}})
		}
	})).With("X-Auth-Token", "admin:service")
	spare = apitest.CreateVolume(t, c, obj{"size": 1})
	n.Drillable(t)
	n.Report(t, apitest.ClusterAA, fsm.Abilities{Drill: true, Zones: []fsm.KeyValue{{Key: "site-b", Value: "az2"}}})
	n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Nova: true}},
		fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "drilled", Instance: guest}},
		fsm.RequestDrill{ID: "d", Cluster: apitest.ClusterAA, Target: "site-b", Boot: &fsm.Boot{
			Twins: []fsm.Twin{{
				Server: guest, Disks: []fsm.TwinDisk{{ID: twinDisk, Volume: "drilled"}},
				Image: []fsm.Property{{Key: "hw_firmware_type", Value: "uefi"}},
			}},
			Within: time.Minute,
		}})
	n.TestDrill(t, fsm.DrilledVolume{ID: "drilled", Copied: true})
	return n, c, spare
}

func reserveFor(c *apitest.Client, server, volume string) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume, "instance_uuid": server}})
}

func TestTheRootDiskOfATwinHasThePropertiesOfTheOriginalsImage(t *testing.T) {
	t.Parallel()
	_, c, _ := withTwin(t)
	if got := c.Do(http.MethodGet, "/v3/volumes/"+twinDisk, nil); got.At(t, "volume", "volume_image_metadata", "hw_firmware_type") != "uefi" {
		t.Errorf("got %s", got.Body)
	}
}

func TestG19_NovaAttachesACopyAsAVolumeAtTheTarget(t *testing.T) {
	t.Parallel()
	n, c, _ := withTwin(t)
	if got := c.Do(http.MethodGet, "/v3/volumes/"+twinDisk, nil); got.At(t, "volume", "availability_zone") != "az2" || got.At(t, "volume", "bootable") != "true" {
		t.Errorf("got %s", got.Body)
	}
	apitest.WantStatus(t, reserveFor(c, twinID, twinDisk), http.StatusOK)
	path, connector := "/v3/attachments/"+twinDisk, obj{"attachment": obj{"connector": obj{"host": "h"}}}
	if info := apitest.AsObj(c.Do(http.MethodPut, path, connector).At(t, "attachment", "connection_info")); info["name"] != twinDisk || info["volume_id"] != twinDisk {
		t.Errorf("got %v", info)
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, path+"/action", obj{"os-complete": nil}), http.StatusNoContent)
	apitest.WantStatus(t, c.Do(http.MethodDelete, "/v3/volumes/"+twinDisk, nil), http.StatusNotFound)
	n.Do(t, fsm.CancelRun{ID: "d"})
	apitest.WantStatus(t, c.Do(http.MethodPut, path, connector), http.StatusBadRequest)
	apitest.WantStatus(t, c.Do(http.MethodDelete, path, nil), http.StatusOK)
	n.Do(t, fsm.EndStep{Task: n.ClaimStep(t)})
	apitest.WantStatus(t, c.Do(http.MethodGet, "/v3/volumes/"+twinDisk, nil), http.StatusNotFound)
}

func TestG19_TwinsAndCopiesStayApartFromTenants(t *testing.T) {
	t.Parallel()
	_, c, spare := withTwin(t)
	for _, token := range []string{"owner:" + apitest.Project, "member:service"} {
		tenant := c.With("X-Auth-Token", token)
		apitest.WantStatus(t, tenant.Do(http.MethodGet, "/v3/volumes/"+twinDisk, nil), http.StatusNotFound)
		apitest.WantStatus(t, tenant.Do(http.MethodGet, "/v3/attachments/"+twinDisk, nil), http.StatusNotFound)
		apitest.WantStatus(t, reserveFor(tenant, twinID, twinDisk), http.StatusNotFound)
	}
	apitest.WantStatus(t, reserveFor(c, guest, twinDisk), http.StatusBadRequest)
	apitest.WantStatus(t, reserveFor(c, twinID, twinDisk), http.StatusOK)
	apitest.WantStatus(t, reserveFor(c, twinID, spare), http.StatusBadRequest)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes/"+spare+"/action", obj{"os-attach": obj{"mountpoint": "/dev/vdb", "instance_uuid": twinID}}), http.StatusBadRequest)
	apitest.WantStatus(t, reserveFor(c, guest, spare), http.StatusOK)
}
