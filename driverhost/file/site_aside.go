package file

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// asideDir holds the copies that were not known to be ancestors of their sources when
// replication was about to replace them. Only Discard deletes them.
const asideDir = "aside"

// setAside moves a file that is in place to aside/, if there is one. The caller holds the lock.
func (s *site) setAside(name string) error { return s.moveAside(name, s.place(name)) }

// moveAside is setAside for the copy at any path.
func (s *site) moveAside(name, path string) error {
	if here, err := exists(path); err != nil || !here {
		return err
	}

	// The new name is <name>.<time>.<n>, with the first n that is free.
	for n := 1; ; n++ {
		stamp := time.Now().UTC().Format("20060102T150405Z")
		to := s.file(asideDir, fmt.Sprintf("%s.%s.%d", name, stamp, n))
		taken, err := exists(to)
		if err != nil {
			return err
		}
		if !taken {
			return s.moveVital(path, to)
		}
	}
}

// moveVital moves a file durably, and creates its new directory. On a full file system, it uses the reserve.
func (s *site) moveVital(path, to string) error {
	err := s.vital(func() error {
		if err := s.makeDir(filepath.Dir(to)); err != nil {
			return err
		}
		return rename(path, to)
	})
	if err != nil {
		return err
	}
	return s.syncDir(filepath.Dir(to), filepath.Dir(path))
}

// originalOf returns the volume or snapshot of a file in aside/ or held/.
func originalOf(file string) string {
	name, _, _ := strings.Cut(file, ".")
	return name
}

// isCopy reports whether a file in aside/ or held/ is named after a volume or a snapshot.
func isCopy(file string) bool { return isName(originalOf(file)) }

// dropOlder sets aside what the target of a promotion has in place of volumes whose newest data
// are elsewhere. Replication would carry these files there. The caller holds the target's lock.
func (p *promotion) dropOlder() error {
	for _, v := range p.req.Others {
		name := volumePrefix + v.StorageID()
		if v.Site == p.target.id || !validID(v.StorageID()) {
			continue
		}
		if err := p.target.setAside(name); err != nil { //mutant:older-copy-replicated
			return err
		}
		if err := p.target.dropSidecar(name); err != nil {
			return err
		}
	}
	return nil
}

// dropSidecar removes a sidecar that has no file. A round would take that file for one that is
// not mounted, and fail.
func (s *site) dropSidecar(name string) error {
	if listed, err := exists(s.file("meta", name)); err != nil || !listed {
		return err
	}
	if has, err := s.has(name); err != nil || has {
		return err
	}
	return s.drop(name)
}

// aside returns the files that a site and its groups have set aside, in order.
func (s *site) aside() (paths []string, err error) {
	groups, err := listOptional(s.file(groupsDir), validID)
	if err != nil {
		return nil, err
	}
	dirs := []string{s.file(asideDir)}
	for _, id := range groups {
		dirs = append(dirs, s.file(groupsDir, id, asideDir))
	}
	for _, dir := range dirs {
		names, err := listOptional(dir, isCopy)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	slices.Sort(paths)
	return paths, nil
}

// describeAside describes files that are set aside. The mark is the same for members that mount
// the site elsewhere.
func (s *site) describeAside(paths []string) driverhost.Aside {
	if len(paths) == 0 {
		return driverhost.Aside{}
	}
	var names, dirs []string
	for _, path := range paths {
		inSite := strings.TrimPrefix(path, s.file()+"/")
		names = append(names, inSite)
		dirs = append(dirs, filepath.Dir(inSite)+"/")
	}

	// Discard compares the mark, so it deletes no file that was set aside after the operator has looked.
	mark := sha256.Sum256([]byte(strings.Join(names, "\n")))

	dirs = slices.Compact(dirs)
	if len(dirs) > 2 {
		dirs = []string{asideDir + "/", groupsDir + "/*/" + asideDir + "/"}
	}
	return driverhost.Aside{
		Copies: uint64(len(paths)), Mark: hex.EncodeToString(mark[:8]),
		Where: originals(paths) + ", in " + strings.Join(dirs, " and ") + " of the site's directory",
	}
}

// originals names the volumes and snapshots of which files are set aside.
func originals(paths []string) string {
	const named = 10 // with the rest of the sentence, they must fit into a log entry
	var names []string
	for _, path := range paths {
		names = append(names, originalOf(filepath.Base(path)))
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > named {
		return fmt.Sprintf("of %s and %d more", strings.Join(names[:named], ", "), len(names)-named)
	}
	return "of " + strings.Join(names, ", ")
}

// Discard implements [driverhost.Discarder].
func (d *Driver) Discard(ctx context.Context, req driverhost.DiscardRequest) error {
	if err := d.checkSite(req.BackendID); err != nil {
		return err
	}
	s := d.sites[req.BackendID]
	if _, err := s.state(); err != nil {
		return err
	}
	return s.exclusive(ctx, func(siteState) error {
		paths, err := s.aside()
		if err != nil || s.describeAside(paths).Mark != req.Mark { //mutant:later-data-discarded
			return err
		}
		d.log.Warn("discarding data that was set aside", "site", s.id, "files", len(paths))
		return remove(paths...)
	})
}
