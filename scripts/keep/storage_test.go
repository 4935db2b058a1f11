package keep_test

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
	_, err = f.WriteString(strings.Repeat("0", numberSize-len(strconv.Itoa(n))) + strconv.Itoa(n))
	return errors.Join(err, f.Close())
}

// readNumber returns the number of the last write to a file, or 0 before the first write.
func readNumber(path string) (int, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	head := make([]byte, numberSize)
	_, err = io.ReadFull(f, head)
	n, _ := strconv.Atoi(string(head)) // zero bytes are no number
	return n, errors.Join(err, f.Close())
}

// copyOf is a file that holds a volume or a snapshot.
type copyOf struct {
	id, site string
	folder   string // such as volumes, replicas or aside
	snapshot bool
	number   int
}

// fileName matches the files of both drivers.
var fileName = regexp.MustCompile(`^(?:volume-|(?:[0-9a-f-]{36}\.)?(snapshot-))?([0-9a-f-]{36})(?:\.\d+T\d+Z\.\d+)?$`)

// copies returns all files of volumes and snapshots, also those at lost sites. It misses a file
// that a driver moves meanwhile.
func (s *storage) copies() (all []copyOf) {
	for _, site := range sites() {
		root := s.mount(site)
		if s.lost[site] {
			root += ".lost"
		}
		_ = filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error { // the function returns no error
			if err != nil {
				return nil //nolint:nilerr // it was moved
			}
			if e.IsDir() && slices.Contains([]string{"meta", "maps", "staging", "deleted", "replaced", "reserve.files"}, e.Name()) {
				return filepath.SkipDir
			}
			if m := fileName.FindStringSubmatch(e.Name()); m != nil && !e.IsDir() {
				n, _ := readNumber(path)
				all = append(all, copyOf{id: m[2], site: site, folder: filepath.Base(filepath.Dir(path)), snapshot: m[1] != "", number: n})
			}
			return nil
		})
	}
	return all
}
