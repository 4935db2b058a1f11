package fsm

// HasJob reports whether [State.Jobs] yields the operation.
//
// Deprecated: Use [Operation.IsListedJob].
func (op *Operation) HasJob() bool { return op.IsListedJob() }

// RunsJob reports whether the operation creates, restores, imports or deletes a volume backup.
//
// Deprecated: Use [Operation.UsesBackupStore].
func (op *Operation) RunsJob() bool { return op.UsesBackupStore() }

// DefaultPatience is the former name of [DefaultDetectionTimeout].
//
// Deprecated: Use [DefaultDetectionTimeout].
const DefaultPatience = DefaultDetectionTimeout

// VerdictLasts is the former name of [FenceApprovalTTL].
//
// Deprecated: Use [FenceApprovalTTL].
const VerdictLasts = FenceApprovalTTL

// Objection is the former name of [AutoVerdict.FirstFailure].
//
// Deprecated: Use [AutoVerdict.FirstFailure].
func (v *AutoVerdict) Objection() string { return v.FirstFailure() }

// FenceInDoubt is the former name of [Run.FencePending].
//
// Deprecated: Use [Run.FencePending].
func (r *Run) FenceInDoubt() bool { return r.FencePending() }
