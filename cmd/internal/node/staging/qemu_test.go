//go:build qemu

package staging_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/staging"
)

func withQemu(t *testing.T, g *glance, size int64) *staging.Images {
	t.Helper()
	cfg := g.config(t)
	cfg.QemuImg, cfg.Size = "qemu-img", size
	return staging.New(cfg)
}

// made returns a Glance with the file "image" that commands of qemu-img make. They find a raw "disk",
// and DIR stands for its directory.
func made(t *testing.T, commands string) *glance {
	t.Helper()
	dir := t.TempDir()
	ends(t, "write", os.WriteFile(filepath.Join(dir, "disk"), volume("boot"), 0o600), success)
	for command := range strings.SplitSeq(strings.ReplaceAll(commands, "DIR", dir), ";") {
		cmd := exec.CommandContext(t.Context(), "qemu-img", strings.Fields(command)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("qemu-img %s: %v\n%s", command, err, out)
		}
	}
	data, err := os.ReadFile(filepath.Join(dir, "image"))
	ends(t, "read", err, success)
	return &glance{status: "active", data: data}
}

func TestAVolumeComesBackFromEveryFormat(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"qcow2", "vmdk", "vdi", "vhd", "vhdx", "ploop"} {
		g := &glance{status: "queued"}
		s := withQemu(t, g, 1<<30)
		ends(t, format, s.Upload(t.Context(), g.image(format), volumeSize, filling("boot")), success)
		if got, err := download(t.Context(), s, g.image(format)); err != nil || !bytes.Equal(got, volume("boot")) {
			t.Errorf("%s: got %d bytes, %v", format, len(got), err)
		}
	}
}

func TestRealImagesAreConvertedOrRefused(t *testing.T) {
	t.Parallel()
	const refers = "refers to other files"
	for _, tc := range []struct{ format, commands, want string }{
		{"qcow2", "convert -c -O qcow2 -o compat=0.10 disk image", success},
		{"qcow2", "convert -c -O qcow2 -o compression_type=zstd,extended_l2=on disk image", success},
		{"vmdk", "convert -O vmdk -o subformat=streamOptimized disk image", success},
		{"vhd", "convert -O vpc -o subformat=fixed,force_size=on disk image", success},
		{"qcow2", "create -f qcow2 -F raw -b DIR/disk image", refers},
		{"qcow2", "create -f qcow2 -o data_file=DIR/disk,data_file_raw=on image 1M", refers},
		{"vmdk", "create -f vmdk -o subformat=monolithicFlat image 1M", refers},
		{"vmdk", "create -f vmdk -o subformat=twoGbMaxExtentSparse image 1M", refers},
		{"vmdk", "convert -O vmdk disk parent; create -f vmdk -F vmdk -b DIR/parent image", refers},
		{"qcow2", "create -f qed -F raw -b DIR/disk image", "holds qed"},
		{"qcow2", "create -f qcow2 -F raw -b DIR/disk inner; convert -f raw -O qcow2 inner image", "holds qcow2"},
		{"qcow2", "create -f qcow2 image 1T", "at least 1024 GiB"},
		{"qcow2", "create -f qcow2 --object secret,id=s,data=x -o encrypt.format=aes,encrypt.key-secret=s image 1M", "encrypted"},
		{"vhd", "convert -O raw disk image", "qemu-img info: exit status 1"},
	} {
		g := made(t, tc.commands)
		got, err := download(t.Context(), withQemu(t, g, 1<<30), g.image(tc.format))
		if ends(t, tc.commands, err, tc.want); err == nil && !bytes.Equal(got, volume("boot")) {
			t.Errorf("%s: got %d bytes: %.8q", tc.commands, len(got), got)
		}
	}
}

func TestTheFolderMustHoldTheDiskButNotTheVolume(t *testing.T) {
	t.Parallel()
	g := made(t, "convert -O qcow2 disk image")
	for size, want := range map[int64]string{2 * volumeSize: success, volumeSize: "staging.size"} {
		ends(t, "download", withQemu(t, g, size).Download(t.Context(), g.image("qcow2"), 1<<40, func(string) error { return nil }), want)
	}
}
