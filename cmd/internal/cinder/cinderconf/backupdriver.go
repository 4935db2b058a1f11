package cinderconf

import (
	"strings"
)

// The classes of Cinder's backup drivers whose formats Lockstep has. Swift's is Cinder's default.
const (
	SwiftBackups   = "cinder.backup.drivers.swift.SwiftBackupDriver"
	s3Backups      = "cinder.backup.drivers.s3.S3BackupDriver"
	CephBackups    = "cinder.backup.drivers.ceph.CephBackupDriver"
	posixBackups   = "cinder.backup.drivers.posix.PosixBackupDriver"
	nfsBackups     = "cinder.backup.drivers.nfs.NFSBackupDriver"
	glusterBackups = "cinder.backup.drivers.glusterfs.GlusterfsBackupDriver"
)

// backupDrivers returns the classes by their names in lower case. Old backups name only the module.
func backupDrivers() map[string]string {
	all := map[string]string{}
	for _, class := range []string{SwiftBackups, s3Backups, CephBackups, posixBackups, nfsBackups, glusterBackups} {
		module := class[:strings.LastIndex(class, ".")]
		all[strings.ToLower(class)] = class
		all[module] = class
	}
	return all
}

// BackupDriver returns the class of a backup driver, or "" if Lockstep lacks its format.
func BackupDriver(name string) string { return backupDrivers()[strings.ToLower(strip(name))] }
