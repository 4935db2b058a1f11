package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Job is the part of an [Operation] that works on a backup, an image or a migration, perhaps for hours. Any member
// continues it from what the log has.
type Job struct {
	JobProgress `cbor:"1,keyasint,omitzero"`

	BackupID  string `cbor:"2,keyasint,omitempty"`
	Bandwidth int64  `cbor:"3,keyasint,omitempty"` // MiB a second; 0: as the node is configured
	Cancelled bool   `cbor:"4,keyasint,omitempty"` // the member cleans up, and the job fails
	Discard   bool   `cbor:"5,keyasint,omitempty"` // delete the backup once the job has ended

	Migration string `cbor:"6,keyasint,omitempty"` // the volume whose migration it serves

	// Intact says that a restore has not yet opened the usable volume that it will overwrite. Until then the
	// job verifies the backup, and a failure leaves the volume available.
	Intact bool `cbor:"12,keyasint,omitempty" json:",omitempty" since:"5"`
}

// JobProgress is how far a job has got. A member commits its outcome before it cleans up, so the next
// member never continues a copy whose source or beginning is gone.
type JobProgress struct {
	Reports uint64 `cbor:"1,keyasint,omitempty"` // sequence number, so a late report cannot undo a later one
	Epoch   uint64 `cbor:"2,keyasint,omitempty"` // in which the copy has begun; 0 before that
	BeganAt Time   `cbor:"3,keyasint,omitempty"`
	Opened  bool   `cbor:"4,keyasint,omitempty"`               // the driver has opened the blocks, and frozen them if need be
	Note    string `cbor:"5,keyasint,omitempty" bytes:"16384"` // the driver's own state, for resuming or closing the job

	// Done is the work that is durable, in bytes. Total may exceed the volume's size, and is 0 while unknown.
	Done  int64 `cbor:"6,keyasint,omitempty"`
	Total int64 `cbor:"7,keyasint,omitempty"`

	Copied bool   `cbor:"8,keyasint,omitempty"`
	Error  string `cbor:"9,keyasint,omitempty" chars:"4096"`

	// The location of a new backup. It is committed before the first write to the store.
	Container string `cbor:"10,keyasint,omitempty"`
	Key       string `cbor:"11,keyasint,omitempty"`
	Objects   int    `cbor:"12,keyasint,omitempty"`

	Waits string `cbor:"13,keyasint,omitempty" chars:"4096"` // why the store is unavailable, while it is

	Cause Reason `cbor:"14,keyasint,omitempty"` // as in [EndOperation]
	// Grown is the size in GiB to which the job has extended its volume, for the encryption header.
	Grown int64 `cbor:"15,keyasint,omitempty"`

	// Full turns an incremental backup into a full one, because its parent has failed the check.
	Full bool `cbor:"20,keyasint,omitempty" json:",omitempty" since:"5"`
}

// IsListedJob reports whether [State.Jobs] yields the operation, so that users can see and cancel it.
// Every operation for a volume backup is listed. An image copy is listed from its first progress report,
// because only its member knows whether the driver copies by itself. The operations of a [Migration]
// are not: the migration is shown as one job. Nor is the brief check of a header.
func (op *Operation) IsListedJob() bool {
	if op.Job.BackupID != "" {
		return true
	}
	return op.Job.Reports > 0 && op.Job.Migration == "" && !op.ChecksHeader
}

// UsesBackupStore reports whether the operation creates, restores, imports or deletes a volume backup.
// Creating the empty volume for a restore is a listed job, but needs no backup store.
func (op *Operation) UsesBackupStore() bool {
	return op.Job.BackupID != "" && op.Kind != OpCreateVolume
}

// BacksUp reports whether the operation makes a backup.
func (op *Operation) BacksUp() bool { return op.Kind == OpBackUpVolume || op.Kind == OpBackUpCopy }

// Freezes reports whether the operation reads a volume that a server may write to.
func (op *Operation) Freezes() bool { return op.Kind == OpBackUpCopy && op.SnapshotID == "" }

// Operation returns an operation that a member owes.
func (s *State) Operation(id uint64) (Operation, bool) { return deref(s.operations.Get(id)) }

// Jobs yields the operations that have a [Job], by backup. One that creates a volume passes its job on
// to a restore.
func (s *State) Jobs() iter.Seq[Operation] { return tree.Values(s.jobs) }

// JobsOf returns the operations that work on a backup. Only restores can be several.
func (s *State) JobsOf(backup string) (ops []Operation) {
	tree.EachChild(s.jobs, backup, func(_ string, op *Operation) bool {
		ops = append(ops, *op)
		return true
	})
	return ops
}

// ReportJob commits the next progress of a job, under the conditions of [EndOperation].
type ReportJob struct {
	Operation uint64      `cbor:"1,keyasint"`
	Host      string      `cbor:"2,keyasint"`
	Epoch     uint64      `cbor:"3,keyasint"`
	Progress  JobProgress `cbor:"4,keyasint"`
}

func (c ReportJob) service() string { return c.Host }

func (c ReportJob) apply(s *State, m Meta) error {
	owed, _, err := s.reportedOn(c.Operation, c.Host, c.Epoch)
	if err != nil {
		return err
	}
	op := *owed
	progress := c.Progress
	b, hasBackup := deref(s.backups.Get(op.Job.BackupID))
	isJob := hasBackup || op.reportsProgress()
	inSequence := progress.Reports == op.Job.Reports+1 //mutant:late-progress-of-a-job
	if !isJob || !inSequence {
		return refuse(ErrStale, OperationNotOwed, c.Host, c.Operation)
	}

	// Record where a new backup is written, so that a deletion finds even a partial one.
	if op.BacksUp() && progress.Epoch != 0 {
		justFrozen := op.Freezes() && progress.Opened && !op.Job.Opened
		if justFrozen {
			b.DataAt = m.At // the job may have been queued since the request
		}
		if progress.Full && b.ParentID != "" {
			add(s.increments, b.ParentID, -1)
			b.ParentID = ""
		}
		b.Container = progress.Container
		b.Key = progress.Key
		b.Objects = progress.Objects
		b.Stored = true
		s.putBackup(&b, m)
	}

	// The job may have extended its volume by 1 GiB for the encryption header.
	if v, _, err := s.editVolume(op.VolumeID); err == nil && v.Partial && progress.Grown == v.Size+1 {
		v.Size++
		s.putVolume(v, m)
	}

	op.Job.JobProgress = progress
	op.Job.Intact = op.Job.Intact && !progress.Opened //mutant:half-restored-looks-intact
	s.replaceOperation(&op)
	return nil
}

// reportsProgress says whether an operation without a backup may have progress.
func (op *Operation) reportsProgress() bool {
	return op.Image.ID != "" || op.Formats || op.ChecksHeader || op.Job.Migration != ""
}

// SteerJob cancels a job, or sets its bandwidth. Cancelling a copy into a volume leaves that in error.
type SteerJob struct {
	Operation uint64 `cbor:"1,keyasint"`
	Cancel    bool   `cbor:"2,keyasint,omitempty"`
	Bandwidth *int64 `cbor:"3,keyasint,omitempty"` // see [Job]
}

// maxBandwidth bounds [Job].Bandwidth.
const maxBandwidth = 1 << 20

func (c SteerJob) apply(s *State, _ Meta) error {
	if mib, _ := deref(c.Bandwidth, true); mib < 0 || mib > maxBandwidth {
		return refuseField(ErrInvalid, BandwidthInvalid, "bandwidth_mib", mib, maxBandwidth)
	}

	// A migration is shown as one job, but has its own record in place of an operation.
	for mg := range s.Migrations() {
		if mg.ID == c.Operation {
			return c.steerMigration(s, mg)
		}
	}

	op, _ := s.Operation(c.Operation)
	if !op.IsListedJob() {
		return refuseField(ErrNotFound, JobNotFound, "job", c.Operation)
	}

	if c.Cancel {
		op.Job.Cancelled = true
	}
	if c.Bandwidth != nil {
		op.Job.Bandwidth = *c.Bandwidth
	}
	s.replaceOperation(&op)
	return nil
}

// endJob commits what the end of an operation means for its backup.
func (c EndOperation) endJob(s *State, op *Operation, m Meta) {
	why := c.whyWithBackup(op)
	switch {
	case op.Kind == OpDeleteBackup:
		s.endBackupDeletion(op, why, m)
	case op.BacksUp(), op.Kind == OpImportBackup:
		s.endBackup(op, why, m)
	case op.Kind == OpCreateVolume && why == nil:
		s.restoreIntoNewVolume(op, m)
	case why != nil:
		s.recordFailedRestore(op, m)
	}

	// Complete a forced deletion, unless this entry abandons jobs and so has no id for a new operation.
	if op.Job.Discard && c.Operation != 0 {
		_ = DeleteVolumeBackup{ID: op.Job.BackupID}.apply(s, m) // if no cluster serves, the user sees the backup stay
	}
}
