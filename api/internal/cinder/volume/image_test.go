package volume_test

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"testing"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const upload = "os-volume_upload_image"

func TestAVolumeFromAnImageInheritsItsMetadata(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	kind := c.typed(obj{})
	image := c.image("debian", func(img *api.Image) { img.Properties["cinder_img_volume_type"] = kind })
	for _, ref := range []string{image, "debian", "https://glance.example/v2/images/" + image} {
		id := apitest.CreateVolume(t, c.Client, obj{"size": 1, "imageRef": ref})
		if got := c.owed().Image; got.ID != image || got.Hash != "ab" || got.Size != 1<<30 {
			t.Errorf("%s: the member gets %+v", ref, got)
		}
		c.node.Work(t)
		for _, id := range []string{id, c.volume(obj{"source_volid": id}), c.volume(obj{"snapshot_id": c.snapshot(id)})} {
			c.want(id, "true", "bootable")
			c.want(id, kind, "volume_type_id")
			c.want(id, image, "volume_image_metadata", "image_id")
			c.want(id, "debian", "volume_image_metadata", "os_distro")
		}
	}
}

func TestAnUnfitImageChangesNothing(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id := c.volume(obj{"size": 1})
	before := c.node.Count()
	for says, spoil := range map[string]func(*api.Image){
		"is not active":       func(img *api.Image) { img.Status = "deactivated" },
		"it has no data":      func(img *api.Image) { img.Size = 0 },
		"image 2GB is larger": func(img *api.Image) { img.Size++ },
		"minDisk size 2GB":    func(img *api.Image) { img.MinDisk = 2 },
		"virtual size is 2GB": func(img *api.Image) { img.VirtualSize = 1<<30 + 1 },
		"is encrypted":        func(img *api.Image) { img.Properties["cinder_encryption_key_id"] = "k" },
	} {
		image := c.image("unfit", spoil)
		apitest.WantAnswers(t, []apitest.Answered{
			{"create", c.create(obj{"size": 1, "imageRef": image}), 400, says},
			{"reimage", c.act(id, "os-reimage", obj{"image_id": image}), 400, says},
		})
	}
	good := obj{"size": 1, "image_id": c.image("good")}
	apitest.WantAnswers(t, []apitest.Answered{
		{"a shared name", c.create(obj{"size": 1, "imageRef": "unfit"}), 409, "Multiple matches"},
		{"two sources", c.create(obj{"source_volid": id, "imageRef": "good"}), 400, "only one of"},
		{"of another user", c.With("X-Auth-Token", "eve:q").Do(http.MethodPost, "/v3/volumes", obj{"volume": good}), 400, "unable to access"},
		{"unknown", c.act(id, "os-reimage", obj{"image_id": uuid.NewString()}), 404, "could not be found"},
	})
	c.glance.Err = errors.New("connection refused")
	apitest.WantStatus(t, c.create(good), http.StatusServiceUnavailable)
	if c.node.Count() != before {
		t.Error("something changed")
	}
}

func TestGlancesPoliciesForImageDataApplyToTheUser(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id := c.volume(obj{"size": 1})
	image := c.image("licensed")
	before := c.node.Count()
	c.glance.DeniesData = true
	apitest.WantAnswers(t, []apitest.Answered{
		{"create", c.create(obj{"size": 1, "imageRef": image}), 403, "download_image"},
		{"reimage", c.act(id, "os-reimage", obj{"image_id": image}), 403, "download_image"},
		{"upload", c.act(id, upload, obj{"image_name": "copy"}), 403, "upload_image"},
	})
	if c.node.Count() != before {
		t.Error("something changed")
	}
}

func TestImagesNeedGlanceAndADriver(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id, image := c.volume(obj{"size": 1}), c.image("debian")
	refused := func(status int, says string) {
		t.Helper()
		apitest.WantAnswers(t, []apitest.Answered{
			{"create", c.create(obj{"size": 1, "imageRef": image}), status, says},
			{"reimage", c.act(id, "os-reimage", obj{"image_id": image}), status, says},
			{"upload", c.act(id, upload, obj{"image_name": "i"}), status, says},
		})
	}
	c.node.Report(t, apitest.ClusterAA, fsm.Abilities{})
	c.want(c.volume(obj{"size": 1, "imageRef": image}), "solo@bb#bb", host)
	c.node.Report(t, "solo@bb", fsm.Abilities{})
	refused(400, "does not offer to copy images")

	c.Handler = apitest.NewServer(t, c.node, func(cfg *api.Config) { cfg.Glance = nil }).Handler()
	refused(400, "set openstack.glance")
}

func TestAnImageOfNovaStandsForItsBootSnapshot(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	of := func(snapshot string) obj {
		return obj{"imageRef": c.image("server", func(img *api.Image) {
			img.Size, img.Properties["block_device_mapping"] = 0, `[{"source_type": "snapshot", "boot_index": null, "snapshot_id": "data"},
				{"source_type": "snapshot", "boot_index": 0, "snapshot_id": "`+snapshot+`"}]`
		})}
	}
	snapshot := c.snapshot(c.volume(obj{"size": 2}))
	c.want(c.volume(of(snapshot)), snapshot, "snapshot_id")

	eve := *c
	eve.Client = c.With("X-Auth-Token", "eve:q")
	apitest.WantStatus(t, c.create(of(eve.snapshot(eve.volume(obj{"size": 1})))), http.StatusNotFound)
}

func TestImageMetadataIsEditedAndFiltersLists(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id, other := c.volume(obj{"size": 1}), c.volume(obj{"size": 1})
	c.want(other, nil, "volume_image_metadata")
	apitest.WantAnswers(t, []apitest.Answered{
		{"set", c.act(id, "os-set_image_metadata", obj{"metadata": obj{"a": "1"}}), 200, `{"a":"1"}`},
		{"merge", c.act(id, "os-set_image_metadata", obj{"metadata": obj{"b": "2"}}), 200, `{"a":"1","b":"2"}`},
		{"unset", c.act(id, "os-unset_image_metadata", obj{"key": "a"}), 200, ""},
		{"unset again", c.act(id, "os-unset_image_metadata", obj{"key": "a"}), 404, "cannot be found"},
		{"show", c.act(id, "os-show_image_metadata", obj{}), 200, `{"b":"2"}`},
		{"filter", c.Do(http.MethodGet, "/v3/volumes?with_count=1&glance_metadata="+url.QueryEscape("{'b':'2'}"), nil), 200, `"count":1,"volumes":[{"id":"` + id},
	})
}

func TestAnUploadCreatesOneImageOfItsUser(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id := c.volume(obj{"size": 1})
	c.act(id, "os-set_image_metadata", obj{"metadata": obj{"hw_firmware_type": "uefi", "os_glance_failed_import": "x", "img_signature": "s", "image_id": "old"}})
	apitest.WantStatus(t, c.act(id, upload, obj{"image_name": "i", "visibility": "public"}), http.StatusForbidden)
	c.Client = c.With("Idempotency-Key", "k")
	for attempt := range 2 {
		got, images := c.act(id, upload, obj{"image_name": "i", "disk_format": "qcow2"}), c.glance.Images(bob)
		if len(images) != 1 || got.At(t, upload, "image_id") != images[0].ID {
			t.Fatalf("attempt %d: got %s and images %+v", attempt, got.Body, images)
		}
		if img := images[0]; img.Visibility != "private" || !maps.Equal(img.Properties, map[string]string{"hw_firmware_type": "uefi"}) {
			t.Errorf("got %+v", img)
		}
		if attempt == 0 && c.owed().Image != (fsm.Image{ID: images[0].ID, DiskFormat: "qcow2", ContainerFormat: "bare"}) {
			t.Errorf("the member gets %+v", c.owed().Image)
		}
		c.node.Work(t)
	}
}

func TestARefusedUploadLeavesNoImage(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id := c.volume(obj{"size": 1})
	c.node.BeforePropose = func() { c.node.Do(t, fsm.ExtendVolume{ID: id, Size: 2}) }
	apitest.WantAnswers(t, []apitest.Answered{
		{"at the commit", c.act(id, upload, obj{"image_name": "i"}), 400, "extending"},
		{"before it", c.act(id, upload, obj{"image_name": "i"}), 400, "extending"},
	})
	if left := c.glance.Images(bob); len(left) > 0 {
		t.Errorf("got %+v", left)
	}
}

func TestAReservedVolumeIsReimagedOnlyWithConsent(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id, image := c.volume(obj{"size": 1, "imageRef": c.image("old")}), c.image("new")
	c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": id, "instance_uuid": uuid.NewString()}})
	apitest.WantAnswers(t, []apitest.Answered{
		{"without", c.act(id, "os-reimage", obj{"image_id": image}), 400, "current status is reserved"},
		{"with", c.act(id, "os-reimage", obj{"image_id": image, "reimage_reserved": true}), 202, ""},
	})
	c.want(id, "downloading", "status")
	c.node.Work(t)
	c.want(id, "reserved", "status")
	c.want(id, "new", "volume_image_metadata", "os_distro")
}

func TestAVolumeRevertsOnlyToItsLatestSnapshot(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	id := c.volume(obj{"size": 1})
	older, latest := obj{"snapshot_id": c.snapshot(id)}, obj{"snapshot_id": c.snapshot(id)}
	apitest.WantAnswers(t, []apitest.Answered{
		{"older", c.act(id, "revert", older), 400, "not the latest"},
		{"latest", c.act(id, "revert", latest), 202, ""},
		{"meanwhile", c.act(id, "revert", latest), 409, "reverting"},
	})
	c.want(id, "reverting", "status")
	c.node.Work(t)
	c.act(id, "os-extend", obj{"new_size": 2})
	c.node.Work(t)
	grown := c.act(id, "revert", latest)
	c.node.Report(t, apitest.ClusterAA, fsm.Abilities{})
	apitest.WantAnswers(t, []apitest.Answered{
		{"grown", grown, 400, "size"},
		{"without the call", c.act(id, "revert", latest), 400, "does not offer to revert"},
	})
}
