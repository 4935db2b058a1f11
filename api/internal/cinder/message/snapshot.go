package message

// The message about a snapshot that a forced failover has promoted before its replica was compared.
const (
	uncomparedSnapshotEvent = "VOLUME_VOLUME_SNAPSHOT_FAILOVER_UNVERIFIED"
	uncomparedSnapshotText  = "fail over snapshot:The snapshot's replica had not been verified before a failover, so ranges that were zeroed" +
		" may have their earlier data. Delete the snapshot, or ask an administrator to make it available."
)
