package cinderconf

import (
	"cmp"
	"crypto/md5"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/swift"
)

// VolumeBackups has the store of cinder-backup.
type VolumeBackups struct {
	Stores []Store `yaml:"stores"`
}

// Store is a place for backups. The keys of its sections are those of a node's configuration.
type Store struct {
	Name        string         `yaml:"name"`
	Compression string         `yaml:"compression,omitempty"`
	Directory   string         `yaml:"directory,omitempty"`
	NFS         bool           `yaml:"nfs,omitempty"`
	S3          map[string]any `yaml:"s3,omitempty"`
	Swift       map[string]any `yaml:"swift,omitempty"`
	Ceph        map[string]any `yaml:"ceph,omitempty"`
}

// convertVolumeBackups returns nil if the files describe no store that a node can use.
func (c *converter) convertVolumeBackups() *VolumeBackups {
	options := c.all.find(commonSection).options
	// Any of these options shows that the cloud uses cinder-backup.
	o := cmp.Or(options["backup_driver"], options["backup_swift_url"],
		options["swift_catalog_info"], options["backup_swift_container"])
	driver := BackupDriver(cmp.Or(c.globalSetting("backup_driver"), SwiftBackups))
	if o == nil || driver == "" { // [Losses] names an unknown driver
		return nil
	}

	// If a node would refuse the store, drop it together with the secret files that it has added.
	files := maps.Clone(c.Files)
	store, err := c.convertStore(driver)
	b := &VolumeBackups{Stores: []Store{store}}
	if err == nil {
		_, err = Result{VolumeBackups: b}.YAML()
	}
	if err != nil {
		c.Files = files
		c.warnLost(o, "write the section volume_backups yourself, because "+err.Error())
		return nil
	}
	return b
}

// globalSetting returns an option of [DEFAULT], or "".
func (c *converter) globalSetting(name string) string {
	return c.setting(c.all.find(commonSection), name)
}

// convertStore converts the options of one of Cinder's backup drivers.
func (c *converter) convertStore(driver string) (s Store, err error) {
	s = Store{Name: "backups", NFS: driver == nfsBackups}
	switch driver {
	case CephBackups:
		s.Ceph = withoutDefaults(map[string]any{
			"conf": cmp.Or(c.globalSetting("backup_ceph_conf"), "/etc/ceph/ceph.conf"),
			"user": cmp.Or(c.globalSetting("backup_ceph_user"), "cinder"),
			"pool": c.globalSetting("backup_ceph_pool"),
		})
		return s, nil
	case s3Backups:
		s.S3, err = c.s3Store()
	case SwiftBackups:
		s.Swift, err = c.swiftStore()
	case nfsBackups:
		s.Directory, err = c.mountPoint("backup_share", "backup_mount_point_base")
	case glusterBackups:
		s.Directory, err = c.mountPoint("glusterfs_backup_share", "glusterfs_backup_mount_point")
	case posixBackups:
		s.Directory = c.stateDirectory("backup_posix_path", "backup")
		c.warn("all nodes must share the backups in %s, and be able to write there", s.Directory)
	}

	s.Compression = c.compression()
	return s, err
}

func (c *converter) compression() string {
	switch strings.ToLower(c.globalSetting("backup_compression_algorithm")) {
	case "none", "off", "no":
		return "none"
	case "zstd":
		return "zstd"
	case "bz2", "bzip2":
		c.warn("backup_compression_algorithm is lost: new backups use zlib")
	}
	return ""
}

// stateDirectory returns a directory that is by default a folder in Cinder's state_path.
func (c *converter) stateDirectory(name, folder string) string {
	state := cmp.Or(c.globalSetting("state_path"), "/var/lib/cinder")
	directory := cmp.Or(c.globalSetting(name), state+"/"+folder)
	return strings.NewReplacer("$state_path", state, "${state_path}", state).Replace(directory)
}

// mountPoint returns where Cinder mounts the share that an option names.
func (c *converter) mountPoint(share, base string) (string, error) {
	if c.globalSetting(share) == "" {
		return "", fmt.Errorf("%s is not set", share)
	}
	directory := fmt.Sprintf("%s/%x", c.stateDirectory(base, "backup_mount"), md5.Sum([]byte(c.globalSetting(share))))
	c.warn("nodes do not mount %s: mount it at %s on each, and let them write there", share, directory)
	return directory, nil
}

func (c *converter) s3Store() (map[string]any, error) {
	address := c.firstURL(c.all.find(commonSection), "backup_s3_endpoint_url")
	key := c.globalSetting("backup_s3_store_secret_key")
	switch {
	case address == "" || key == "":
		return nil, errors.New("a node needs backup_s3_endpoint_url and backup_s3_store_secret_key")
	case c.globalSetting("backup_s3_sse_customer_key") != "":
		return nil, errors.New("nodes cannot read or write with backup_s3_sse_customer_key")
	case !IsTrue(cmp.Or(c.globalSetting("backup_s3_verify_ssl"), "true")):
		c.warn("backup_s3_verify_ssl is lost: nodes always check the store's certificate, so set its ca")
	}

	id := c.globalSetting("backup_s3_store_access_key")
	if strings.Contains(id, "\n") { // the indented line may hold a secret
		return nil, errors.New("backup_s3_store_access_key has several lines")
	}

	return withoutDefaults(map[string]any{
		"url":             address,
		"insecure":        isPlainHTTP(address),
		"ca":              c.globalSetting("backup_s3_ca_cert_file"),
		"bucket":          c.globalSetting("backup_s3_store_bucket"),
		"access_key":      id,
		"secret_key_file": c.addSecretFile("s3-secret-key", key),
	}), nil
}

// swiftStore logs in with the nodes' own account. Cinder uses the user's token, which a job would outlive.
func (c *converter) swiftStore() (map[string]any, error) {
	address := c.firstURL(c.all.find(commonSection), "backup_swift_url")
	inCatalog := c.globalSetting("backup_swift_url") == "" && c.Auth != nil // Cinder's default
	if (address == "" && !inCatalog) || c.globalSetting("backup_swift_auth") == "single_user" {
		return nil, errors.New("only a login tells the URL of the account at Swift")
	}

	keys := map[string]any{
		"url": address + "{project}", "insecure": isPlainHTTP(address),
		"container": c.globalSetting("backup_swift_container"), "ca": c.globalSetting("backup_swift_ca_cert_file"),
	}
	if inCatalog {
		keys["url"] = swift.FromCatalog
		keys["interface"] = c.catalogInterface(c.all.find(commonSection).options["swift_catalog_info"])
		keys["region"] = c.setting(c.all.find("keystone_authtoken"), "region_name")
	}

	if c.Auth != nil {
		k := c.Auth.Keystone
		keys["insecure"] = isPlainHTTP(address) || isPlainHTTP(k.AuthURL)
		keys["keystone"] = withoutDefaults(map[string]any{
			"url":            strings.TrimSuffix(strings.TrimRight(k.AuthURL, "/"), "/v3") + "/v3",
			"username":       k.Username,
			"password_file":  k.PasswordFile,
			"project":        k.Project,
			"user_domain":    k.UserDomain,
			"project_domain": k.ProjectDomain,
		})
		c.warn("nodes reach backups as the user of [keystone_authtoken]: " +
			"give it Swift's reseller_admin_role, and check its domains in volume_backups")
	}
	return withoutDefaults(keys), nil
}

func isPlainHTTP(address string) bool { return strings.HasPrefix(address, "http:") }

// withoutDefaults removes the keys that are empty or false.
func withoutDefaults(keys map[string]any) map[string]any {
	maps.DeleteFunc(keys, func(_ string, value any) bool { return value == "" || value == false })
	return keys
}
