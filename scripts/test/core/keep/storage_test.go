package keep_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// sites are the backend ids of every history.
func sites() []string { return []string{"default", "site-b", "site-c"} }

// storage is the directories of the sites, as an operator sees them. A lost site is a directory
// that was moved away.
type storage struct {
	dir  string
	lost map[string]bool
}

// mount is the directory that a site's own is in. It is gone while the site is lost.
func (s *storage) mount(site string) string { return filepath.Join(s.dir, site) }

func (s *storage) path(site string) string { return filepath.Join(s.mount(site), "site") }

func (s *storage) paths() map[string]string {
	all := map[string]string{}
	for _, site := range sites() {
		all[site] = s.path(site)
	}
	return all
}

func newStorage(dir string) (*storage, error) {
	s := &storage{dir: dir, lost: map[string]bool{}}
	var err error
	for _, site := range sites() {
		err = errors.Join(err, os.Mkdir(s.mount(site), 0o700))
	}
	return s, err
}

func (s *storage) lose(site string) error {
	s.lost[site] = true
	return os.Rename(s.mount(site), s.mount(site)+".lost")
}

func (s *storage) find(site string) error {
	delete(s.lost, site)
	return os.Rename(s.mount(site)+".lost", s.mount(site))
}

func (s *storage) away() []string { return slices.Sorted(maps.Keys(s.lost)) }

// numberSize is how many bytes at the start of a volume hold the number of a write.
const numberSize = 8

func writeNumber(path string, n int) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(putNumber(f, n), f.Close())
}

func putNumber(f *os.File, n int) error {
	_, err := f.WriteAt(fmt.Appendf(nil, "%0*d", numberSize, n), 0)
	return err
}

// spoil writes as a bad disk does: the file keeps its mode and its time.
func spoil(path string, n int) error {
	was, err := os.Stat(path)
	if err != nil {
		return err
	}
	return errors.Join(os.Chmod(path, 0o600), writeNumber(path, n), os.Chmod(path, was.Mode()), os.Chtimes(path, time.Time{}, was.ModTime()))
}

// lockSite takes the lock that each call of the file driver needs at the site of a volume's file.
func lockSite(volume string) (unlock func() error, err error) {
	f, err := os.Open(filepath.Join(volume, "../../lock"))
	if err != nil {
		return nil, err
	}
	return f.Close, unix.Flock(int(f.Fd()), unix.LOCK_EX)
}

// readNumber returns the number of the last write to a file, or 0 before the first write.
func readNumber(path string) (int, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	n, err := numberIn(f)
	return n, errors.Join(err, f.Close())
}

func numberIn(f *os.File) (int, error) {
	head := make([]byte, numberSize)
	_, err := f.ReadAt(head, 0)
	n, _ := strconv.Atoi(string(head)) // zero bytes are no number
	return n, err
}

// copyOf is a file that holds a volume or a snapshot.
type copyOf struct {
	id, site string
	folder   string // such as volumes, replicas or aside
	snapshot bool
	number   int
	path     string
}

func (c copyOf) String() string { return fmt.Sprintf("\n  %s has %d", c.path, c.number) }

// fileName matches the files of both drivers, also those that are set aside or held.
var fileName = regexp.MustCompile(`^(?:volume-|(?:[0-9a-f-]{36}\.)?(snapshot-))?([0-9a-f-]{36})(?:\.\d+T\d+Z\.\d+|\.\d+\.\d+\.[0-9a-f]+)?$`)

// copies returns all files of volumes and snapshots, also those at lost sites. It misses a file
// that a driver moves meanwhile.
func (s *storage) copies() (all []copyOf) {
	skipped := []string{"meta", "maps", "seals", "staging", "copying", "import", "drills", "deleted", "released", "replaced", "reserve.files"}
	for _, site := range sites() {
		root := s.mount(site)
		if s.lost[site] {
			root += ".lost"
		}
		_ = filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error { // the function returns no error
			if err != nil {
				return nil //nolint:nilerr // it was moved
			}
			if e.IsDir() && slices.Contains(skipped, e.Name()) {
				return filepath.SkipDir
			}
			if m := fileName.FindStringSubmatch(e.Name()); m != nil && !e.IsDir() {
				n, _ := readNumber(path)
				all = append(all, copyOf{id: m[2], site: site, folder: filepath.Base(filepath.Dir(path)), snapshot: m[1] != "", number: n, path: path})
			}
			return nil
		})
	}
	return all
}
