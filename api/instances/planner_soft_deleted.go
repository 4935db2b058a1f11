package instances

// SoftDeleted is the vm_state of a server that its owner has deleted, and that Nova keeps for
// reclaim_instance_interval. Its guest is off, its volumes stay attached, and Nova refuses to move it.
const SoftDeleted = "soft-delete"

func softDeletedWarning(cluster string) Note {
	return Note{"soft_deleted", "the instance is deleted, and stays where it is until Nova reclaims it: " +
		"if its owner restores it, run `lockstep instances recover " + cluster + "`"}
}
