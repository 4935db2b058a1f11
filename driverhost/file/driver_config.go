package file

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Primary is the backend id of the primary site.
const Primary = "default"

// The bounds of Config.BlockSize, in bytes.
const (
	MinBlockSize = 4 << 10
	MaxBlockSize = 16 << 20
)

// Config describes one backend: its sites, and how replication keeps them equal.
type Config struct {
	// Sites maps each backend id to the absolute path of its directory. It must have
	// "default", the primary. The other sites are replication targets. See Limits in
	// DESIGN.md for the mount options that NFS sites may have.
	Sites map[string]string `yaml:"sites"`

	// Exports maps each backend id to the NFS export of that site's directory, as HOST:/PATH.
	// Servers then get connections of type nfs. Without exports they get a local path, which
	// Nova takes for a block device.
	Exports map[string]string `yaml:"exports,omitempty"`

	// ReplicationInterval is the time between the starts of two rounds of replication. It
	// must be greater than zero.
	ReplicationInterval time.Duration `yaml:"replication_interval"`

	// BlockSize is the unit of comparison and copying in bytes. It is a power of two from
	// MinBlockSize to MaxBlockSize. Comparing a volume takes about 80 bytes of memory for
	// each block with data.
	BlockSize int64 `yaml:"block_size"`

	// LastSyncTimeout bounds how long a forced failover may take to fence the old site
	// and make a last copy of it. If it is zero, the failover tries neither.
	LastSyncTimeout time.Duration `yaml:"last_sync_timeout"`

	// PromoteDelay is an artificial pause before each promotion. Use it to rehearse a
	// failover in which a node dies while it promotes. The default is 0.
	PromoteDelay time.Duration `yaml:"promote_delay"`
}

// DefaultConfig returns a configuration that lacks only its sites.
func DefaultConfig() Config {
	return Config{
		ReplicationInterval: time.Second,
		BlockSize:           64 << 10,
		LastSyncTimeout:     5 * time.Second,
	}
}

// Targets returns the replication targets in order: all sites but the primary.
func (c Config) Targets() []string {
	return slices.DeleteFunc(c.siteIDs(), func(id string) bool { return id == Primary })
}

func (c Config) siteIDs() []string {
	return slices.Sorted(maps.Keys(c.Sites))
}

// OptionError says which option of a [Config] is invalid, and why.
type OptionError struct {
	Key     string // the option's path in YAML, such as sites.default
	Problem string
}

// Error implements error.
func (e *OptionError) Error() string { return e.Key + ": " + e.Problem }

func invalidOption(key, format string, args ...any) error {
	return &OptionError{Key: key, Problem: fmt.Sprintf(format, args...)}
}

// Validate returns an [*OptionError] for the first invalid option.
func (c Config) Validate() error {
	if err := cmp.Or(c.validateSites(), c.validateExports()); err != nil {
		return err
	}
	switch {
	case c.ReplicationInterval <= 0:
		return invalidOption("replication_interval", "%s is not greater than zero", c.ReplicationInterval)
	case c.BlockSize < MinBlockSize, c.BlockSize > MaxBlockSize, c.BlockSize&(c.BlockSize-1) != 0:
		return invalidOption("block_size", "%d is not a power of two from %d to %d", c.BlockSize, MinBlockSize, MaxBlockSize)
	case c.LastSyncTimeout < 0:
		return invalidOption("last_sync_timeout", "%s is less than zero", c.LastSyncTimeout)
	case c.PromoteDelay < 0:
		return invalidOption("promote_delay", "%s is less than zero", c.PromoteDelay)
	}
	return nil
}

func (c Config) validateSites() error {
	if _, ok := c.Sites[Primary]; !ok {
		return invalidOption("sites", "the primary %q is missing in %q", Primary, c.siteIDs())
	}
	for _, id := range c.siteIDs() {
		if !validID(id) {
			return invalidOption("sites", "%q is not a backend id: 1 to 64 of 0-9 a-z A-Z - _ are allowed", id)
		}
		if dir := c.Sites[id]; !filepath.IsAbs(dir) {
			return invalidOption("sites."+id, "%q is not an absolute path", dir)
		}
	}
	return c.validateApart()
}

func (c Config) exported() bool { return len(c.Exports) > 0 }

// validateExports demands an export of its own for every site, or none. Otherwise servers could
// not follow a failover, or would stay at the old site.
func (c Config) validateExports() error {
	if ids := slices.Sorted(maps.Keys(c.Exports)); c.exported() && !slices.Equal(ids, c.siteIDs()) {
		return invalidOption("exports", "%q are not the sites %q: give each site one export", ids, c.siteIDs())
	}
	owners := map[string]string{}
	for _, id := range slices.Sorted(maps.Keys(c.Exports)) {
		export := c.Exports[id]
		if host, _, ok := strings.Cut(export, ":/"); !ok || host == "" || strings.Contains(export, "://") {
			return invalidOption("exports."+id, "%q is not of the form HOST:/PATH", export)
		}
		if other, taken := owners[export]; taken {
			return invalidOption("exports."+id, "%q is also the export of %s: give each site its own", export, other)
		}
		owners[export] = id
	}
	return nil
}

// validateApart rejects sites that share files, because such a site would be its own
// replica.
func (c Config) validateApart() error {
	ids := c.siteIDs()
	for i, a := range ids {
		for _, b := range ids[i+1:] {
			da, db := filepath.Clean(c.Sites[a]), filepath.Clean(c.Sites[b])
			if within(da, db) || within(db, da) {
				return invalidOption("sites."+b, "%q and %q of %s contain each other", db, da, a)
			}
		}
	}
	return nil
}

func within(dir, path string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// validID reports whether an id is safe as a part of a file name. The ids of volumes and
// snapshots come from the network.
func validID(id string) bool {
	const longest = 64
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	return id != "" && len(id) <= longest && strings.TrimLeft(id, allowed) == ""
}
