package process

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// socketsPrefix is the prefix of the directory for a driver's socket. It differs from that of
// earlier releases, whose directories are in use without a lock.
const socketsPrefix = "lockstep-socket-"

// socketDir is the private directory for the socket of one process. It is not in the data directory,
// because the path of a socket is short. Its agent holds a lock on it, which ends with that agent.
type socketDir struct{ *os.File }

// makeSockets creates a directory, and removes those that killed agents have left beside it.
func makeSockets() (dir socketDir, err error) {
	for _, parent := range []string{os.TempDir(), inMemory} { //mutant:full-disk-keeps-drivers-closed
		if dir, err = makeSocketsIn(parent); err == nil {
			break
		}
	}
	return dir, err
}

// inMemory is a directory that needs no disk. It takes the socket when the temporary
// directory cannot: its disk is full or read-only, or TMPDIR is wrong.
const inMemory = "/dev/shm"

// maxSocketsParent is the maximum length of the path in which go-plugin can create a
// socket, in bytes. The socket's own path has at most 107, and go-plugin adds
// "/plugin-dir4294967295/plugin4294967295" to the directory.
const maxSocketsParent = 107 - len("/"+socketsPrefix+"0123456789ABCDEF/plugin-dir4294967295/plugin4294967295")

func makeSocketsIn(parent string) (socketDir, error) {
	if !filepath.IsAbs(parent) || len(parent) > maxSocketsParent {
		return socketDir{}, fmt.Errorf("temporary directory %q: must be an absolute path of at most %d bytes", parent, maxSocketsParent)
	}
	removeLeftSockets(parent) //mutant:sockets-left
	// Until it is locked, another agent can take a new directory for a leftover.
	for range 16 {
		path := filepath.Join(parent, socketsPrefix+rand.Text()[:16])
		if err := os.Mkdir(path, 0o700); err != nil {
			return socketDir{}, err
		}
		if dir, err := lockSockets(path); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.EWOULDBLOCK) {
			return dir, err
		}
	}
	return socketDir{}, fmt.Errorf("temporary directory %q: another process removes each new directory", parent)
}

// lockSockets locks a directory without waiting. It must belong to this user, because any user can
// create such a name in the temporary directory.
func lockSockets(path string) (socketDir, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return socketDir{}, err
	}
	var st unix.Stat_t
	if err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil { //mutant:sockets-of-others-removed
		err = unix.Fstat(int(f.Fd()), &st)
	}
	if err == nil && int(st.Uid) != os.Geteuid() {
		err = fs.ErrPermission
	}
	if err == nil {
		_, err = os.Lstat(path) // the previous holder may have removed it
	}
	if err != nil {
		return socketDir{}, errors.Join(fmt.Errorf("lock %s: %w", path, err), f.Close())
	}
	return socketDir{f}, nil
}

// remove follows no link. It may be called again.
func (d socketDir) remove() error {
	err := os.RemoveAll(d.Name())
	_ = d.Close() // the second close only returns an error
	return err
}

// removeLeftSockets ignores errors, because a leftover must not keep a driver from opening.
func removeLeftSockets(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), socketsPrefix) {
			continue
		}
		if left, err := lockSockets(filepath.Join(parent, entry.Name())); err == nil {
			_ = left.remove()
		}
	}
}
