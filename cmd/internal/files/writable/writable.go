// Package writable finds the directories of a configuration that its agent could not write to,
// because of their permissions or of its systemd unit. It changes none of them.
package writable

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// patience bounds the look at one directory, which may be on a share of a lost site.
const patience = 5 * time.Second

// Problems returns an error for each directory of cfg that unit forbids, or that this process
// cannot write to. The unit may be nil.
func Problems(ctx context.Context, cfg config.Config, unit *Unit) (problems []error) {
	dirs := directories(cfg)
	for _, key := range slices.Sorted(maps.Keys(dirs)) {
		found := make(chan error, 1)
		go func() { found <- cmp.Or(unit.check(dirs[key]), checkStore(key, dirs[key])) }() // nothing can end a call to a share that hangs
		var err error
		select {
		case err = <-found:
		case <-time.After(patience):
			err = fmt.Errorf("%s has not answered for %v: check its mount", dirs[key], patience)
		case <-ctx.Done():
			return problems
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", key, err))
		}
	}
	return problems
}

// directories returns what the agent and its file drivers write to, by the key that names it.
func directories(cfg config.Config) map[string]string {
	dirs := map[string]string{"data_dir": cfg.DataDir, "state_backups.directory": cfg.Snapshots.Directory}
	if cfg.Audit.Files > 0 {
		dirs["audit.directory"] = cfg.Audit.Directory
	}
	if cfg.OpenStack.Glance != "" && len(cfg.Backends) > 0 {
		dirs["openstack.staging.directory"] = cfg.OpenStack.Staging.Directory
	}

	for i, b := range cfg.Backends {
		if b.Driver != config.DriverFile {
			continue
		}
		options, _ := b.File() // the configuration is valid
		for site, dir := range options.Sites {
			dirs[fmt.Sprintf("backends[%d].options.sites.%s", i, site)] = dir
		}
	}

	for i, store := range cfg.VolumeBackups.Stores {
		if len(cfg.Backends) > 0 {
			dirs[fmt.Sprintf("%s[%d].directory", storesKey, i)] = store.Directory
		}
	}

	maps.DeleteFunc(dirs, func(_, dir string) bool { return dir == "" })
	return dirs
}

const storesKey = "volume_backups.stores"

// checkStore returns an error for a store of backups that is missing. The agent never creates one.
func checkStore(key, dir string) error {
	if strings.HasPrefix(key, storesKey) && unix.Access(dir, unix.F_OK) != nil {
		return fmt.Errorf("%s does not exist: mount or create it", dir)
	}
	return nil
}

// Check returns why this process can neither write to a directory nor create it, with the remedy.
func Check(dir string) error {
	err := unix.Access(dir+"/.", unix.W_OK)
	for at := dir; errors.Is(err, fs.ErrNotExist) && at != filepath.Dir(at); {
		at = filepath.Dir(at)
		err = unix.Access(at, unix.W_OK)
	}
	switch {
	case errors.Is(err, unix.EROFS):
		return fmt.Errorf("%s is read-only: check its mount, or %s", dir, allow(dir))
	case err != nil:
		return fmt.Errorf("cannot write to %s: %w: make it a directory of the agent's user", dir, err)
	}
	return nil
}

func allow(dir string) string {
	return "create it, add ReadWritePaths=" + dir + " with 'systemctl edit lockstep', and restart the agent"
}
