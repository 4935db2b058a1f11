//go:build compat

package compat_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

const (
	// blockSize is the unit in which content keeps a volume.
	blockSize = 64 << 10
	// patternSize is the length of the random bytes that repeat in a written block, so that an archive stays small.
	patternSize = 256
)

// content is every byte of a volume: its size, and the blocks that are not all zeros.
type content struct {
	Size   int64
	Blocks map[int64][sha256.Size]byte // by offset
}

// readContent reads a whole file but for its holes.
func readContent(path string) (content, error) {
	f, err := os.Open(path)
	if err != nil {
		return content{}, err
	}
	defer f.Close()
	c := content{Blocks: map[int64][sha256.Size]byte{}}
	if c.Size, err = f.Seek(0, io.SeekEnd); err != nil {
		return c, err
	}
	block, zeros := make([]byte, blockSize), make([]byte, blockSize)
	for offset := int64(0); ; offset += blockSize {
		if offset, err = f.Seek(offset, unix.SEEK_DATA); errors.Is(err, unix.ENXIO) {
			return c, nil
		} else if err != nil {
			return c, err
		}
		offset -= offset % blockSize
		if _, err := f.ReadAt(block, offset); err != nil {
			return c, err
		}
		if !bytes.Equal(block, zeros) {
			c.Blocks[offset] = sha256.Sum256(block)
		}
	}
}

// file returns the path under which users open a volume at a site.
func (d *deployment) file(site, volume string) (string, error) {
	for _, pattern := range []string{"volumes/volume-", "groups/*/volumes/volume-", "volumes/"} { // the last is the example driver's
		if found, _ := filepath.Glob(d.path(site, pattern+volume)); len(found) > 0 {
			return found[0], nil
		}
	}
	return "", fmt.Errorf("site %s has no volume %s", site, volume)
}

// scribble writes to the first block of a volume, and to its last. The bytes differ for each
// volume, and from those that were there.
func (d *deployment) scribble(volume string) (content, error) {
	path, err := d.file(d.active, volume)
	if err != nil {
		return content{}, err
	}
	c, err := readContent(path)
	if err != nil {
		return c, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return c, err
	}
	random := rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, volume, c.Blocks[0])))
	for _, offset := range []int64{0, c.Size - blockSize} {
		pattern := make([]byte, patternSize)
		_, _ = random.Read(pattern) // it never fails
		block := bytes.Repeat(pattern, blockSize/patternSize)
		_, failed := f.WriteAt(block, offset)
		c.Blocks[offset], err = sha256.Sum256(block), errors.Join(err, failed)
	}
	return c, errors.Join(err, f.Close())
}

// write changes a replicated volume, and remembers what it must hold from now on.
func (d *deployment) write(volume string) error {
	c, err := d.scribble(volume)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.written[volume] = c
	return err
}

// holds checks every byte of a volume at a site.
func (d *deployment) holds(site, volume string, want content) {
	d.Helper()
	path, err := d.file(site, volume)
	must(d.T, err)
	got, err := readContent(path)
	must(d.T, err)
	if got.Size != want.Size || !maps.Equal(got.Blocks, want.Blocks) {
		d.Fatalf("%s has other bytes than were written", path)
	}
}

// intact checks that all replicated volumes are usable at the active site, with all their bytes.
func (d *deployment) intact() {
	d.Helper()
	status := map[string]string{}
	for _, v := range list(d.do(http.MethodGet, "/v3/volumes/detail", nil), "volumes") {
		status[text(v, "id")] = text(v, "status")
	}
	for volume, want := range d.written {
		if status[volume] != "available" && status[volume] != "in-use" {
			d.Fatalf("volume %s has status %q at site %s", volume, status[volume], d.active)
		}
		d.holds(d.active, volume, want)
	}
}

// thereAndBack fails over to the other site and back, with new bytes each time.
func (d *deployment) thereAndBack() {
	d.Helper()
	d.intact()
	sites := []string{secondary, primary}
	if d.active == secondary {
		slices.Reverse(sites)
	}
	for _, site := range sites {
		for volume := range d.written {
			must(d.T, d.write(volume))
		}
		d.failOver(site, "planned")
		d.intact()
	}
}
