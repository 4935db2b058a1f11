package explain

import (
	"maps"

	"github.com/lockstep-storage/lockstep/fsm"
)

// withJobs adds the sentences about backups, migrations and keys.
func withJobs(all map[fsm.Reason]string) map[fsm.Reason]string {
	maps.Copy(all, jobSentences)
	return all
}

//nolint:gochecknoglobals // as sentences
var jobSentences = map[fsm.Reason]string{
	// Guards of compute hosts.
	fsm.GuardNotFound:         "compute host {value} has no guard. List the guards with: lockstep guard list",
	fsm.GuardNotReleased:      "guard {value} has not confirmed a release, so removing it or changing its token or site may pause its guests. Readmit it if it is fenced, and run: lockstep guard release {value}. Use --force only to remove a host that is gone",
	fsm.GuardTokenInUse:       "guard {1} already has this token: use a new token file for {value}",
	fsm.GuardSiteUnknown:      "no node has the site {value}: give the `site` setting of the nodes beside this host",
	fsm.TooManyGuards:         "site {value} already has {1} guards: remove those of retired hosts",
	fsm.GuardIsFenced:         "compute host {value} is fenced. Once its instances are recovered, run: lockstep guard readmit {value}",
	fsm.GuardFenceUnconfirmed: "guard {value} has not confirmed that its guests are destroyed: start the host and its guard, and try again",
	fsm.GuardFenceInUse:       "run {1} relies on the fence of compute host {value}: finish or cancel that run first",
	fsm.HostsUnguarded:        "no guard would stop the writes of {1}. See why with: lockstep guard list",
	fsm.WriterSinceFence:      "another compute host has attached a replicated volume since the fence, so the fence is repeated",

	// Retention of deleted volumes.
	fsm.VolumeNotRetained:      "volume {value} is not among the deleted volumes that are retained. List them with: lockstep volume deleted list",
	fsm.VolumeBeingPurged:      "volume {value} is being purged, and cannot be restored. Other volumes of its group can be restored once it is gone",
	fsm.RetentionPeriodInvalid: "period must be between 1 second and 365 days, not {value}",
	fsm.RetentionLockInvalid:   "lock must be between 1 hour and 30 days, or off, not {value}",
	fsm.BackupNotRetained:      "backup {value} is not among the deleted backups that are retained. List them with: lockstep volume backup deleted list",

	// Backups of volumes.
	fsm.BackupUnchecked:           "the store may have lost the backup, and no check has found it there yet",
	fsm.VolumeBackupNotFound:      "Backup {value} could not be found.",
	fsm.VolumeBackupExists:        "backup {value} exists already",
	fsm.VolumeBackupStatusInvalid: "backup {1} is {value}, and must be {any} with no restore under way",
	fsm.VolumeBackupDamaged:       "it could not be read the last time, so make a new backup",
	fsm.VolumeBackupIncomplete:    "the backup could not be read, because a part is missing or invalid",
	fsm.BackupKeyMissing:          "the backup cannot be decrypted",
	fsm.BackupChainBroken:         "the backup builds on backup {1}, which could not be read",
	fsm.ScheduledBackupRunning:    `the schedule "{1}" is backing up volume {value}: try again when backup {2} has finished, or ask an administrator to cancel its job`,
	fsm.ScheduleNotFound:          `backup schedule "{value}" could not be found; type: lockstep volume backup schedule list`,
	fsm.ScheduleValueInvalid:      "{field} must be from {1} to {2}, not {value}",
	fsm.ScheduleSelectsNothing:    `backup schedule "{value}" selects no volumes: name a volume, a project or a volume type`,
	fsm.VolumeNotFollowed:         `backup schedule "{1}" does not follow volume {value}; type: lockstep volume backup schedule list`,
	fsm.TooManySchedules:          "a deployment has at most {1} backup schedules: use one for a whole project or volume type",
	fsm.VolumeBackupPartial:       "backup {1} is not whole, so it cannot be {value}: delete it, and make another",
	fsm.VolumeBackupHasIncrements: "incremental backups need backup {value}: delete, purge or forget the newer ones of its volume first",
	fsm.BackupParentMissing:       "an incremental backup needs an available backup of volume {value}: make a full one first",
	fsm.BackupParentBusy:          "backup {value} of the same volume is {1}: try again when that has ended",
	fsm.BackupParentUnknown:       "the record needs the backup {value} in the same store: import that first",
	fsm.BackupOfAnotherProject:    "the record of backup {value} leads to the data of another project: ask an administrator to import it",
	fsm.BackupStoreMissing:        "{value} has no store for backups: set volume_backups.stores in the configuration of its nodes",
	fsm.BackupStoreNotFound:       `no member has the backup store "{value}"; to see the stores, type: lockstep volume backup store list`,
	fsm.BackupStoreForeign:        `backup {1} was imported from the store {value}, which belongs to another deployment ("{2}"): an administrator can drop the record (lockstep volume backup forget {1}) or, if that deployment is gone, allow deletions (lockstep volume backup store adopt {value})`,
	fsm.BackupStoreUnmarked:       "no member has found a marker in the backup store {value}, so its owner is unknown; to see whether it is available, type: lockstep volume backup store list",
	fsm.BackupStoreUnknown:        "backup {1} is in the store {value}, which is not configured: add it to volume_backups.stores on the nodes",
	fsm.BlocksUnsupported:         "the driver of {value} lacks the capability blocks, which backups need: upgrade it, or use another backend",
	fsm.SmallerThanBackup:         "a volume of {value} GiB is too small for a backup of {1} GiB: extend it, or restore into a new one",
	fsm.BackupsExceeded:           "BackupLimitExceeded: Maximum number of backups allowed ({1}) exceeded",
	fsm.BackupGigabytesExceeded:   "VolumeBackupSizeExceedsAvailableQuota: Requested backup exceeds allowed Backup gigabytes quota. Requested {value}G, quota is {1}G and {2}G has been consumed.",
	fsm.BackingUpFailed:           "its backup failed",
	fsm.RestoringFailed:           "restoring a backup into it failed",
	fsm.JobNotFound:               "job {value} is not running",
	fsm.BandwidthInvalid:          "the bandwidth must be 0 to {1} MiB a second, not {value}",

	fsm.VolumeMigrating:         "volume {value} is part of a migration: wait for its end",
	fsm.MigrationOfSnapshots:    "volume {value} has snapshots, which cannot migrate: delete them, or migrate a clone",
	fsm.MigrationUnsupported:    "the driver of {value} cannot migrate volumes, since it lacks the capability blocks or name_id: move the data through an image",
	fsm.TooManyMigrations:       "{1} migrations are under way or wait: try again when some have ended",
	fsm.MigrationOfAStaleServer: "the instance of volume {value} was not recovered after a failover: recover it first, with lockstep instances recover {1}",
	fsm.NovaCannotMigrate:       "volume {value} is attached, and Nova copies only an unencrypted volume that one instance writes to: detach it first",
	fsm.NovaIsCopying:           "job {value} cannot be cancelled while Nova copies. If Nova has given up, type: cinder reset-state --reset-migration-status {1}",
	fsm.MigrationNotCopied:      "volume {value} is not a finished copy of volume {1}",
	fsm.MigrationFailed:         "its migration failed, and it is unchanged",
	fsm.MigrationKeptSource:     "it has migrated, but its source is kept as volume {1}. Delete that once you trust the new place",
	fsm.MigrationKeptCopy:       "its migration failed, and its copy is kept as volume {1}, because it may have data that are nowhere else. Delete that once you know which side you need",
	fsm.MigrationCancelled:      "an administrator has cancelled it",
	fsm.MigrationFailedOver:     "a backend has failed over meanwhile",
	fsm.MigrationServerMoved:    "its attachments have changed meanwhile",
	fsm.NovaRefused:             "the instance could not be moved: {1}",
	fsm.NovaFailed:              "the copy has failed in Nova, see: openstack server event list {1}",
	fsm.NovaSilent:              "no report has come from Nova",
	fsm.ExportMigrating:         "migrations or the image cache still have {1 volume} on the storage: wait for the end of their jobs, see: lockstep volume job list",
	fsm.ExportOfACache:          "the image cache has volumes that Cinder would not know. Delete them with: lockstep volume cache clear",

	fsm.VolumeNotEncrypted:  "volume {value} is not encrypted, so it has no key: name a volume of an encrypted type",
	fsm.EncryptionDiffers:   "{value} does not have the encryption of the volume: use a volume type with the same encryption",
	fsm.CipherUnsupported:   "the nodes cannot read or write volumes of type {value}: use a type with the provider luks and the cipher {1}",
	fsm.VolumeEncrypted:     "volume {value} is encrypted, and would lose the record of its key: retype it first",
	fsm.KeyInTransfer:       "the key of volume {value} is with its transfer: have the owner delete that first",
	fsm.SnapshotsNeedTheKey: "snapshots of volume {value} would be left without their key: transfer them too, or delete those from before its last restore",

	fsm.BackupCancelled:    "the backup was cancelled",
	fsm.KeyUnavailable:     "its key is missing or wrong, or Barbican does not hand it to the nodes",
	fsm.SignatureWrong:     "the data of the image do not match its signature",
	fsm.StorageFull:        "the storage is full",
	fsm.NoRoomForHeader:    "the image and the header of the encryption do not fit, so use a volume of 1 GiB more",
	fsm.DataNotEncrypted:   "the data have no LUKS header, so delete this volume, which releases them, and manage them with an unencrypted type",
	fsm.HeaderUnreadable:   "the driver of {value} cannot read volumes, so it cannot check that the data are encrypted: give it the capability blocks",
	fsm.CopyDiffers:        "the copy differs from the source",
	fsm.ReplicaUnconfirmed: "the storage has not confirmed that the replica is complete",
	fsm.DriverCannot:       "the driver cannot do that",
	fsm.SourceBusy:         "the volume was too busy for a consistent copy, so pause its writes and try again",
	fsm.OnlySpareKey: "only a spare of the backup's key is left, which an administrator can use " +
		"(lockstep volume backup store restore STORE CLUSTER --backup {value})",
	fsm.BackupNotDeletable: "an administrator can drop only the record (lockstep volume backup forget {value})",
}
