// Package backups opens the stores that keep volume backups, each in Cinder's own format.
//
// Package chunked has the format that directory, s3 and swift share, and objects says what it needs
// of them. Package ceph has a format of its own. Both formats use blocks and record. Package catalog
// adds what Cinder's formats lack: the identity of the store, and the record and owner of each backup.
package backups

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/catalog"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/directory"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/s3"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/swift"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Config configures one store. Exactly one of Directory, S3, Swift and Ceph is set.
type Config struct {
	Name        string   `yaml:"name"`
	Site        string   `yaml:"site"`        // backend id of the site where the store is located
	For         []string `yaml:"for"`         // the sites whose volumes use this store
	Compression string   `yaml:"compression"` // zlib, zstd or none; empty: zlib

	Zone string `yaml:"availability_zone"` // by which a request can choose this store

	Directory string       `yaml:"directory"`
	NFS       bool         `yaml:"nfs"` // the directory is the share of Cinder's NFS driver
	S3        s3.Config    `yaml:"s3"`
	Swift     swift.Config `yaml:"swift"`
	Ceph      ceph.Config  `yaml:"ceph"`
}

// The kinds of stores, as their keys spell them.
const (
	Directory = "directory"
	S3        = "s3"
	Swift     = "swift"
	Ceph      = "ceph"
)

// Kind returns the kind of the store. If several are set, it joins them with "and".
func (c Config) Kind() string {
	var set []string
	for kind, section := range map[string]any{Directory: c.Directory, S3: c.S3, Swift: c.Swift, Ceph: c.Ceph} {
		if !reflect.ValueOf(section).IsZero() {
			set = append(set, kind)
		}
	}
	slices.Sort(set)
	return strings.Join(set, " and ")
}

// Service returns the class of Cinder's driver for the store, as a backup's record names it.
func (c Config) Service() string {
	const drivers = "cinder.backup.drivers."
	if c.NFS {
		return drivers + "nfs.NFSBackupDriver"
	}
	return map[string]string{
		Directory: drivers + "posix.PosixBackupDriver",
		S3:        drivers + "s3.S3BackupDriver",
		Swift:     drivers + "swift.SwiftBackupDriver",
		Ceph:      drivers + "ceph.CephBackupDriver",
	}[c.Kind()]
}

// Offer returns the store as a member reports it to the Raft log.
func (c Config) Offer() fsm.BackupStore {
	return fsm.BackupStore{
		Name: c.Name, Service: c.Service(), Site: c.Site, For: c.For, Zone: c.Zone, Location: c.location(),
		ServiceAccount: c.Swift.ServiceAccount(),
	}
}

// location returns the path or URL of the store. It contains no secret.
func (c Config) location() string {
	switch c.Kind() {
	case S3:
		return strings.TrimSuffix(c.S3.URL, "/") + "/" + cmp.Or(c.S3.Bucket, s3.DefaultBucket)
	case Swift:
		if c.Swift.URL == swift.FromCatalog {
			return "Keystone's object-store endpoint"
		}
		return c.Swift.URL
	case Ceph:
		return fmt.Sprintf("pool %s of %s", cmp.Or(c.Ceph.Pool, ceph.DefaultPool), c.Ceph.Conf)
	default:
		return c.Directory
	}
}

// stallTimeout is how long a store may leave a request without progress.
const stallTimeout = time.Minute

// Open returns a store, which needs no closing. It reads the files with secrets and CAs, but does
// not touch the store, which may be down.
func Open(c Config) (backupstore.Store, error) {
	if c.Kind() == Ceph {
		return ceph.New(c.Ceph, stallTimeout), nil
	}
	store, err := openObjects(c)
	if err != nil {
		return nil, err
	}
	return chunked.New(store, chunked.Format{
		Compression: cmp.Or(c.Compression, chunked.Zlib),
		ChunkSize:   chunked.ChunkSize,
		Flat:        c.Kind() == Directory,
	}), nil
}

// OpenCatalog is like [Open], for the catalog of the store.
func OpenCatalog(c Config) (worker.StoreCatalog, error) {
	if c.Kind() == Ceph {
		return catalog.New(ceph.New(c.Ceph, stallTimeout).Documents()), nil
	}
	store, err := openObjects(c)
	if err != nil {
		return nil, err
	}
	return catalog.New(catalog.InContainer(store.Catalog())), nil
}

func openObjects(c Config) (store objects.Store, err error) {
	switch kind := c.Kind(); kind {
	case Directory:
		store = directory.New(c.Directory, stallTimeout)
	case S3:
		store, err = s3.New(c.S3, stallTimeout)
	case Swift:
		store, err = swift.New(c.Swift, stallTimeout)
	default:
		err = fmt.Errorf("kind %q is not allowed: need exactly one of directory, s3, swift and ceph", kind)
	}
	if err != nil {
		return nil, fmt.Errorf("backup store %s: %w", c.Name, err)
	}
	return store, nil
}
