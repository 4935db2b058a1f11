package diskfaults_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// mark is the content of a site's token file.
type mark struct {
	Role  string           `json:"role"`
	Token driverhost.Token `json:"token"`
}

// marks reads the token files of both sites. A site without a token file gets a zero
// mark.
func marks(dir string) (map[string]mark, error) {
	all := map[string]mark{}
	for _, site := range []string{siteA, siteB} {
		data, err := os.ReadFile(filepath.Join(dir, site, "token"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var m mark
		if err := errors.Join(err, json.Unmarshal(data, &m)); err != nil {
			return nil, fmt.Errorf("token of %s: %w", site, err)
		}
		all[site] = m
	}
	return all, nil
}

// checkInterrupted checks what users see after a call was interrupted. At the active
// site, if there is one, each file must be as before the call or as after it.
func checkInterrupted(dir string, before, after state) error {
	now, err := marks(dir)
	site := siteA
	if a, b := now[siteA], now[siteB]; a.Role != "active" || b.Role == "active" && a.Token.Less(b.Token) {
		site = siteB
	}
	if err != nil || now[site].Role != "active" {
		return err
	}
	return checkFiles(filepath.Join(dir, site), before.files, after.files)
}

// checkPromised checks that the active site has exactly the promised files, and that no
// token has decreased.
func checkPromised(dir string, was map[string]mark, s state) error {
	now, err := marks(dir)
	if err != nil {
		return err
	}
	for site, m := range was {
		if now[site].Token.Less(m.Token) {
			return fmt.Errorf("the token of %s decreased from %v to %v", site, m.Token, now[site].Token)
		}
	}
	if m := now[s.site]; m != (mark{"active", s.token}) {
		return fmt.Errorf("%s is %s with the token %v, not active with %v", s.site, m.Role, m.Token, s.token)
	}
	return checkFiles(filepath.Join(dir, s.site), s.files)
}

// checkFiles checks that each file that users see matches one of the choices. A file that
// is in all choices must exist.
func checkFiles(site string, choices ...files) error {
	seen, err := visible(site)
	if err != nil {
		return err
	}
	for path := range choices[0] {
		if !slices.Contains(seen, path) && !slices.ContainsFunc(choices, func(f files) bool { _, has := f[path]; return !has }) {
			return fmt.Errorf("%s lacks %s", site, path)
		}
	}
	for _, path := range seen {
		err := fmt.Errorf("%s has %s, which was deleted or never created", site, path)
		for _, f := range choices {
			if c, ok := f[path]; ok && err != nil {
				err = c.check(filepath.Join(site, path))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// visible returns the paths of the files at a site that users see.
func visible(site string) (paths []string, err error) {
	for _, dir := range []string{"volumes", "snapshots", "import"} {
		entries, err := os.ReadDir(filepath.Join(site, dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			if filepath.Ext(e.Name()) != ".tmp" {
				paths = append(paths, filepath.Join(dir, e.Name()))
			}
		}
	}
	return paths, nil
}

// check compares a file with the expected content.
func (c content) check(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	fi, err := f.Stat()
	if err == nil && fi.Size() != c.gib<<30 {
		err = fmt.Errorf("%s has %d bytes, want %d GiB", path, fi.Size(), c.gib)
	}
	for i := 0; i < blocks && err == nil; i++ {
		data := make([]byte, file.MinBlockSize)
		if _, err = f.ReadAt(data, offset(i)); err == nil && !bytes.Equal(data, c.block(i)) {
			err = fmt.Errorf("%s has %d at %d, want %d", path, data[0], offset(i), c.block(i)[0])
		}
	}
	return errors.Join(err, f.Close())
}

// across returns where the other site has its copy of a file. A released volume has its old
// name only at the site that was in use when it was released.
func across(path string) string {
	const old, own = "import/lun", "import/volume-v4"
	switch path {
	case old:
		return own
	case own:
		return old
	}
	return filepath.Join("replicas", filepath.Base(path))
}

// checkInStep checks that both sites have settled after a round of replication. The other
// site must have a replica of everything that is replicated, and a copy of every volume that
// was released. Neither site may have leftovers.
func checkInStep(dir string, s state) error {
	for path, c := range s.files {
		if err := c.check(filepath.Join(dir, s.other(), across(path))); err != nil {
			return err
		}
	}
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && s.leftover(path) {
			return fmt.Errorf("%s is left over", path)
		}
		return err
	})
}

// leftover reports whether a file is an unfinished part, or belongs to a deleted volume
// or snapshot.
func (s state) leftover(path string) bool {
	dir, name := filepath.Base(filepath.Dir(path)), filepath.Base(path)
	if dir == "aside" {
		return lost().check(path) != nil
	}
	_, volume := s.files["volumes/"+name]
	_, snapshot := s.files["snapshots/"+name]
	named := dir != "import" && (strings.HasPrefix(name, "volume-") || strings.HasPrefix(name, "snapshot-"))
	return named && !volume && !snapshot || slices.Contains([]string{"staging", "copying", "adopting"}, dir) || filepath.Ext(name) == ".tmp" || name == "probe"
}
