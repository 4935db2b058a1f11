package process

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// socketsPrefix is the prefix of the directory for a driver's socket.
const socketsPrefix = "lockstep-driver-"

// makeSockets creates the private directory for the socket of one process. The directory
// is not beside the lock, because the path of a socket is short. A note beside the lock
// names the directory before it exists, so that the next agent can remove it after a
// crash. The caller must hold the lock, which proves that no process uses an old
// directory.
func (c Config) makeSockets() (dir string, err error) {
	c.removeLeftSockets()
	for _, parent := range []string{os.TempDir(), inMemory} {
		if dir, err = c.makeSocketsIn(parent); err == nil {
			return dir, nil
		}
	}
	return "", err
}

// inMemory is a directory that needs no disk. It takes the socket when the temporary
// directory cannot: its disk is full or read-only, or TMPDIR is wrong.
const inMemory = "/dev/shm"

// maxSocketsParent is the maximum length of the path in which go-plugin can create a
// socket, in bytes. The socket's own path has at most 107, and go-plugin adds
// "/plugin-dir4294967295/plugin4294967295" to the directory.
const maxSocketsParent = 107 - len("/"+socketsPrefix+"0123456789ABCDEF/plugin-dir4294967295/plugin4294967295")

func (c Config) makeSocketsIn(parent string) (dir string, err error) {
	if !filepath.IsAbs(parent) || len(parent) > maxSocketsParent {
		return "", fmt.Errorf("temporary directory %q: must be an absolute path of at most %d bytes", parent, maxSocketsParent)
	}
	dir = filepath.Join(parent, socketsPrefix+rand.Text()[:16])
	if err := c.noteSockets(dir); err != nil && !isFull(err) { //mutant:full-disk-keeps-drivers-closed
		return "", err
	}
	return dir, os.Mkdir(dir, 0o700)
}

func isFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// noteSockets overwrites the note in place, which needs no new disk space. A full disk
// must not keep a driver from opening, since a failover needs it. Without a note, a crash
// leaves the directory behind.
func (c Config) noteSockets(dir string) error {
	f, err := os.OpenFile(c.socketsNote(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(append([]byte(dir), '\n'), 0)
	return errors.Join(err, f.Close())
}

func (c Config) socketsNote() string { return c.Lock + ".sockets" }

// removeLeftSockets removes the socket directory of an earlier process, if it still
// belongs to this user. Another user may have created a directory of the same name in the
// temporary directory. A directory that cannot be removed stays, because it must not keep
// the driver from opening.
func (c Config) removeLeftSockets() {
	f, err := os.Open(c.socketsNote())
	if err != nil {
		return
	}
	noted, err := io.ReadAll(io.LimitReader(f, 4<<10))
	if errors.Join(err, f.Close()) != nil {
		return
	}
	dir, _, _ := strings.Cut(string(noted), "\n") // the rest belongs to an older, longer note
	if !filepath.IsAbs(dir) || !strings.HasPrefix(filepath.Base(dir), socketsPrefix) {
		return // the note is truncated or not ours
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return
	}
	if st, ok := info.Sys().(*syscall.Stat_t); !ok || !info.IsDir() || int(st.Uid) != os.Geteuid() { //mutant:sockets-of-others-removed
		return
	}
	_ = os.RemoveAll(dir) // follows no link //mutant:sockets-left
}
