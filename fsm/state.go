package fsm

import "unique"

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
	groupSnapshotTable
	serverEventTable
	moveTable
	runTable
	operationTable
	requests requests
}

// table declares one kind of record. It is a struct with the tree of these records and the
// indexes that follow from them.
type table interface {
	// copyFrom makes the table a copy of the one in s, with which it shares no mutable memory.
	copyFrom(s *State)
	// sections says how a snapshot holds the records. The table is a part of s.
	sections(s *State) []section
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
		{&s.operationTable, fromBackup},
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

// Index returns the log index of the last command applied.
func (s *State) Index() uint64 { return s.index }

// KeyValue is one entry of a record's metadata.
type KeyValue struct {
	Key   string `cbor:"1,keyasint"`
	Value string `cbor:"2,keyasint"`
	Null  bool   `cbor:"3,keyasint,omitempty"` // the value is null, which Cinder accepts for extra specs
}

// intern returns the shared copy of a string that many records hold, such as a host.
// Without it, a million volumes would keep a million copies.
func intern(v string) string {
	if v == "" {
		return ""
	}
	return unique.Make(v).Value()
}
