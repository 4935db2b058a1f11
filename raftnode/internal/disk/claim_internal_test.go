package disk

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

func TestIdentityOfADataDirectory(t *testing.T) {
	t.Parallel()
	const valid = `{"format":1,"deployment":"east","node":"node1"}`
	tests := map[string]struct {
		content string // of identity.json; "" for no file
		beside  string // another file in the directory
		want    string // part of the error; "" for success
	}{
		"an empty directory is claimed":                 {},
		"the same node comes back":                      {content: valid},
		"what a newer release added is ignored":         {content: `{"format":1,"deployment":"east","node":"node1","zone":"a"}`},
		"what an interrupted start left is overwritten": {beside: "identity.json.tmp"},
		"another deployment is refused":                 {content: `{"format":1,"deployment":"west","node":"node1"}`, want: `belongs to deployment "west"`},
		"another node name is refused":                  {content: `{"format":1,"deployment":"east","node":"node2"}`, want: `belongs to node "node2"`},
		"a newer format is refused":                     {content: `{"format":2,"deployment":"east","node":"node1"}`, want: "format 2 and this release reads up to 1"},
		"half a file is damaged":                        {content: valid[:20], want: "damaged"},
		"an empty object is damaged":                    {content: `{}`, want: "damaged"},
		"state without an identity is refused":          {beside: stableFile, want: "identity.json is missing"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			if test.content != "" {
				testkit.WriteFile(t, filepath.Join(dir, "identity.json"), []byte(test.content))
			}
			if test.beside != "" {
				testkit.WriteFile(t, filepath.Join(dir, test.beside), []byte("x"))
			}
			id, err := OpenClaim(dir, "east", "node1")
			testkit.WantError(t, err, test.want)
			if err == nil && id.Close() != nil {
				t.Error("the directory was not released")
			}
		})
	}
}

// On a full disk, a start must use a part of the space and the inodes that are held for a
// snapshot.
func TestStartOnAFullDiskUsesHeldSpace(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	spare := spaceReservation{filepath.Join(dir, spareSnapshot)}
	files := inodeReservation{filepath.Join(dir, spareFiles)}
	if err := errors.Join(spare.hold(3*startSpace, 0), files.hold(), os.Symlink("/dev/full", filepath.Join(dir, "identity.json.tmp"))); err != nil {
		t.Fatal(err)
	}
	_, err := OpenClaim(dir, "east", "node1")
	if !errors.Is(err, unix.ENOSPC) {
		t.Errorf("a disk without any space took the identity: %v", err)
	}
	if left := spare.size(); left != 2*startSpace {
		t.Errorf("%d bytes are still held, want %d", left, 2*startSpace)
	}
	if exists(files.dir) {
		t.Error("the inodes are still held")
	}
}

// A starting child process briefly holds copies of all file descriptors. That must not
// keep the next process from opening the data directory.
func TestDirectoryIsReleasedWhileAnotherProcessStarts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	id, err := OpenClaim(dir, "east", "node1")
	testkit.WantError(t, err, "")
	started, err := unix.Dup(int(id.lock.Fd()))
	testkit.WantError(t, err, "")
	testkit.WantError(t, id.Close(), "")
	again, err := OpenClaim(dir, "east", "node1")
	testkit.WantError(t, errors.Join(err, unix.Close(started)), "")
	testkit.WantError(t, again.Close(), "")
}

func TestIdentityNamesAreChecked(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	for field, names := range map[string][2]string{
		`deployment ""`:     {"", "node1"},
		`deployment "a b"`:  {"a b", "node1"},
		`node "node1@east"`: {"east", "node1@east"},
		`node "nnnn`:        {"east", strings.Repeat("n", 129)},
	} {
		_, err := OpenClaim(dir, names[0], names[1])
		testkit.WantError(t, err, field)
	}
	if exists(dir) {
		t.Error("a refused name left a directory behind")
	}
}

func TestTwoProcessesNeverShareADirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first, err := OpenClaim(dir, "east", "node1")
	if err != nil {
		t.Fatal(err)
	}
	_, err = OpenClaim(dir, "east", "node1")
	testkit.WantError(t, err, "lock data directory "+dir)
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second, err := OpenClaim(dir, "east", "node1")
	if err != nil {
		t.Fatalf("the lock outlived its process: %v", err)
	}
	if err := second.Close(); err != nil {
		t.Fatal(err)
	}
}
