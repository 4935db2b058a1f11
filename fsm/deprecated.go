package fsm

// HasJob reports whether [State.Jobs] yields the operation.
//
// Deprecated: Use [Operation.IsListedJob].
func (op *Operation) HasJob() bool { return op.IsListedJob() }

// RunsJob reports whether the operation creates, restores, imports or deletes a volume backup.
//
// Deprecated: Use [Operation.UsesBackupStore].
func (op *Operation) RunsJob() bool { return op.UsesBackupStore() }
