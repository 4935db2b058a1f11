package host

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// Store keeps small records, which libvirt's hook and later processes read.
type Store interface {
	// Load changes nothing if the record does not exist.
	Load(name string, into any) error
	Save(name string, record any) error
}

// The durable records.
const (
	commitmentFile = "commitment.json"
	proofFile      = "proof.json"
	revokedFile    = "revoked.json"
)

// The records of one boot.
const (
	configFile           = "config.json"
	permitFile           = "permit.json"
	pausedFile           = "paused.json"
	stoppedFile          = "stopped.json"
	overrideFile         = "override.json"
	probeFile            = "probe.json"    // the hook writes it
	admittedFile         = "admitted.json" // the hook writes it
	retiredFile          = "retired.json"
	rehearsalRequestFile = "rehearse.json"
	rehearsalFile        = "rehearsal.json"
)

// commitment is what the voters may rely on, whatever happens to the host.
type commitment struct {
	Order     lease.Order `json:"order"`
	Enforcing bool        `json:"enforcing"`
	Addresses []string    `json:"addresses"`
}

func (c commitment) equal(other commitment) bool {
	sameOrder := c.Order.Version == other.Order.Version && c.Order.Disks == other.Order.Disks
	return sameOrder && c.Enforcing == other.Enforcing && slices.Equal(c.Addresses, other.Addresses)
}

// proof is what the self-checks have established. It is durable, because a fence may still rely on a host
// that has rebooted, and that cannot repeat the checks without a lease.
type proof struct {
	HookCalled bool `json:"hook_called"`
	Blind      bool `json:"blind"` // the guard cannot see or signal some guest's process

	// HookKnowsDisks is false if the hook runs an older program than the guard, as it may in a container.
	HookKnowsDisks bool `json:"hook_knows_disks,omitempty"`
}

// probeAnswer is what the hook writes when libvirt starts the probe.
type probeAnswer struct {
	lease.Version // of the stored order

	KnowsDisks bool `json:"knows_disks,omitempty"`
}

// permit says which guests may start on an enforcing host.
type permit struct {
	Armed    bool          `json:"armed"`
	LeaseEnd time.Duration `json:"lease_end"`
}

// directory is a [Store] with one file for each record.
type directory string

func (d directory) Load(name string, into any) error {
	path := filepath.Join(string(d), name)
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, into); err != nil {
		return fmt.Errorf("%s is damaged: %w: release the guard, and then delete the file", path, err)
	}
	return nil
}

func (d directory) Save(name string, record any) error {
	content, err := json.Marshal(record)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(filepath.Join(string(d), name), content); err != nil {
		// The name of the temporary file would make each report differ, and cost a log entry.
		if cause, ok := errors.AsType[*fs.PathError](err); ok {
			err = cause.Err
		}
		return fmt.Errorf("write %s in %s: %w: check that file system", name, d, err)
	}
	return atomicfile.SyncDir(string(d))
}
