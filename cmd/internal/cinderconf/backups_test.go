package cinderconf_test

import (
	"strings"
	"testing"
)

const (
	backupDriver = "[DEFAULT]\nbackup_driver = cinder.backup.drivers."
	s3Store      = head + backupDriver + "s3.S3BackupDriver\nbackup_s3_store_access_key = id\nbackup_s3_store_secret_key = s3cr3t\nbackup_s3_endpoint_url = http://s"
)

func TestEachBackupDriverBecomesAStore(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{head + backupDriver + "posix.PosixBackupDriver\nbackup_compression_algorithm = Off", "compression: none directory: /var/lib/cinder/backup"},
		{head + backupDriver + "posix\nbackup_posix_path = $state_path/b", "directory: /var/lib/cinder/b"},
		{head + backupDriver + "nfs.NFSBackupDriver\nbackup_share = h:/b\nstate_path = /c", "directory: /c/backup_mount/924f05d00f00ab5c4b7825628e77b63a nfs: true"},
		{head + backupDriver + "ceph.CephBackupDriver\nbackup_ceph_pool = p\nbackup_compression_algorithm = zstd", "ceph: conf: /etc/ceph/ceph.conf pool: p user: cinder"},
		{s3Store, "s3: access_key: id insecure: true secret_key_file: /s/s3-secret-key url: http://s"},
		{
			keystone + "username = u\npassword = s3cr3t\nproject_name = p\n" + backupDriver + "swift\nswift_catalog_info = object-store:swift:internalURL",
			"swift: interface: internal keystone: password_file: /s/keystone-password project: p url: https://k:5000/v3 username: u url: catalog",
		},
		{
			keystone + "username = u\npassword = s3cr3t\nproject_name = p\n[DEFAULT]\nbackup_swift_url = https://s/v1/AUTH_",
			`swift: keystone: password_file: /s/keystone-password project: p url: https://k:5000/v3 username: u url: "https://s/v1/AUTH_{project}"`,
		},
	} {
		if out := printed(t, convert(t, c[0])); !strings.Contains(strings.Join(strings.Fields(out), " "), "- name: backups "+c[1]+" backends:") {
			t.Errorf("%q: want %s in\n%s", c[0], c[1], out)
		}
	}
}

func TestAStoreThatNoNodeCanUseIsOnlyAWarning(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{head + backupDriver + "swift.SwiftBackupDriver", "the URL of the account"},
		{head + backupDriver + "nfs.NFSBackupDriver", "backup_share is not set"},
		{s3Store + "\nbackup_s3_sse_customer_key = s3cr3t", "backup_s3_sse_customer_key"},
		{s3Store + "\nbackup_s3_store_access_key = id\n  password = s3cr3t", "several lines"},
		{s3Store + "/path", "a URL without a path"},
	} {
		got := convert(t, c[0])
		if said := strings.Join(got.Warnings, "\n"); got.VolumeBackups != nil || len(got.Files) > 0 || !strings.Contains(said, c[1]) || strings.Contains(said, "s3cr3t") {
			t.Errorf("%q: got %+v, want only a warning with %q", c[0], got, c[1])
		}
	}
}
