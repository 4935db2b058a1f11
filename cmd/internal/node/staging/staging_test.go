package staging_test

import (
	"bytes"
	"context"
	"io"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/staging"
	"github.com/lockstep-storage/lockstep/driverhost"
)

const success = "<nil>"

func TestADriverGetsOnlyTheImageThatWasAskedFor(t *testing.T) {
	t.Parallel()
	type world struct {
		*glance
		driverhost.Image

		cfg staging.Config
	}
	for _, tc := range []struct {
		name, want string
		change     func(*world)
	}{
		{"whole", success, func(*world) {}},
		{"no hash", success, func(w *world) { w.Hash = "" }},
		{"other data", "image's hash", func(w *world) { w.data[0]++ }},
		{"other MD5", "image's hash", func(w *world) { w.Hash, w.Checksum = "", "00" }},
		{"unknown hash", "hashing_algorithm", func(w *world) { w.HashAlgorithm = "crc" }},
		{"longer", "image's size", func(w *world) { w.Size-- }},
		{"shorter", "image's size", func(w *world) { w.Size++ }},
		{"too large", "at least 1 GiB", func(w *world) { w.Size = volumeSize + 1 }},
		{"archive", "use bare", func(w *world) { w.ContainerFormat = "ova" }},
		{"raw only", success, func(w *world) { w.cfg.RawOnly = true }},
		{"conversion disabled", "raw_only forbids", func(w *world) { w.cfg.RawOnly = true; w.DiskFormat = "qcow2" }},
		{"deactivated", "use an active one", func(w *world) { w.status = "deactivated" }},
		{"deleted", "404", func(w *world) { w.refuses = 404 }},
		{"Glance is away", "again", func(w *world) { w.refuses = 503 }},
		{"broken off", "again", func(w *world) { w.breaks = true }},
		{"small folder", "staging.size", func(w *world) { w.cfg.Size = 3 }},
		{"full disk", "free space", func(w *world) { w.cfg.Spare = 1 << 60 }},
	} {
		g := &glance{status: "active", data: []byte("boot")}
		w := world{g, g.image("raw"), g.config(t)}
		tc.change(&w)
		got, err := download(t.Context(), staging.New(w.cfg), w.Image)
		if ends(t, tc.name, err, tc.want); err == nil && string(got) != "boot" || err != nil && got != nil {
			t.Errorf("%s: the driver got %q", tc.name, got)
		}
	}
}

func TestAnImageThatNamesOtherFilesNeverReachesQemu(t *testing.T) {
	t.Parallel()
	const (
		reaches, refers = "needs qemu-img", "refers to other files"
		qcow2           = "QFI\xfb\x00\x00\x00\x03"
		whole           = "createType=\"monolithicSparse\"\nRW 1 SPARSE \"a\"\n"
	)
	type at = map[int]string
	for _, tc := range []struct {
		name, format, want string
		bytes              at
	}{
		{"plain", "qcow2", reaches, at{0: qcow2}},
		{"backing file", "qcow2", refers, at{0: qcow2, 15: "\x01"}},
		{"data file", "qcow2", refers, at{0: qcow2, 79: "\x04"}},
		{"unknown feature", "qcow2", refers, at{0: qcow2, 78: "\x01"}},
		{"qcow2 in disguise", "raw", "holds qcow2", at{0: qcow2}},
		{"list in disguise", "iso", "holds vmdk", at{0: "# x\n\nversion=1\n"}},
		{"plain", "vmdk", reaches, at{0: "KDMV", 12: "\x01", 28: "\x01", 512: whole}},
		{"list", "vmdk", refers, at{0: "version=1\n" + whole}},
		{"wrapped list", "vmdk", refers, at{0: "KDMV", 28: "\x01", 512: whole}},
		{"list elsewhere", "vmdk", refers, at{0: "KDMV", 12: "\x01", 28: "\x40", 512: whole}},
		{"extent", "vmdk", refers, at{0: "KDMV", 12: "\x01", 28: "\x01", 512: whole + `RW 1 FLAT "b" 0`}},
		{"parent", "vmdk", refers, at{0: "KDMV", 12: "\x01", 28: "\x01", 512: whole + `parentFileNameHint="b"`}},
		{"parent", "vhd", refers, at{0: "conectix", 63: "\x04"}},
	} {
		g := &glance{status: "active", data: make([]byte, 1024)}
		for offset, text := range tc.bytes {
			copy(g.data[offset:], text)
		}
		_, err := download(t.Context(), staging.New(g.config(t)), g.image(tc.format))
		ends(t, tc.format+", "+tc.name, err, tc.want)
	}
}

func TestACopyWaitsForRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &glance{status: "active", data: []byte("boot")}
		cfg := g.config(t)
		cfg.Size = 7
		s, patient := staging.New(cfg), make(chan error)
		err := s.Download(t.Context(), g.image("raw"), volumeSize, func(string) error {
			go func() {
				_, err := download(t.Context(), s, g.image("raw"))
				patient <- err
			}()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			_, err := download(ctx, s, g.image("raw"))
			return err
		})
		ends(t, "while the folder is full", err, "deadline exceeded")
		ends(t, "afterwards", <-patient, success)
	})
}

func TestWhatACrashHasLeftIsRemoved(t *testing.T) {
	t.Parallel()
	cfg := new(glance).config(t) // it looks at the folder in the end
	ends(t, "write", filling("old")(filepath.Join(cfg.Dir, "left")), success)
	staging.New(cfg)
}

func TestAnUploadCanBeRepeated(t *testing.T) {
	t.Parallel()
	g := &glance{status: "saving", breaks: true}
	s := staging.New(g.config(t))
	upload := func(fill func(string) error) error { return s.Upload(t.Context(), g.image("raw"), volumeSize, fill) }
	ends(t, "during an earlier attempt", upload(filling("early")), "again")
	g.status = "queued"
	ends(t, "the driver fails", upload(func(string) error { return io.ErrClosedPipe }), "closed pipe")
	ends(t, "the answer is lost", upload(filling("boot")), "again")
	ends(t, "after that", upload(filling("late")), success)
	if !bytes.Equal(g.data, volume("boot")) {
		t.Errorf("Glance has %d bytes: %.8q", len(g.data), g.data)
	}
	g.data = g.data[:4]
	ends(t, "Glance has a part", upload(filling("boot")), "has got 4 bytes")
}

func TestOnlyAnImageWithoutDataIsAbandoned(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]string{"queued": "deleted", "saving": "deleted", "active": "active", "deactivated": "deactivated"} {
		g := &glance{status: status}
		if err := staging.New(g.config(t)).Abandon(t.Context(), g.image("raw")); err != nil || g.status != want {
			t.Errorf("%s: got %s, %v; want %s", status, g.status, err, want)
		}
	}
}
