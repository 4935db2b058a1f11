package plan

// The findings about records.
const (
	NoBackend         Code = "no-backend"
	UnknownBackend    Code = "unknown-backend"
	SameCluster       Code = "same-cluster"
	UnknownType       Code = "unknown-type"
	Unfit             Code = "unfit"
	Orphans           Code = "orphans"
	UnknownData       Code = "unknown-data"
	RetiredBackends   Code = "retired-backends"
	DeadBackends      Code = "dead-backends"
	BackendsDown      Code = "backends-down"
	BackendsElsewhere Code = "backends-elsewhere"
	SameSection       Code = "same-section"
	ServicesUp        Code = "services-up"
	Busy              Code = "busy"
	BusyBackups       Code = "busy-backups"
	Temporary         Code = "temporary"
	InvalidRecords    Code = "invalid-records"
	NodeLimit         Code = "node-limit"
	AttachedVolumes   Code = "attached-volumes"
	Stuck             Code = "stuck"
	FailedAttachments Code = "failed-attachments"
	AttachStatus      Code = "attach-status"
)

func recordProblems() []Finding {
	return []Finding{
		{
			Code: NoBackend, Effect: StopsImport, What: "No backend to migrate",
			Remedy: "Check that cinder.conf names the database of a cloud with a cinder-volume service.",
		},
		{
			Code: UnknownBackend, Effect: StopsImport, Drop: "unknown-backend", What: "Volumes and groups on a backend that has no service",
			Remedy: "Start its service once, or name the present one with `cinder-manage volume update_host`. " +
				"If you drop them, they stay in Cinder's database.",
		},
		{
			Code: DeadBackends, Effect: StopsImport, Drop: "dead-backends", What: "Volumes and groups on a backend that has been unreachable for over a day",
			Remedy: "If its storage still exists, start its cinder-volume before the next dump. If you drop them, they stay in Cinder's database, and the nodes need no such backend.",
		},
		{
			Code: SameCluster, Effect: StopsImport, What: "Backends that would get the same name",
			Remedy: "Rename one in Cinder. Lockstep's names have only letters, digits, dots, hyphens and underscores.",
		},
		{
			Code: UnknownType, Effect: StopsImport, Drop: "unknown-type", What: "Volumes and settings that name a deleted or unknown type",
			Remedy: "Give each an existing type in Cinder. If you drop the type, its volumes are migrated with the type __DEFAULT__.",
		},
		{
			Code: Unfit, Effect: StopsImport, What: "Records that Lockstep cannot hold",
			Remedy: "Change or delete each in Cinder, or in its database if Cinder is stopped. The example says what is wrong.",
		},
		{
			Code: InvalidRecords, Effect: StopsImport, Drop: "invalid-records", What: "Volumes, snapshots and project settings with an invalid field",
			Remedy: "Correct each in Cinder, or in its database if Cinder is stopped. " +
				"If you drop a volume, it stays in Cinder's database with its snapshots, and its data stays on the storage.",
		},
		{
			Code: NodeLimit, Effect: StopsImport, Drop: "node-limit", What: "More storage hosts than a deployment can have nodes",
			Remedy: "Local storage such as LVM needs a node on each host, so move its volumes to fewer hosts. " +
				"Drop this check only if fewer nodes can reach all the backends over the network.",
		},
		{
			Code: Orphans, Effect: StopsImport, Drop: "orphans", What: "Records that belong to nothing any more",
			Remedy: "Delete them in Cinder. If you drop one, its data stays on the storage.",
		},
		{
			Code: UnknownData, Effect: StopsImport, Drop: "unknown-data", What: "Tables and columns that are not Cinder's own",
			Remedy: "Find out whether a driver or a tool needs them.",
		},
		{
			Code: RetiredBackends, Effect: Informs, What: "Empty backends that have been unreachable for over a day",
			Remedy: "They are not migrated. To keep one, start its service before the next dump.",
		},
		{
			Code: BackendsDown, Effect: Informs, What: "Backends that became unreachable before the other services",
			Remedy: "The finish needs a member for each, and its storage. Fix it now. If it is empty and gone for good, remove it with `cinder-manage service remove`.",
		},
		{
			Code: BackendsElsewhere, Effect: Informs, What: "Backends that this cinder.conf does not enable",
			Remedy: "The finish needs a member for each, so run `lockstep config import` on their machines too. If one is empty and gone for good, remove it with `cinder-manage service remove`.",
		},
		{
			Code: SameSection, Effect: Informs, What: "Backends that share the name of a section",
			Remedy: "Each becomes a cluster that fails over alone. If they use the same storage, first make them one with `cinder-manage volume update_host`, and remove the other services.",
		},
	}
}

func unfinishedWork() []Finding {
	return []Finding{
		{
			Code: ServicesUp, Effect: StopsFinish, What: "Services of Cinder that were still up",
			Remedy: "At the cut-over, stop and mask them, because Cinder ignores Lockstep's fencing. Wait for service_down_time, then make a new dump.",
		},
		{
			Code: Busy, Effect: StopsFinish, Drop: "unfinished-work", What: "Records that Cinder is working on",
			Remedy: "Stop Cinder's API, let the work end, and make a new dump. " +
				"If you drop the work, its records are migrated with their status, which you can reset afterwards.",
		},
		{
			Code: BusyBackups, Effect: StopsFinish, Drop: "backups", What: "Backups that Cinder is making or deleting",
			Remedy: "Let the work end, and make a new dump. If one is stuck, reset it to error in Cinder. If you drop one, its data stays in the store.",
		},
		{
			Code: Temporary, Effect: StopsFinish, Drop: "temporary", What: "Temporary volumes and snapshots",
			Remedy: "Let their migration, backup or revert end, and delete what remains. If you drop one, its data stays on the storage.",
		},
	}
}

// leftovers returns the findings about what years of failed requests leave in a database.
func leftovers() []Finding {
	return []Finding{
		{
			Code: AttachedVolumes, Effect: StopsFinish, Drop: "attached-volumes", What: "Attached volumes that would stay behind",
			Remedy: "Detach them, or fix the other finding that names them. Do not delete them: an instance may be writing to them. " +
				"If you drop them, their instances keep running, but can no longer detach them, migrate or fail over.",
		},
		{
			Code: Stuck, Effect: Informs, What: "Records that have been stuck for over a day",
			Remedy: "They are migrated with their status, and no work is resumed. As in Cinder, an administrator can reset or force-delete them.",
		},
		{
			Code: FailedAttachments, Effect: Informs, What: "Attachments that have failed or ended",
			Remedy: "Cinder ignores them, so they stay in its database. An export that one has left on the storage is not removed.",
		},
		{
			Code: AttachStatus, Effect: Informs, What: "Volumes whose attach status contradicts their attachments",
			Remedy: "They are migrated with an attachment, which prevents their deletion. " +
				"If no instance uses one, run `cinder reset-state --attach-status detached` on it, before or after the migration.",
		},
	}
}
