package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/s3"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/swift"
	"github.com/lockstep-storage/lockstep/fsm"
)

// VolumeBackups configures the backups of volumes.
type VolumeBackups struct {
	Stores    []backups.Config `yaml:"stores"`        // after loading, each has its Site and For
	Bandwidth int64            `yaml:"bandwidth_mib"` // MiB/s of each job; 0: unlimited
}

const maxStores = 16

// complete fills in the defaults. A relative directory starts at that of the file.
func (b VolumeBackups) complete(file string, sites []string) (err error) {
	for i := range b.Stores {
		s := &b.Stores[i]
		s.Site = cmp.Or(s.Site, "default")
		if s.For == nil { // an empty list makes a store take no new backups
			s.For = sitesToBackUp(s.Site, sites)
		}
		if s.Directory, err = beside(file, s.Directory); err != nil {
			return err
		}
	}
	return nil
}

// sitesToBackUp returns the sites whose volumes a store takes by default: all but its own, with which their
// backups would be lost. The store of a deployment with only one site takes that site's volumes.
func sitesToBackUp(own string, sites []string) []string {
	others := slices.DeleteFunc(slices.Clone(sites), func(site string) bool { return site == own })
	if len(others) == 0 {
		return []string{own}
	}
	return others
}

// storageSites returns the primary site, and the replication targets of all backends.
func (c Config) storageSites() []string {
	sites := []string{fsm.DefaultBackendID}
	for _, b := range c.Backends {
		targets, _ := b.ReplicationTargets() // the validation reports the error
		sites = append(sites, targets...)
	}
	slices.Sort(sites)
	return slices.Compact(sites)
}

// storeWarnings names the sites of stores that no backend has. Such a site may be a third one, or another node's.
func (c Config) storeWarnings() (warnings []string) {
	known := c.storageSites()
	for i, s := range c.VolumeBackups.Stores {
		for _, site := range s.For {
			if len(c.Backends) > 0 && !slices.Contains(known, site) {
				warnings = append(warnings, fmt.Sprintf("volume_backups.stores[%d] is for the volumes of site %q, which no backend of this node has: correct the name, or set for", i, site))
			}
		}
	}
	return append(warnings, c.sameSiteWarnings(known)...)
}

// sameSiteWarnings warns if a replicated deployment stores the primary's backups at the primary.
func (c Config) sameSiteWarnings(sites []string) []string {
	var offered []fsm.BackupStore
	for _, s := range c.VolumeBackups.Stores {
		offered = append(offered, s.Offer())
	}
	candidates := fsm.StoresFor(offered, fsm.Location{BackendID: fsm.DefaultBackendID})
	if len(sites) < 2 || len(candidates) == 0 || candidates[0].Site != fsm.DefaultBackendID {
		return nil
	}
	return []string{fmt.Sprintf("backup store %q is at the primary site, so its backups would be lost with their volumes: "+
		"correct its site, or add a store at another site and omit the key for", candidates[0].Name)}
}

func (v *validation) volumeBackups(b VolumeBackups) {
	v.between("volume_backups.bandwidth_mib", int(b.Bandwidth), 0, 1_000_000)
	v.check(len(b.Stores) <= maxStores, "volume_backups.stores", fmt.Sprint(len(b.Stores), " stores"), fmt.Sprint("at most ", maxStores))
	seen := map[string]bool{}
	for i, s := range b.Stores {
		field := fmt.Sprintf("volume_backups.stores[%d]", i)
		v.name(field+".name", s.Name, "a name for the store, the same on all nodes")
		v.check(!seen[s.Name], field+".name", s.Name, "a name that no other store has")
		seen[s.Name] = s.Name != ""
		v.name(field+".site", s.Site, "the backend id of a site")
		for j, site := range s.For {
			v.name(fmt.Sprintf("%s.for[%d]", field, j), site, "the backend id of a site")
		}
		if s.Zone != "" {
			v.zone(field+".availability_zone", s.Zone)
		}
		v.store(field, s)
	}
}

func (v *validation) store(field string, s backups.Config) {
	v.check(s.Compression == "" || slices.Contains(chunked.Compressions(), s.Compression), field+".compression", s.Compression, "zlib, zstd or none")
	v.check(!s.NFS || s.Directory != "", field+".nfs", "true", "false, unless the store is a directory")
	switch kind := s.Kind(); kind {
	case backups.Directory:
	case backups.S3:
		v.s3Store(field+".s3", s.S3)
	case backups.Swift:
		v.swiftStore(field+".swift", s.Swift)
	case backups.Ceph:
		v.check(s.Compression == "" || s.Compression == chunked.None, field+".compression", s.Compression, "none, because only Ceph can compress its pool")
		v.check(filepath.IsAbs(s.Ceph.Conf), field+".ceph.conf", s.Ceph.Conf, "the absolute path of a ceph.conf")
		v.name(field+".ceph.user", s.Ceph.User, "the name of a Ceph user, without 'client.'")
		v.checkSecret(s.Ceph.Keyring == "" || filepath.IsAbs(s.Ceph.Keyring), field+".ceph.keyring", "the absolute path of a keyring")
		v.check(s.Ceph.Program == "" || filepath.IsAbs(s.Ceph.Program), field+".ceph.program", s.Ceph.Program, "the absolute path of lockstep-driver-rbd")
	default:
		v.check(false, field+".directory", kind, "exactly one of directory, s3, swift and ceph")
	}
}

func (v *validation) s3Store(field string, c s3.Config) {
	v.receiver(field+".url", c.URL, "https://s3.example.org", c.Insecure)
	v.checkSecret(strings.Count(strings.TrimSuffix(c.URL, "/"), "/") <= 2 && !strings.ContainsAny(c.URL, "?#"), field+".url", "a URL without a path")
	const bucket = "3 to 63 letters, digits, '.' and '-'"
	v.check(c.Bucket == "" || s3.ValidBucket(c.Bucket), field+".bucket", c.Bucket, bucket)
	for i, name := range c.OtherBuckets {
		v.check(s3.ValidBucket(name), fmt.Sprintf("%s.other_buckets[%d]", field, i), name, bucket)
	}
	v.check(c.AccessKey != "", field+".access_key", "", "the id of the secret key")
	v.checkSecret(filepath.IsAbs(c.SecretKeyFile), field+".secret_key_file", "the absolute path of a file with the secret key")
	v.check(c.CA == "" || filepath.IsAbs(c.CA), field+".ca", c.CA, "the absolute path of a PEM file")
}

func (v *validation) swiftStore(field string, c swift.Config) {
	const example = "https://swift.example.org/v1/AUTH_" + swift.Project
	if c.URL == swift.FromCatalog {
		v.check(c.Keystone != swift.Keystone{}, field+".keystone", "", "a login, because url is catalog")
	} else {
		v.receiver(field+".url", c.URL, example, c.Insecure)
	}
	v.check(slices.Contains([]string{"", "public", "internal", "admin"}, c.Interface), field+".interface", c.Interface, "public, internal or admin")
	// Cinder's backup_swift_url ends with AUTH_, and Cinder appends the project.
	v.checkSecret(!strings.HasSuffix(c.URL, "_") && !strings.ContainsAny(strings.Replace(c.URL, swift.Project, "", 1), "?#{}"),
		field+".url", "the URL of an account, as in "+example)
	v.check(c.Container == "" || objects.IsSafeSegment(c.Container), field+".container", c.Container, "1 to 255 bytes without a slash")
	v.check(c.CA == "" || filepath.IsAbs(c.CA), field+".ca", c.CA, "the absolute path of a PEM file")
	if k := c.Keystone; k != (swift.Keystone{}) {
		v.receiver(field+".keystone.url", k.URL, "https://keystone.example.org/v3", c.Insecure)
		v.check(k.Username != "", field+".keystone.username", "", "the name of a user")
		v.check(k.Project != "", field+".keystone.project", "", "the name of that user's project")
		v.checkSecret(filepath.IsAbs(k.PasswordFile), field+".keystone.password_file", "the absolute path of a file with that user's password")
	}
}
