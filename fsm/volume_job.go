package fsm

import (
	"cmp"
	"iter"
)

// Job is the part of an [Operation] that works on a backup, an image or a migration, perhaps for hours. Any member
// continues it from what the log has.
type Job struct {
	JobProgress `cbor:"1,keyasint,omitzero"`

	BackupID  string `cbor:"2,keyasint,omitempty"`
	Bandwidth int64  `cbor:"3,keyasint,omitempty"` // MiB a second; 0: as the node is configured
	Cancelled bool   `cbor:"4,keyasint,omitempty"` // the member cleans up, and the job fails
	Discard   bool   `cbor:"5,keyasint,omitempty"` // the backup is deleted then

	Migration string `cbor:"6,keyasint,omitempty"` // the volume whose migration it serves
}

// JobProgress is how far a job has got. A member commits its outcome before it cleans up, so the next
// member never continues a copy whose source or beginning is gone.
type JobProgress struct {
	Reports uint64 `cbor:"1,keyasint,omitempty"` // counts them, so a late report cannot undo a later one
	Epoch   uint64 `cbor:"2,keyasint,omitempty"` // in which the copy has begun; 0 before that
	BeganAt Time   `cbor:"3,keyasint,omitempty"`
	Opened  bool   `cbor:"4,keyasint,omitempty"`               // the driver has opened the blocks, and frozen them if need be
	Note    string `cbor:"5,keyasint,omitempty" bytes:"16384"` // the driver's

	// Done is the work that is durable, in bytes. Total may exceed the volume's size, and is 0 while unknown.
	Done  int64 `cbor:"6,keyasint,omitempty"`
	Total int64 `cbor:"7,keyasint,omitempty"`

	Copied bool   `cbor:"8,keyasint,omitempty"`
	Error  string `cbor:"9,keyasint,omitempty" chars:"4096"`

	// The place of a new backup. The log has it before the store has a byte.
	Container string `cbor:"10,keyasint,omitempty"`
	Key       string `cbor:"11,keyasint,omitempty"`
	Objects   int    `cbor:"12,keyasint,omitempty"`

	Waits string `cbor:"13,keyasint,omitempty" chars:"4096"` // why the store is unavailable, while it is

	Cause Reason `cbor:"14,keyasint,omitempty"` // as in [EndOperation]
	// Grown is the size in GiB to which the job has extended its volume, to make room for the header of its encryption.
	Grown int64 `cbor:"15,keyasint,omitempty"`
}

// HasJob reports whether [State.Jobs] yields the operation. The copy of an image becomes a job with its
// first report, because only its member knows whether the driver does it alone.
// A [Migration] is one job, with several operations.
func (op *Operation) HasJob() bool {
	return op.Job.BackupID != "" || op.Job.Reports > 0 && op.Job.Migration == ""
}

// RunsJob reports whether the operation works on a backup, and does not just create a volume for one.
func (op *Operation) RunsJob() bool { return op.Job.BackupID != "" && op.Kind != OpCreateVolume }

// BacksUp reports whether the operation makes a backup.
func (op *Operation) BacksUp() bool { return op.Kind == OpBackUpVolume || op.Kind == OpBackUpCopy }

// Freezes reports whether the operation reads a volume that a server may write to.
func (op *Operation) Freezes() bool { return op.Kind == OpBackUpCopy && op.SnapshotID == "" }

// Operation returns an operation that a member owes.
func (s *State) Operation(id uint64) (Operation, bool) { return deref(s.operations.Get(id)) }

// Jobs yields the operations that have a [Job], by backup. One that creates a volume passes its job on
// to a restore.
func (s *State) Jobs() iter.Seq[Operation] { return values(s.jobs) }

// JobsOf returns the operations that work on a backup. Only restores can be several.
func (s *State) JobsOf(backup string) (ops []Operation) {
	eachChild(s.jobs, backup, func(_ string, op *Operation) bool {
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
	b, ok := deref(s.backups.Get(op.Job.BackupID))
	if !ok && !op.reportsProgress() || c.Progress.Reports != op.Job.Reports+1 { //mutant:late-progress-of-a-job
		return refuse(ErrStale, OperationNotOwed, c.Host, c.Operation)
	}
	if p := c.Progress; op.BacksUp() && p.Epoch != 0 {
		if p.Opened && !op.Job.Opened && op.Freezes() {
			b.DataAt = m.At // it may have waited for its turn
		}
		b.Container, b.Key, b.Objects, b.Stored = p.Container, p.Key, p.Objects, true
		s.putBackup(&b, m)
	}
	if v, _, err := s.editVolume(op.VolumeID); err == nil && v.Partial && c.Progress.Grown == v.Size+1 {
		v.Size++
		s.putVolume(v, m)
	}
	op.Job.JobProgress = c.Progress
	s.replaceOperation(&op)
	return nil
}

// reportsProgress says whether an operation without a backup may have progress.
func (op *Operation) reportsProgress() bool {
	return op.Image.ID != "" || op.Formats || op.Job.Migration != ""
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
	for mg := range s.Migrations() {
		if mg.ID == c.Operation {
			return c.steerMigration(s, mg)
		}
	}
	op, _ := s.Operation(c.Operation)
	if !op.HasJob() {
		return refuseField(ErrNotFound, JobNotFound, "job", c.Operation)
	}
	op.Job.Cancelled, op.Job.Bandwidth = op.Job.Cancelled || c.Cancel, *cmp.Or(c.Bandwidth, &op.Job.Bandwidth)
	s.replaceOperation(&op)
	return nil
}

// endJob commits what the end of an operation means for its backup.
func (c EndOperation) endJob(s *State, op *Operation, m Meta) {
	switch why := c.why(); {
	case op.Kind == OpDeleteBackup:
		s.endBackupDeletion(op, why, m)
	case op.BacksUp(), op.Kind == OpImportBackup:
		s.endBackup(op, why, m)
	case op.Kind == OpCreateVolume && why == nil:
		s.restoreIntoNewVolume(op, m)
	}
	if op.Job.Discard && c.Operation != 0 { // an entry that abandons jobs has no id for a new one
		_ = DeleteVolumeBackup{ID: op.Job.BackupID}.apply(s, m) // if no cluster serves, the user sees the backup stay
	}
}
