package fsm

import "cmp"

// OperationKind is the kind of driver call that an operation needs.
type OperationKind uint8

// The operations. Values are stored: append only.
const (
	OpCreateVolume OperationKind = iota + 1
	OpDeleteVolume
	OpExtendVolume
	OpCreateSnapshot
	OpDeleteSnapshot
	OpManageVolume
	OpUnmanageVolume
	OpRetypeVolume
	OpCreateGroup
	OpUpdateGroup
	OpReplicateGroup
	OpDeleteGroup
	OpReimageVolume
	OpUploadVolume
	OpRevertVolume
	OpManageSnapshot
	OpUnmanageSnapshot
	OpCreateGroupSnapshot
	OpDeleteGroupSnapshot
	OpSettleVolume
	OpRecordOwner
	OpBackUpVolume
	OpBackUpCopy // of a snapshot, or of a volume that the driver must freeze
	OpRestoreVolume
	OpImportBackup
	OpDeleteBackup
	OpLendVolume // this and the next two serve a [Migration]
	OpReceiveVolume
	OpAwaitReplica
	OpTransferVolume // see [StorageTransfer]
)

// operationRules declares a kind of operation. Except for reads, the zero value of each field is the safe default.
//
// Four rules hold for every kind. After a crash or a switch, a member repeats the call. A state restore keeps an
// operation if its record's status still shows it. An export waits for all operations. And what an operation
// reads is protected until it ends, see [State.refuseHeld].
type operationRules struct {
	on        subject
	reads     input
	flags     operationFlags
	status    VolumeStatus // status of the volume or snapshot during the operation
	failed    VolumeStatus // status after a failure; default: error
	failure   Reason       // reason recorded for a failure; default: OperationFailed
	novaEvent string       // the event that Nova gets at its end, if any

	// end changes the volume after the call. The volume has its earlier status again, or the failed
	// one. By default, it only follows the attachments that have ended meanwhile.
	end func(*ending)
}

// subject is the kind of record that an operation changes.
type subject uint8

const (
	aVolume subject = iota // a snapshot that the operation names is only read
	aSnapshot
	aGroup
	aGroupSnapshot
	theStorage // it names a volume, whose record and status stay as they are
	aBackup
)

// input is what an operation reads, beside the record whose status announces it.
type input uint8

const (
	nothingElse input = iota
	itsSources        // of the volumes or the backup that it creates
	itsVolumes        // that it names, or whose snapshots it takes
	itsSnapshot
)

// operationFlags relaxes the default rules for a kind of operation. Without flags, an operation may
// take hours, needs exclusive access to its volume, and leaves an error status if it fails.
type operationFlags uint8

const (
	quick                operationFlags = 1 << iota // see [Operation.Long]
	repeatable                                      // even after its end, so a recovery need not fail it
	keepsStatusOnFailure                            // a failure leaves the status as it was
	removesRecord                                   // its success drops the record
	readsOnly                                       // it changes no data, so it may begin on a volume that another operation reads
	appendsOnly                                     // it only adds to the data, which disturbs only a copy of fixed size

	quickAndRepeatable = quick | repeatable
)

// rules returns the declaration of k. TestEveryKindOfOperation takes each kind through a crash, a
// failover and a restore.
func (k OperationKind) rules() operationRules {
	all := [...]operationRules{
		OpCreateVolume: {
			reads: itsSources, flags: quickAndRepeatable,
			status: StatusCreating, failure: CreationFailed, end: endCreate,
		},
		OpDeleteVolume: {
			flags:  quickAndRepeatable | removesRecord,
			status: StatusDeleting, failed: StatusErrorDeleting, failure: DeletionFailed, end: volumeStays,
		},
		OpExtendVolume: {
			flags:  quickAndRepeatable | appendsOnly,
			status: StatusExtending, failed: StatusErrorExtending, failure: ExtensionFailed,
			end: endExtend, novaEvent: volumeExtended,
		},
		OpManageVolume: {flags: quickAndRepeatable, status: StatusCreating, failure: AdoptionFailed, end: endManage},
		OpUnmanageVolume: {
			flags:  quickAndRepeatable | removesRecord,
			status: StatusUnmanaging, failed: StatusErrorDeleting, failure: ReleaseFailed, end: volumeStays,
		},
		OpRetypeVolume: {
			flags:  quickAndRepeatable | keepsStatusOnFailure,
			status: StatusRetyping, failure: RetypeFailed, end: endRetype,
		},
		OpReimageVolume: {
			status: StatusDownloading, failure: ReimageFailed, end: endOverwrite, novaEvent: volumeReimaged,
		},
		OpUploadVolume: {flags: keepsStatusOnFailure | readsOnly, status: StatusUploading, failure: UploadFailed},
		OpRevertVolume: {reads: itsSnapshot, status: StatusReverting, failure: RevertFailed, end: endOverwrite},

		OpCreateSnapshot: {
			on: aSnapshot, reads: itsVolumes, flags: quickAndRepeatable,
			status: StatusCreating, failure: CreationFailed,
		},
		OpDeleteSnapshot: {
			on: aSnapshot, flags: quickAndRepeatable | removesRecord,
			status: StatusDeleting, failed: StatusErrorDeleting, failure: DeletionFailed,
		},
		OpManageSnapshot: {
			on: aSnapshot, reads: itsVolumes, flags: quickAndRepeatable,
			status: StatusCreating, failure: AdoptionFailed,
		},
		OpUnmanageSnapshot: {
			on: aSnapshot, flags: quickAndRepeatable | removesRecord,
			status: StatusUnmanaging, failed: StatusErrorDeleting, failure: ReleaseFailed,
		},

		OpCreateGroup:    {on: aGroup, reads: itsSources, flags: quickAndRepeatable},
		OpUpdateGroup:    {on: aGroup, flags: quickAndRepeatable},
		OpReplicateGroup: {on: aGroup, flags: quickAndRepeatable},
		OpDeleteGroup:    {on: aGroup, flags: quickAndRepeatable | removesRecord},

		OpCreateGroupSnapshot: {on: aGroupSnapshot, reads: itsVolumes, flags: quickAndRepeatable},
		OpDeleteGroupSnapshot: {
			on: aGroupSnapshot, flags: quickAndRepeatable | removesRecord, failed: StatusErrorDeleting,
		},

		OpSettleVolume: {on: theStorage, reads: itsVolumes, failure: SettlingFailed},
		OpRecordOwner:  {on: theStorage, flags: quickAndRepeatable, failure: OwnerNotRecorded},

		OpTransferVolume: {on: theStorage, reads: itsVolumes, flags: quickAndRepeatable, failure: StorageTransferFailed},

		OpBackUpVolume: {flags: keepsStatusOnFailure | readsOnly, status: StatusBackingUp, failure: BackingUpFailed},
		OpBackUpCopy:   {on: theStorage, reads: itsSources, flags: readsOnly, failure: BackingUpFailed},
		OpRestoreVolume: {
			status: StatusRestoringBackup, failed: StatusErrorRestoring, failure: RestoringFailed, end: endRestore,
		},
		OpImportBackup: {on: aBackup},
		OpDeleteBackup: {on: aBackup, flags: removesRecord},

		OpLendVolume:    {on: theStorage},
		OpReceiveVolume: {status: StatusDownloading, end: endOverwrite},
		OpAwaitReplica:  {on: theStorage},
	}

	if int(k) >= len(all) {
		return operationRules{}
	}
	return all[k]
}

// hasFlag reports whether an operation has a flag.
func (op *Operation) hasFlag(flag operationFlags) bool {
	// Writing an image, a backup or an encryption header is never quick or repeatable, whatever the kind.
	writesData := op.Image.ID != "" || op.Job.BackupID != "" || op.Formats
	if writesData && flag&quickAndRepeatable != 0 {
		return false
	}
	return op.Kind.rules().flags&flag != 0
}

// Long reports whether the driver's call may take as long as a copy of the volume.
func (op *Operation) Long() bool {
	return !op.hasFlag(quick) || op.Lost.Site != "" || op.Point.ID != ""
}

// statusAfter returns the status of a record after the call, given the one after a success.
func (op *Operation) statusAfter(why *Refusal, afterSuccess VolumeStatus) VolumeStatus {
	if why == nil || op.hasFlag(keepsStatusOnFailure) { //mutant:half-overwritten-looks-whole
		return afterSuccess
	}
	return cmp.Or(op.Kind.rules().failed, StatusError)
}
