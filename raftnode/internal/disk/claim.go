package disk

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// identityFormat is the newest data directory format that this build reads.
const identityFormat = 1

// Claim is this process's claim to its data directory. A directory belongs to one node of
// one deployment forever, and to one process at a time.
type Claim struct {
	lock      *os.File
	path      string // of identity.json
	record    identityRecord
	Directory fsm.Directory // as registered in this run
}

// identityFile says whose the data directory is.
const identityFile = "identity.json"

// identityRecord is the content of identityFile.
type identityRecord struct {
	Format     int    `json:"format"`
	Deployment string `json:"deployment"`
	Node       string `json:"node"`
	Directory  string `json:"directory"` // random id of this directory
	Start      uint64 `json:"start"`     // number of the last start

	// Pending is the nonce of the last start until the deployment has registered that start.
	Pending string `json:"pending,omitempty"`
}

// OpenClaim locks the data directory for this process. The first start records the
// deployment and the node name. A later start with other names fails, because a Raft
// server that changes its name could vote twice.
func OpenClaim(dir, deployment, node string) (*Claim, error) {
	err := errors.Join(identity.ValidateName("deployment", deployment), identity.ValidateName("node", node))
	if err != nil {
		return nil, err
	}

	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}

	want := identityRecord{Format: identityFormat, Deployment: deployment, Node: node}
	is, err := claimDir(dir, want)
	if err != nil {
		return nil, errors.Join(err, unlockDir(lock))
	}

	return &Claim{
		lock: lock, path: filepath.Join(dir, identityFile), record: is,
		Directory: fsm.Directory{ID: is.Directory, Start: is.Start, Nonce: is.Pending},
	}, nil
}

// Registered records that the deployment knows this start. Only then does the next process
// count another one.
func (i *Claim) Registered() error {
	record := i.record
	record.Pending = ""
	content, err := record.encode()
	if err != nil {
		return err
	}
	return WriteDurably(i.path, content)
}

func (r identityRecord) encode() ([]byte, error) {
	content, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("encode identity: %w", err)
	}
	return append(content, '\n'), nil
}

// Close releases the directory for other processes. Call it last, after closing the
// stores.
func (i *Claim) Close() error {
	if err := unlockDir(i.lock); err != nil {
		return fmt.Errorf("unlock data directory: %w", err)
	}
	return nil
}

// lockFile is the file that the owner of a data directory locks.
const lockFile = "lock"

// InUse reports whether a process owns a data directory. It returns false if this user may
// not look.
func InUse(dir string) bool {
	lock, err := os.Open(filepath.Join(dir, lockFile))
	if err != nil {
		return false
	}
	owned := errors.Is(unix.Flock(int(lock.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
	_ = unlockDir(lock) // nothing was written
	return owned
}

// Owner returns the names that a data directory belongs to. They are empty if no node has
// used it, or if this user may not look.
func Owner(dir string) (deployment, node string) {
	var found identityRecord
	content, err := os.ReadFile(filepath.Join(dir, identityFile))
	if err != nil || json.Unmarshal(content, &found) != nil {
		return "", ""
	}
	return found.Deployment, found.Node
}

// lockDir takes an exclusive lock. The kernel releases it when the process ends, even
// after a crash.
func lockDir(dir string) (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == nil {
		return lock, nil
	}
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = errors.New("another process uses it; " +
			"stop the agent that runs on it, and give each node a directory of its own")
	}
	return nil, errors.Join(fmt.Errorf("lock data directory %s: %w", dir, err), lock.Close())
}

// unlockDir releases the lock explicitly, because closing the descriptor is not enough. A
// child process holds copies of all descriptors, and so the lock, until it executes its
// program.
func unlockDir(lock *os.File) error {
	return errors.Join(unix.Flock(int(lock.Fd()), unix.LOCK_UN), lock.Close()) //mutant:directory-locked-by-a-process-that-starts
}

// claimDir compares identity.json with want, or creates it, and counts the start. The
// count exposes a restored older copy: it repeats a start number that the others already
// know. A start that they have not registered is repeated, or the copy would catch up with
// their count by being restarted.
func claimDir(dir string, want identityRecord) (identityRecord, error) {
	path := filepath.Join(dir, identityFile)
	content, err := os.ReadFile(path)
	switch {
	case err == nil:
		found, err := compareIdentity(path, content, want)
		if err != nil {
			return identityRecord{}, err
		}
		want.Directory = found.Directory
		want.Start = found.Start
		want.Pending = found.Pending
	case !errors.Is(err, fs.ErrNotExist):
		return identityRecord{}, fmt.Errorf("identity: %w", err)
	default:
		if _, err := os.Stat(filepath.Join(dir, stableFile)); err == nil {
			return identityRecord{}, fmt.Errorf("%s is missing but %s holds the data of a node: "+
				"put back a copy of that file, "+
				"or start with an empty directory and let the node join again", path, dir)
		}
	}

	// Give a new directory its ID. Count a new start only if the previous one has been registered.
	if want.Directory == "" {
		want.Directory = identity.NewID()
	}
	if want.Pending == "" { //mutant:older-copy-catches-up
		want.Start = want.Start + 1
		want.Pending = identity.NewID()
	}

	if content, err = want.encode(); err != nil {
		return identityRecord{}, err
	}
	err = WriteDurably(path, content)
	if errors.Is(err, unix.ENOSPC) { //mutant:full-disk-keeps-nodes-stopped
		// A full disk must not keep a node from starting, since a failover may need it.
		err = errors.Join((spaceReservation{filepath.Join(dir, spareSnapshot)}).shrinkBy(startSpace),
			(inodeReservation{filepath.Join(dir, spareFiles)}).release(), WriteDurably(path, content)) //mutant:start-without-held-inodes
	}
	return want, err
}

func compareIdentity(path string, content []byte, want identityRecord) (found identityRecord, err error) {
	if err := json.Unmarshal(content, &found); err != nil {
		return found, fmt.Errorf("%s is damaged (%w): put back a copy of that file, "+
			"or start with an empty directory and let the node join again", path, err)
	}

	switch {
	case found.Format > identityFormat:
		return found, fmt.Errorf("%s has format %d and this release reads up to %d: "+
			"start a release that is at least as new as the last one",
			path, found.Format, identityFormat)
	case found.Format < 1 || found.Deployment == "" || found.Node == "":
		return found, fmt.Errorf("%s is damaged (format, deployment or node is missing): "+
			"put back a copy of that file, "+
			"or start with an empty directory and let the node join again", path)
	case found.Deployment != want.Deployment:
		return found, fmt.Errorf("%s belongs to deployment %q, the configuration says %q: "+
			"correct the deployment or use another data directory",
			path, found.Deployment, want.Deployment)
	case found.Node != want.Node:
		return found, fmt.Errorf("%s belongs to node %q, the configuration says %q: "+
			"a node keeps its name; correct it or use another data directory",
			path, found.Node, want.Node)
	}
	return found, nil
}
