package worker_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// cloud is a driver that copies images, and their service.
type cloud struct {
	*driver

	file string
}

func (d cloud) WriteImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	return d.update, d.call(ctx, "write", fmt.Sprintf("%s@%d replace=%v first=%v", req.Volume.ID, req.Token.Epoch, req.Replace, driverhost.FirstTry(ctx)))
}

func (d cloud) ReadImage(ctx context.Context, req driverhost.ImageRequest) error {
	left, err := os.ReadFile(req.Path)
	return errors.Join(err, os.WriteFile(req.Path, []byte("data"), 0o600), d.call(ctx, "read", string(left)))
}

func (d cloud) CloneImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	return d.update, d.call(ctx, "clone", req.Locations[0])
}

func (d cloud) Kill() { _ = d.call(context.Background(), "kill", "") }

func (cloud) Locations(context.Context, driverhost.Image) ([]string, error) {
	return []string{"rbd://i"}, nil
}

func (d cloud) Download(ctx context.Context, _ driverhost.Image, _ int64, use func(string) error) error {
	if err := d.call(ctx, "download", ""); err != nil {
		return err
	}
	return use(d.file)
}

func (d cloud) Upload(ctx context.Context, image driverhost.Image, _ int64, fill func(string) error) error {
	if err := errors.Join(os.WriteFile(d.file, nil, 0o600), fill(d.file)); err != nil {
		return err
	}
	info, err := os.Stat(d.file)
	if err != nil {
		return err
	}
	uploaded := fmt.Sprint(info.Size()>>30, " GiB")
	if image.Store != "" {
		uploaded += " to " + image.Store
	}
	return d.call(ctx, "upload", uploaded)
}

func (d cloud) Abandon(ctx context.Context, _ driverhost.Image) error {
	return d.call(ctx, "abandon", "")
}

// inCloud starts a member with the newest log format and the volume v.
func inCloud(t *testing.T) *node {
	t.Helper()
	d := cloud{newDriver(), filepath.Join(t.TempDir(), "image")}
	d.can.Images, d.can.CloneImage, d.can.GroupSnapshots, d.can.Disconnect = true, true, true, true
	n := start(newWorld(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.Images, svc.Open, svc.Zones = d, opener(d.driver, d), map[string]string{"default": "east", "site-b": "west"}
	})
	n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
	n.lease.grant()
	synctest.Wait()
	n.must(fsm.FinalizeFormat{Format: fsm.Format})
	n.create("v")
	return n
}

// causes commits commands, and expects exactly some calls within a minute.
func (n *node) causes(calls []string, cmds ...fsm.Command) {
	n.tb.Helper()
	before := len(n.heard())
	n.must(cmds...)
	time.Sleep(time.Minute)
	if got := n.heard()[before:]; !slices.Equal(got, calls) {
		n.tb.Errorf("got the calls %q, want %q", got, calls)
	}
}

func (n *node) shows(volume string, want fsm.VolumeStatus) {
	n.tb.Helper()
	if got := n.volume(volume).Status; got != want {
		n.tb.Errorf("volume %s is %s after %q, want %s", volume, got, n.heard(), want)
	}
}

func fromImage(volume, format string) fsm.Command {
	return fsm.CreateVolume{Volume: fsm.Volume{ID: volume, Size: 1, Host: hostName}, Image: fsm.Image{ID: "i", DiskFormat: format, ContainerFormat: "bare"}}
}

func TestImagesAreCopied(t *testing.T) {
	t.Parallel()
	const write = "write w@1 replace=false first=true"
	reimage, upload := fsm.ReimageVolume{ID: "v", Image: fsm.Image{ID: "i"}}, fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "i"}}
	for name, test := range map[string]struct {
		ask         fsm.Command
		unsupported string // a call
		calls       []string
		volume      string
		status      fsm.VolumeStatus
	}{
		"inside the storage": {fromImage("w", "raw"), "", []string{"clone rbd://i"}, "w", fsm.StatusAvailable},
		"from other storage": {fromImage("w", "raw"), "clone", []string{"clone rbd://i", "download", write}, "w", fsm.StatusAvailable},
		"not raw":            {fromImage("w", "qcow2"), "", []string{"download", write}, "w", fsm.StatusAvailable},
		"not written":        {fromImage("w", "qcow2"), "write", []string{"download", write}, "w", fsm.StatusError},
		"reimage":            {reimage, "", []string{"download", "write v@1 replace=true first=true"}, "v", fsm.StatusAvailable},
		"refused image":      {reimage, "download", []string{"download"}, "v", fsm.StatusError},
		"upload":             {upload, "", []string{"read", "upload 1 GiB"}, "v", fsm.StatusAvailable},
		"failed upload":      {upload, "read", []string{"read", "abandon"}, "v", fsm.StatusAvailable},
	} {
		bubble(t, name, func(t *testing.T) {
			n := inCloud(t)
			n.on(test.unsupported, answers(errors.ErrUnsupported))
			n.causes(test.calls, test.ask)
			n.shows(test.volume, test.status)
		})
	}
}

func TestAnUploadNamesTheImageStoreOfTheVolumeType(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := inCloud(t)
		specs := []fsm.KeyValue{{Key: "image_service:store_id", Value: "cheap"}}
		n.must(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "archive", ExtraSpecs: specs}})
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: hostName, VolumeType: "t"}})
		synctest.Wait()
		n.causes([]string{"read", "upload 1 GiB to cheap"}, fsm.UploadVolume{ID: "w", Image: fsm.Image{ID: "i"}})
	})
}

func TestACopyThatTakesLong(t *testing.T) {
	t.Parallel()
	planned := fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Planned, Attached: true}
	bubble(t, "holds up neither other operations nor a drain", func(t *testing.T) {
		n := inCloud(t)
		n.on("download", untilCancelled)
		for i := range 40 {
			n.must(fromImage(fmt.Sprint("w", i), "qcow2"))
		}
		n.create("empty")
		n.shows("empty", fsm.StatusAvailable)
		n.causes(nil, planned)
		if n.count("download") != 4 || n.proposed("MemberDrained") != 1 {
			t.Errorf("%d drains after %q", n.proposed("MemberDrained"), n.heard())
		}
	})
	bubble(t, "is repeated at the new site from the same file", func(t *testing.T) {
		n := inCloud(t)
		n.on("write", untilCancelled)
		n.must(fromImage("w", "qcow2"))
		time.Sleep(time.Hour)
		n.on("write", nil)
		n.switchTo("f")
		time.Sleep(time.Minute)
		n.shows("w", fsm.StatusAvailable)
		if n.count("download") != 1 || n.count("write w@2 replace=false first=false") != 1 || n.count("kill") != 0 {
			t.Errorf("got the calls %q", n.heard())
		}
	})
	bubble(t, "is killed if it ignores a drain", func(t *testing.T) {
		n := inCloud(t)
		n.on("write", func(context.Context) error { return untilCancelled(t.Context()) }) //nolint:contextcheck // this driver ignores its context
		n.must(fromImage("w", "qcow2"))
		synctest.Wait()
		n.causes([]string{"kill"}, planned)
	})
	for _, pause := range []time.Duration{time.Second, time.Hour} {
		bubble(t, fmt.Sprint("begins with an empty file after a freeze of ", pause), func(t *testing.T) {
			n := inCloud(t)
			n.on("read", untilCancelled)
			n.causes([]string{"read"}, fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "i"}})
			n.on("read", nil)
			n.must(fsm.SetFrozen{Cluster: clusterName, Frozen: true})
			time.Sleep(pause)
			n.must(fsm.SetFrozen{Cluster: clusterName})
			time.Sleep(time.Minute)
			if n.count("read data") != 0 || n.count("upload") != 1 || n.count("abandon") != 0 {
				t.Errorf("got the calls %q", n.heard())
			}
		})
	}
}

func TestACopyWaitsForTheImageService(t *testing.T) {
	t.Parallel()
	for away, want := range map[time.Duration]fsm.VolumeStatus{9 * time.Minute: fsm.StatusAvailable, 11 * time.Minute: fsm.StatusError} {
		bubble(t, away.String(), func(t *testing.T) {
			n := inCloud(t)
			n.on("download", answers(driverhost.RetryAfter(time.Second, errBroken)))
			n.must(fromImage("w", "qcow2"))
			time.Sleep(away)
			n.on("download", nil)
			time.Sleep(time.Minute)
			n.shows("w", want)
		})
	}
}
