package fsm

// State is the replicated state of a deployment. Records are immutable: a change replaces
// a record and never edits it in place. The trees are copy-on-write, so [State.Clone]
// takes the same short time at any size. They are ordered, so no result depends on the
// iteration order of a map. The zero State can be read, and is empty.
type State struct {
	index  uint64 // log index of the last applied command
	origin uint32 // identifies this log, see [RegisterService]
	format uint8  // the finalized log format, see [State.Format]

	autopilot Autopilot // set by operators
	move      Move

	nodeTable
	serviceTable
	clusterTable
	failoverTable
	stageTable
	volumeTypeTable
	volumeTable
	snapshotTable
	deletedSnapshotTable
	attachmentTable
	quotaTable
	groupTypeTable
	groupTable
	siteTable
	oldSiteTable
	recoveryTable
	partTable
	eventTable
	webhookTable
	failureTable
	lockTable
	initiatorTable
	grantTable
	defaultTable
	qosTable
	transferTable
	storageTransferTable
	groupSnapshotTable
	serverEventTable
	moveTable
	runTable
	archiveTable
	ownerTable
	suspectTable
	clusterVerificationTable
	verificationTable
	changedSnapshotTable
	divergenceTable
	pointTable
	ownerNoteTable
	revokedTokenTable
	doubtTable
	nodeKeyTable
	storeTable
	backupTable
	backupScheduleTable
	retiredKeyTable
	purgedKeyTable
	migrationTable
	autoTable
	guardTable
	retentionTable
	operationTable
	outboxTable
	requests requests
}

// onRestore says what [RestoreBackup] does with a table.
type onRestore uint8

const (
	stays      onRestore = iota // it describes the nodes or the storage, which are not restored
	fromBackup                  // users have made its records
)

// tables yields every table of s. Snapshots have this order, so a change of it changes digests.
func (s *State) tables(yield func(table, onRestore) bool) {
	for _, t := range []struct {
		table
		onRestore
	}{
		{&s.nodeTable, stays},
		{&s.serviceTable, stays},
		{&s.clusterTable, stays},
		{&s.failoverTable, stays},
		{&s.stageTable, stays},
		{&s.volumeTypeTable, fromBackup},
		{&s.volumeTable, fromBackup},
		{&s.snapshotTable, fromBackup},
		{&s.attachmentTable, fromBackup},
		{&s.quotaTable, fromBackup},
		{&s.groupTypeTable, fromBackup},
		{&s.groupTable, fromBackup},
		{&s.siteTable, stays},
		{&s.oldSiteTable, stays},
		{&s.recoveryTable, stays},
		{&s.partTable, stays},
		{&s.eventTable, stays},
		{&s.webhookTable, stays},
		{&s.failureTable, fromBackup},
		{&s.lockTable, stays},
		{&s.initiatorTable, stays},
		{&s.grantTable, fromBackup},
		{&s.defaultTable, fromBackup},
		{&s.qosTable, fromBackup},
		{&s.transferTable, fromBackup},
		{&s.groupSnapshotTable, fromBackup},
		{&s.serverEventTable, stays},
		{&s.moveTable, stays},
		{&s.runTable, stays},
		{&s.autoTable, stays},
		{&s.guardTable, stays},
		{&s.retentionTable, stays},
		{&s.archiveTable, stays},
		{&s.ownerTable, stays},
		{&s.storageTransferTable, stays},
		{&s.suspectTable, stays},
		{&s.clusterVerificationTable, stays},
		{&s.verificationTable, stays},
		{&s.changedSnapshotTable, stays},
		{&s.divergenceTable, stays},
		{&s.pointTable, stays},
		{&s.ownerNoteTable, stays},
		{&s.revokedTokenTable, stays},
		{&s.doubtTable, stays},
		{&s.nodeKeyTable, stays},
		{&s.storeTable, stays},
		{&s.backupTable, stays},
		{&s.backupScheduleTable, stays},
		{&s.retiredKeyTable, stays},
		{&s.purgedKeyTable, stays},
		{&s.deletedSnapshotTable, stays},
		{&s.migrationTable, fromBackup},
		{&s.operationTable, fromBackup},
		{&s.outboxTable, stays},
		{&s.requests, stays},
	} {
		if !yield(t.table, t.onRestore) {
			return
		}
	}
}

// NewState returns the empty state that a deployment starts with.
func NewState() *State {
	s := &State{format: 1}
	for t := range s.tables {
		empty(t)
	}
	s.requests = newRequests()
	return s
}

// empty gives a table new trees without records.
func empty(t table) { t.copyFrom(new(State)) }

// Clone returns a copy that shares no mutable memory with s. It takes microseconds. Like
// a change, it must not run concurrently with any other use of s.
func (s *State) Clone() *State {
	c := &State{index: s.index, origin: s.origin, format: s.format, autopilot: s.autopilot, move: s.move}
	for t := range c.tables {
		t.copyFrom(s)
	}
	return c
}
