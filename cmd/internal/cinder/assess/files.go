package assess

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
)

// dumpPrefixSize is the number of bytes within which a dump names its format.
const dumpPrefixSize = 64

// ReadConfiguration reads Cinder's files and directories. An assessment of a dump needs none.
func ReadConfiguration(paths []string) ([]cinderconf.File, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	for _, path := range paths {
		if isDump(path) {
			return nil, fmt.Errorf("%s is a dump of Cinder's database: pass it with --dump", path)
		}
	}
	files, _, err := cinderconf.Read(paths)
	if err != nil {
		return nil, fmt.Errorf("%w: name Cinder's configuration files, as a user who may read them", err)
	}
	for _, file := range files {
		if bytes.HasPrefix(file.Content, []byte("\ufeff")) {
			return nil, fmt.Errorf("%s begins with a byte order mark (BOM), which Cinder rejects: save it without one", file.Path)
		}
	}
	return files, nil
}

// isDump leaves a pipe unread, because it could not be read again.
func isDump(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	prefix, err := readPrefix(path, dumpPrefixSize)
	return err == nil && bytes.Contains(prefix, []byte(`"lockstep-cinder-dump"`))
}

// CheckKeyrings names a keyring that cannot be read, which Ceph's own error does not.
func CheckKeyrings(bySite map[string]string) error {
	for _, site := range slices.Sorted(maps.Keys(bySite)) {
		if _, err := readPrefix(bySite[site], 1); err != nil {
			return fmt.Errorf("the keyring of site %s: %w: check --ceph-keyring", site, err)
		}
	}
	return nil
}

func readPrefix(path string, size int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it was only read
	return io.ReadAll(io.LimitReader(file, size))
}
