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
	for _, c := range []struct{ conf, wantStore string }{
		{
			conf:      head + backupDriver + "posix.PosixBackupDriver\nbackup_compression_algorithm = Off",
			wantStore: "compression: none directory: /var/lib/cinder/backup",
		},
		{
			conf:      head + backupDriver + "posix\nbackup_posix_path = $state_path/b",
			wantStore: "directory: /var/lib/cinder/b",
		},
		{
			conf:      head + backupDriver + "nfs.NFSBackupDriver\nbackup_share = h:/b\nstate_path = /c",
			wantStore: "directory: /c/backup_mount/924f05d00f00ab5c4b7825628e77b63a nfs: true",
		},
		{
			conf:      head + backupDriver + "ceph.CephBackupDriver\nbackup_ceph_pool = p\nbackup_compression_algorithm = zstd",
			wantStore: "ceph: conf: /etc/ceph/ceph.conf pool: p user: cinder",
		},
		{
			conf:      s3Store,
			wantStore: "s3: access_key: id insecure: true secret_key_file: /s/s3-secret-key url: http://s",
		},
		{
			conf:      keystone + "username = u\npassword = s3cr3t\nproject_name = p\n" + backupDriver + "swift\nswift_catalog_info = object-store:swift:internalURL",
			wantStore: "swift: interface: internal keystone: password_file: /s/keystone-password project: p url: https://k:5000/v3 username: u url: catalog",
		},
		{
			conf:      keystone + "username = u\npassword = s3cr3t\nproject_name = p\n[DEFAULT]\nbackup_swift_url = https://s/v1/AUTH_",
			wantStore: `swift: keystone: password_file: /s/keystone-password project: p url: https://k:5000/v3 username: u url: "https://s/v1/AUTH_{project}"`,
		},
	} {
		out := printed(t, convert(t, c.conf))
		oneLine := strings.Join(strings.Fields(out), " ")
		if !strings.Contains(oneLine, "- name: backups "+c.wantStore+" backends:") {
			t.Errorf("%q: want %s in\n%s", c.conf, c.wantStore, out)
		}
	}
}

func TestAStoreThatNoNodeCanUseIsOnlyAWarning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ conf, wantWarning string }{
		{
			conf:        head + backupDriver + "swift.SwiftBackupDriver",
			wantWarning: "the URL of the account",
		},
		{
			conf:        head + backupDriver + "nfs.NFSBackupDriver",
			wantWarning: "backup_share is not set",
		},
		{
			conf:        s3Store + "\nbackup_s3_sse_customer_key = s3cr3t",
			wantWarning: "backup_s3_sse_customer_key",
		},
		{
			conf:        s3Store + "\nbackup_s3_store_access_key = id\n  password = s3cr3t",
			wantWarning: "several lines",
		},
		{
			conf:        s3Store + "/path",
			wantWarning: "a URL without a path",
		},
	} {
		got := convert(t, c.conf)
		said := strings.Join(got.Warnings, "\n")
		converted := got.VolumeBackups != nil || len(got.Files) > 0
		if converted || !strings.Contains(said, c.wantWarning) || strings.Contains(said, "s3cr3t") {
			t.Errorf("%q: got %+v, want only a warning with %q", c.conf, got, c.wantWarning)
		}
	}
}
