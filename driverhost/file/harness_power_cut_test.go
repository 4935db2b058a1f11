package file_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// kept is how many bytes of a file a powerCut keeps, besides its size.
const kept = 8 * block

// content is the content of an inode.
type content struct {
	dir  bool
	mode fs.FileMode
	size int64
	head string
}

// diskState is a possible state of a disk: the inode for each path, and the content of
// each inode.
type diskState struct {
	names  map[string]uint64
	inodes map[uint64]content
}

func (s diskState) clone() diskState { return diskState{maps.Clone(s.names), maps.Clone(s.inodes)} }

// powerCut watches a directory tree while a driver works in it. It collects every state
// in which a power loss could leave the tree. Synced changes survive: the content of a
// synced file, the names in a synced directory, and all names that one rename changes
// together. Every other change may survive or not, independently of the rest.
type powerCut struct {
	t       *testing.T
	root    string
	durable diskState
	open    map[uint64]*os.File // keeps inode numbers from being reused
	left    map[string]diskState
}

// newPowerCut returns a powerCut for a tree that is durable so far.
func newPowerCut(t *testing.T, root string) *powerCut {
	t.Helper()
	c := &powerCut{t: t, root: root, open: map[uint64]*os.File{}, left: map[string]diskState{}}
	t.Cleanup(func() {
		for _, f := range c.open {
			must(t, f.Close())
		}
	})
	c.durable = c.now()
	return c
}

// sync replaces a driver's sync. The power may fail right before it.
func (c *powerCut) sync(f *os.File) error {
	now := c.collect()
	fi, err := f.Stat()
	if err != nil {
		return err
	}
	if !fi.IsDir() {
		ino := inodeOf(fi)
		c.durable.inodes[ino] = now.inodes[ino]
		return nil
	}
	dir, err := filepath.Rel(c.root, f.Name())
	if err != nil {
		return err
	}
	for _, names := range c.durable.renamed(now) {
		if slices.ContainsFunc(names, func(name string) bool { return filepath.Dir(name) == dir }) {
			c.durable.rename(now, names)
		}
	}
	return nil
}

// collect adds the states that a power loss could leave now.
func (c *powerCut) collect() (now diskState) {
	now = c.now()
	var changes []func(diskState)
	for _, names := range c.durable.renamed(now) {
		changes = append(changes, func(s diskState) { s.rename(now, names) })
	}
	for ino, is := range now.inodes {
		was, ok := c.durable.inodes[ino]
		if !ok { // a new inode is empty
			was = content{dir: is.dir, mode: is.mode}
			c.durable.inodes[ino] = was
		}
		if was.mode != is.mode {
			changes = append(changes, func(s diskState) { k := s.inodes[ino]; k.mode = is.mode; s.inodes[ino] = k })
		}
		if was.size != is.size || was.head != is.head {
			changes = append(changes, func(s diskState) { k := s.inodes[ino]; k.size, k.head = is.size, is.head; s.inodes[ino] = k })
		}
	}
	c.add(func(int) bool { return false }, changes)
	c.add(func(int) bool { return true }, changes)
	for one := range changes {
		c.add(func(i int) bool { return i == one }, changes)
		c.add(func(i int) bool { return i != one }, changes)
	}
	return now
}

func (c *powerCut) add(survives func(i int) bool, changes []func(diskState)) {
	s := c.durable.clone()
	for i, change := range changes {
		if survives(i) {
			change(s)
		}
	}
	c.left[s.String()] = s
}

// String returns a text that differs for states with different content.
func (s diskState) String() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(s.names)) {
		if s.reached(name) {
			is := s.inodes[s.names[name]]
			if filepath.Base(name) == "journal" { // only people read it, and it is never synced
				is = content{}
			}
			fmt.Fprintf(&b, "%s %v\n", name, is)
		}
	}
	return b.String()
}

// reached reports whether all directories above a name exist.
func (s diskState) reached(name string) bool {
	dir := filepath.Dir(name)
	_, ok := s.names[dir]
	return dir == "." || ok && s.reached(dir)
}

// renamed returns the names that differ, grouped by inode.
func (s diskState) renamed(now diskState) (groups [][]string) {
	seen := map[string]bool{}
	all := maps.Clone(s.names)
	maps.Copy(all, now.names)
	differ := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return s.names[name] == now.names[name] })
	for _, first := range differ {
		if seen[first] {
			continue
		}
		group := []string{first}
		seen[first] = true
		for i := 0; i < len(group); i++ {
			was, is := s.names[group[i]], now.names[group[i]]
			for _, name := range differ {
				w, n := s.names[name], now.names[name]
				if !seen[name] && (w != 0 && (w == was || w == is) || n != 0 && (n == was || n == is)) {
					group = append(group, name)
					seen[name] = true
				}
			}
		}
		groups = append(groups, group)
	}
	return groups
}

func (s diskState) rename(now diskState, names []string) {
	for _, name := range names {
		if ino, ok := now.names[name]; ok {
			s.names[name] = ino
		} else {
			delete(s.names, name)
		}
	}
}

// now returns the current state of the tree.
func (c *powerCut) now() diskState {
	s := diskState{map[string]uint64{}, map[uint64]content{}}
	must(c.t, filepath.WalkDir(c.root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || path == c.root {
			return err
		}
		name, err := filepath.Rel(c.root, path)
		if err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		fi, err := f.Stat()
		if err != nil {
			return errors.Join(err, f.Close())
		}
		ino := inodeOf(fi)
		if _, ok := c.open[ino]; ok {
			must(c.t, f.Close())
		} else {
			c.open[ino] = f
		}
		s.names[name], s.inodes[ino] = ino, content{dir: fi.IsDir(), mode: fi.Mode().Perm()}
		if !fi.IsDir() {
			head, err := io.ReadAll(io.NewSectionReader(c.open[ino], 0, kept))
			s.inodes[ino] = content{mode: fi.Mode().Perm(), size: fi.Size(), head: string(bytes.TrimRight(head, "\x00"))}
			return err
		}
		return nil
	}))
	return s
}

func inodeOf(fi fs.FileInfo) uint64 {
	st, _ := fi.Sys().(*syscall.Stat_t)
	return st.Ino
}

// restore creates a tree from a state.
func (s diskState) restore(t *testing.T, root string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(s.names)) {
		is, path := s.inodes[s.names[name]], filepath.Join(root, name)
		switch {
		case !s.reached(name):
		case is.dir:
			must(t, os.Mkdir(path, 0o700))
		default:
			must(t, os.WriteFile(path, []byte(is.head), 0o600))
			must(t, os.Truncate(path, is.size))
			must(t, os.Chmod(path, is.mode))
		}
	}
}

// eachLeft checks every state that a power loss before now could have left. It also
// checks the states that a power loss can leave now, with returned set to true: the
// driver has answered, so its answer must hold. With -short, it checks a sample of both.
func (c *powerCut) eachLeft(check func(t *testing.T, s diskState, returned bool)) {
	c.t.Helper()
	before := c.left
	c.left = map[string]diskState{}
	c.collect()
	run := func(returned bool, states map[string]diskState) {
		step := 1
		if testing.Short() {
			step += len(states) / 16
		}
		for i, key := range slices.Sorted(maps.Keys(states)) {
			if i%step != 0 {
				continue
			}
			c.t.Run(fmt.Sprintf("returned %v, %d", returned, i), func(t *testing.T) {
				t.Parallel()
				check(t, states[key], returned)
				if t.Failed() {
					t.Logf("of\n%s", key)
				}
			})
		}
	}
	run(false, before)
	run(true, c.left)
}
