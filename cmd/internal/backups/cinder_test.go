//go:build backups

package backups_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/s3"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/swift"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// labSize gives a mixed chunk, one of zeros, and a short one.
const labSize = 17 * mib

func TestCinderSharesADirectory(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "directory.yaml"), []byte("directory: "+dir))
	write(t, filepath.Join(dir, "cinder-directory.conf"), []byte("[DEFAULT]\nbackup_posix_path = "+dir))
	l := newLab(t, dir, backups.Directory)
	for i, pair := range [][2]string{{"zlib", "gzip"}, {"zstd", "zstd"}, {"none", "bz2"}} {
		l.with(t, pair[0]).exchangeChunks(100*i, pair[1])
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "ab/cd/*/*")); len(left) > 0 {
		t.Errorf("files are left: %v", left)
	}
}

func TestCinderSharesSwift(t *testing.T) {
	l := newLab(t, server(t, "start-swift"), backups.Swift)
	l.exchangeChunks(0, "zlib")
	accounts, err := swift.New(l.cfg.Swift, time.Minute)
	must(t, err)
	own := checkObjects(t, accounts)

	other, err := accounts.Container("other", "a b?c")
	must(t, err)
	must(t, other.Create(t.Context()))
	must(t, other.Put(t.Context(), "private", []byte(secret)))
	link, err := http.NewRequestWithContext(t.Context(), http.MethodPut, strings.Replace(l.cfg.Swift.URL, swift.Project, "project/volumebackups/link", 1), nil)
	must(t, err)
	link.Header = http.Header{"X-Symlink-Target-Account": {"AUTH_other"}, "X-Symlink-Target": {"a%20b%3Fc/private"}}
	answer, err := http.DefaultClient.Do(link)
	must(t, err)
	must(t, answer.Body.Close())
	if got := content(t, own, "link", 0); len(got) > 0 {
		t.Errorf("read %q through a link into another account", got)
	}
}

func TestCinderSharesCeph(t *testing.T) {
	dir := server(t, "start-ceph")
	t.Run("S3", func(t *testing.T) {
		l := newLab(t, dir, backups.S3)
		l.exchangeChunks(0, "zlib")
		buckets, err := s3.New(l.cfg.S3, time.Minute)
		must(t, err)
		checkObjects(t, buckets)
	})
	l := newLab(t, dir, backups.Ceph)
	t.Run("chains", func(t *testing.T) { l.with(t, "").exchangeImages() })
	t.Run("layouts", func(t *testing.T) { l.with(t, "").readOtherLayouts() })
	t.Run("interruptions", func(t *testing.T) { l.with(t, "").interruptImages() })
	t.Run("kill", func(t *testing.T) { l.with(t, "").killProgram() })
	t.Run("damage", func(t *testing.T) { l.with(t, "").damageImages() })
	t.Run("full", func(t *testing.T) { l.with(t, "").fillPool() })
}

// exchangeChunks builds two chains in turns. Each side restores and deletes the other's backups.
func (l lab) exchangeChunks(n int, cindersCompression string) {
	for _, turns := range []string{"LLC", "CCL"} {
		d := newDisk(labSize)
		var last *backupstore.Backup
		for _, turn := range turns {
			if n++; turn == 'L' {
				last = new(l.save(n, d, last))
				l.cinderRestores("", *last, d.data)
			} else {
				last = new(l.cinderSaves(cindersCompression, n, d, last))
				l.holds(*last, d.data)
			}
			d.scribble(byte(n), 8*mib-50*kib, 100*kib)
			clear(d.change(int64(n%10)*100*kib, 90*kib))
		}
		for _, turn := range slices.Backward([]byte(turns)) {
			if turn == 'L' {
				l.cinder("delete", "", *last, nil)
			} else {
				must(l.t, l.Delete(l.t.Context(), *last))
			}
			refused(l.t, l.tryDescribe(*last), "missing")
			last = last.Parent
		}
	}
}

// checkObjects checks that the default container is empty, and takes a list as long as a large volume's.
func checkObjects(t *testing.T, s objects.Store) objects.Container {
	t.Helper()
	c, err := s.Container("project", s.DefaultContainer(""))
	must(t, err)
	must(t, c.List(t.Context(), "", func(name string) error { return fmt.Errorf("%s is left", name) }))
	long := newDisk(11 * mib).data
	must(t, c.Stream(t.Context(), "long", io.MultiReader(bytes.NewReader(long))))
	out, in := io.Pipe()
	must(t, in.CloseWithError(errDisk))
	if c.Stream(t.Context(), "long", io.MultiReader(bytes.NewReader(long[:6*mib]), out)) == nil {
		t.Error("a broken upload has succeeded")
	}
	if !bytes.Equal(content(t, c, "long", 77), long[77:]) {
		t.Error("the long object has other bytes")
	}
	return c
}

func content(t *testing.T, c objects.Container, name string, offset int64) []byte {
	t.Helper()
	body, err := c.Open(t.Context(), name, offset)
	must(t, err)
	defer body.Close()
	data, err := io.ReadAll(body)
	must(t, err)
	return data
}
