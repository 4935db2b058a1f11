package rbd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/cinderoptions"
)

// Primary is the backend id of the primary site.
const Primary = "default"

// Config describes one backend: its sites, and how images are mirrored.
type Config struct {
	// Sites maps each backend id to its Ceph cluster. It must have "default", the primary.
	// The other one, if any, is the replication target.
	Sites map[string]SiteConfig `json:"sites"`

	// Mirroring is how replicated volumes are mirrored: "journal", the default, or
	// "snapshot". The extra spec rbd:mirroring of a volume type overrides it.
	Mirroring Mirroring `json:"mirroring"`

	// FullCopies gives every new volume its own data. By default, an unreplicated volume is a
	// copy-on-write clone of its Glance image, or of its unreplicated source volume or snapshot.
	FullCopies bool `json:"full_copies"`

	// VolumeBackendName is the name by which volume types ask for the backend, if that is not its own.
	VolumeBackendName string `json:"volume_backend_name"`

	// The names of images and snapshots, with %s for the id, as in cinder.conf. They must not
	// change while the backend has volumes.

	VolumeNameTemplate   string `json:"volume_name_template"`   // the default is "volume-%s"
	SnapshotNameTemplate string `json:"snapshot_name_template"` // the default is "snapshot-%s"

	isNovaPool bool // the pools of the sites are Nova's

	cinder *cinderoptions.Backend // nil unless [ParseCinderConfig] has read the options
}

// SiteConfig tells how to reach the pool of a site. The key of the user stays in its file,
// so that the configuration holds no secret.
type SiteConfig struct {
	Conf    string `json:"conf"`    // absolute path of the cluster's ceph.conf
	User    string `json:"user"`    // name of the Ceph user, without "client."
	Keyring string `json:"keyring"` // absolute path of the user's keyring; the default is the one that conf names
	Pool    string `json:"pool"`    // pool of the volumes; no other backend may use it

	// NovaPool is Nova's images_rbd_pool in this cluster. With it, the driver can replicate the disks of
	// instances. Both sites must have one, or neither.
	NovaPool string `json:"nova_pool"`

	// Servers that use volumes are told the following.

	AuthUsername string `json:"auth_username"` // their Ceph user, without "client."; the default is User
	SecretUUID   string `json:"secret_uuid"`   // libvirt's secret with the key of that user; the cluster's fsid if empty
	ClusterName  string `json:"cluster_name"`  // their name for the cluster; the default is "ceph"

	volumesPool string // only set if Pool is Nova's

	cinder *cinderoptions.Backend // as in [Config]
}

// Mirroring is a mode of rbd-mirror.
type Mirroring string

const (
	// Journal mirrors each write, a few seconds late at most.
	Journal Mirroring = "journal"
	// Snapshot mirrors the difference between snapshots that Ceph takes on a schedule. A
	// forced failover loses what was written after the last one.
	Snapshot Mirroring = "snapshot"
)

// ParseConfig reads the options of a backend. It rejects unknown fields.
func ParseConfig(options []byte) (Config, error) {
	cfg := Config{Mirroring: Journal}
	d := json.NewDecoder(bytes.NewReader(options))
	d.DisallowUnknownFields()
	if err := d.Decode(&cfg); err != nil {
		return cfg, fmt.Errorf("options: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return cfg, errors.New("options: text follows the JSON object")
	}
	return cfg, cfg.validate()
}

// validate returns an error that names the invalid field.
func (c Config) validate() error {
	if _, ok := c.Sites[Primary]; !ok {
		return fmt.Errorf("options: sites: %q is missing", Primary)
	}
	if len(c.Sites) > 2 {
		return fmt.Errorf("options: sites: %d sites, but rbd-mirror supports only two", len(c.Sites))
	}
	if c.Mirroring != Journal && c.Mirroring != Snapshot {
		return fmt.Errorf("options: mirroring: %q is neither %q nor %q", c.Mirroring, Journal, Snapshot)
	}

	for _, id := range slices.Sorted(maps.Keys(c.Sites)) {
		s := c.Sites[id]
		switch {
		case !filepath.IsAbs(s.Conf) && c.cinder == nil: // RBDDriver lets Ceph find its default file
			return fmt.Errorf("options: sites: %s: conf: %q is not an absolute path", id, s.Conf)
		case s.User == "":
			return fmt.Errorf("options: sites: %s: user is missing", id)
		case s.Keyring != "" && !filepath.IsAbs(s.Keyring):
			return fmt.Errorf("options: sites: %s: keyring: %q is not an absolute path", id, s.Keyring)
		case s.Pool == "":
			return fmt.Errorf("options: sites: %s: pool is missing", id)
		case s.NovaPool == s.Pool:
			return fmt.Errorf("options: sites: %s: nova_pool: %q is also the pool of the volumes: Nova's disks need their own", id, s.Pool)
		case (s.NovaPool != "") != c.hasNovaPool():
			return fmt.Errorf("options: sites: %s: nova_pool must be set at both sites, or at neither", id)
		case s.NovaPool != "" && len(c.Sites) < 2:
			return fmt.Errorf("options: sites: %s: nova_pool needs a second site, to which the disks are replicated", id)
		}
	}

	return c.naming().validate()
}

func (c Config) hasNovaPool() bool { return c.Sites[Primary].NovaPool != "" }

// forDisks returns the configuration in which Nova's pools take the place of the volumes' pools. It has no
// sites if the backend has no such pools.
func (c Config) forDisks() Config {
	disks := Config{Sites: map[string]SiteConfig{}, Mirroring: c.Mirroring, isNovaPool: true}
	for id, s := range c.Sites {
		if s.NovaPool != "" {
			s.volumesPool = s.Pool
			s.Pool = s.NovaPool
			disks.Sites[id] = s
		}
	}
	return disks
}

// naming has the templates for the names of images and snapshots.
type naming struct {
	volume, snapshot string
	isNovaPool       bool // the images are Nova's disks, and have Nova's names
	forCinder        bool // Cinder's RBDDriver may have to use the images
}

func (c Config) naming() naming {
	return naming{
		volume:     cmp.Or(c.VolumeNameTemplate, "volume-%s"),
		snapshot:   cmp.Or(c.SnapshotNameTemplate, "snapshot-%s"),
		isNovaPool: c.isNovaPool,
		forCinder:  c.cinder != nil,
	}
}

var validTemplate = regexp.MustCompile(`^[^%/@]*%s[^%/@]*$`)

func (n naming) validate() error {
	const rule = "must have %s once, and no other %, / or @"
	switch {
	case !validTemplate.MatchString(n.volume):
		return fmt.Errorf("options: volume_name_template: %q %s", n.volume, rule)
	case !validTemplate.MatchString(n.snapshot):
		return fmt.Errorf("options: snapshot_name_template: %q %s", n.snapshot, rule)
	}
	return nil
}
