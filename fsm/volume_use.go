package fsm

// Use is a set of the things that a request can do with a volume. A [Condition] forbids some of them.
type Use uint32

// The uses. No record stores them.
const (
	UseAttach          Use = 1 << iota // attach it to a further instance
	UseConnect                         // give a host a connection to it
	UseShowConnection                  // show a connection that it has
	UseCopy                            // snapshot, clone or back up its present data
	UseUpload                          // upload it as an image
	UseCopySnapshots                   // copy or back up its snapshots and recovery points
	UseDeleteSnapshots                 // delete its snapshots
	UseChange                          // extend, retype or migrate it
	UseOverwrite                       // reimage, revert or restore it
	UseTransfer                        // give it to another project
	UseDelete                          // delete it
	UseUnmanage                        // unmanage it
	UseEdit                            // change its name or its metadata
	UseAdminister                      // change its group, or correct its record
	UseSetStatus                       // set its status
	UsePlannedMove                     // move its cluster to another site by plan
)

// Sets of uses that several conditions forbid.
const (
	// needsUsableStatus has what Cinder allows only for a volume that is available or in use.
	needsUsableStatus = UseAttach | UseCopy | UseUpload | UseChange | UseTransfer

	// byOperation has what a member's driver does with the volume itself.
	byOperation = UseCopy | UseUpload | UseChange | UseOverwrite | UseDelete | UseUnmanage
)

// Names returns the names that the API has for the uses.
func (u Use) Names() []string {
	all := [...]string{
		"attach", "connect", "show_connection", "copy", "upload", "copy_snapshots", "delete_snapshots", "change",
		"overwrite", "transfer", "delete", "unmanage", "edit", "administer", "set_status", "planned_move",
	}
	names := []string{}
	for bit, name := range all {
		if u&(1<<bit) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// use returns what an operation does with its volume.
func (op *Operation) use() Use {
	switch {
	case op.BacksUp() && op.SnapshotID != "":
		return UseCopySnapshots
	case op.BacksUp():
		return UseCopy
	}

	switch op.Kind { //nolint:exhaustive // all others change the volume
	case OpDeleteVolume:
		return UseDelete
	case OpUnmanageVolume:
		return UseUnmanage
	case OpUploadVolume:
		return UseUpload
	case OpReimageVolume, OpRevertVolume, OpRestoreVolume:
		return UseOverwrite
	default:
		return UseChange
	}
}
