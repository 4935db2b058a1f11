//go:build ceph

package rbd_test

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

// tool runs one of Ceph's programs as the administrator of the primary site.
func (l *lab) tool(program string, args ...string) string {
	l.Helper()
	return l.toolAt("a", program, args...)
}

func (l *lab) toolAt(site, program string, args ...string) string {
	l.Helper()
	out, err := exec.Command(program, append([]string{"--conf", filepath.Join(l.dir, site, "ceph.conf")}, args...)...).CombinedOutput() //nolint:noctx // also in a cleanup
	if err != nil {
		l.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

// Cinder makes boot volumes as clones of Glance's images, and may leave out exclusive-lock.
func TestVolumesOfCinderFollowAFailover(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	parent := "volumes/glance-" + uuid.NewString()
	l.tool("rbd", "create", "--size", "1G", parent)
	l.tool("rbd", "snap", "create", parent+"@snap")
	l.tool("rbd", "snap", "protect", parent+"@snap")
	all := volumes(2)
	for i, mode := range []rbd.Mirroring{rbd.Snapshot, rbd.Journal} {
		name := "boot-" + all[i].ID
		l.tool("rbd", "clone", "--image-feature", "layering", parent+"@snap", "volumes/"+name)
		all[i].Type = typeWith(mode)
		l.twice("adopt", func() error {
			_, err := d.ManageVolume(t.Context(), driverhost.ManageVolumeRequest{Token: token, Volume: all[i], Reference: name})
			return err
		})
	}
	l.replicated(l.client("b"), all, l.sums(l.client("a"), all))
	token = l.token()
	l.failOver(d, driverhost.FailoverRequest{Token: token, ID: uuid.NewString(), From: "default", Target: "site-b", Volumes: all}, driverhost.OldSiteFenced)
	err := d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: "site-b"})
	for _, v := range all {
		err = errors.Join(err, d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: v}))
	}
	if err != nil {
		t.Error(err)
	}
}

func TestVolumesForSeveralServers(t *testing.T) {
	l := newLab(t)
	d, token := l.primary()
	v := driverhost.Volume{ID: uuid.NewString(), SizeGiB: 1, Multiattach: true, Replicated: true}
	if _, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: v}); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("a replicated one: %v", err)
	}
	v.Replicated = false
	l.twice("create", func() error {
		_, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: token, Volume: v})
		return err
	})
	if info := l.tool("rbd", "info", "volumes/volume-"+v.ID); strings.Contains(info, "exclusive-lock") {
		t.Error(info)
	}
}

func TestVolumesFindTheBackendByCindersName(t *testing.T) {
	stats, err := newLab(t).driverWith("default", `, "volume_backend_name": "fast"`).Stats(t.Context())
	if got := stats.Offers["volume_backend_name"]; err != nil || len(got) != 1 || got[0] != "fast" {
		t.Errorf("got %q, %v; want fast", got, err)
	}
}

func TestVolumesHaveTheQuotaOfTheirPool(t *testing.T) {
	l := newLab(t)
	d, _ := l.primary()
	l.tool("ceph", "osd", "pool", "set-quota", "volumes", "max_bytes", "3G")
	defer l.tool("ceph", "osd", "pool", "set-quota", "volumes", "max_bytes", "0")
	if stats, err := d.Stats(t.Context()); err != nil || stats.TotalCapacityGiB != 3 || stats.FreeCapacityGiB > 3 {
		t.Errorf("got %+v, %v", stats, err)
	}
}
