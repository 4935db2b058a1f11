package explain

import "github.com/lockstep-storage/lockstep/fsm"

// sentences has one sentence for each reason. A name in braces stands for a fact of the
// refusal:
//
//	{field} {value} {code}   the members of the refusal
//	{allowed} {any}          the allowed values, as "a", "b" and as a or b
//	{1}                      the first of its arguments
//	{1 volume}               a number of volumes
//	{2 causes}               why a volume is blocked
//	{1 label} {value label}  a site, as [Naming.SiteLabel] shows it; likewise with name and phrase
//	{allowed labels}         the allowed values are sites; likewise with any
//	{3...}                   the third argument and all after it, as a list of Python
//
// Double quotes around a name escape the fact like %q. Sentences that begin with a capital
// letter are Cinder's, and scripts match them: never change those.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var sentences = withJobs(map[fsm.Reason]string{
	// Nodes.
	fsm.NodeNotFound:         `node "{value}" could not be found`,
	fsm.NodeHasService:       `node "{value}" still has the service "{1}": delete it first`,
	fsm.NodeReturned:         `node "{value}" has come back with the new data directory "{1}", and the removal is for "{2}"`,
	fsm.DirectoryDiffers:     `node "{value}" has the data directory {1}, start {2}, not {3}, start {4}`,
	fsm.LeaseSpanInvalid:     "the span of a lease must be 0 to {1}, not {value}",
	fsm.NoNodeMayPropose:     `node "{value}" may not propose {1}: no node may`,
	fsm.OnlyLeaderMayPropose: `node "{value}" may not propose {1}: only the leader may`,
	fsm.OnlyNodeMayPropose:   `node "{value}" may not propose {1}: only node "{2}" may`,
	fsm.DemotedForwards:      `an operator has taken the vote of node "{value}", so it may not speak for users: ask another node with --addr`,
	fsm.FormatNotFinalized:   "{1} needs log format {2}, and the deployment still uses format {3}, so that the previous release can be started again; when all nodes run the new one for good, type: lockstep upgrade finalize",
	fsm.FormatFinalized:      "log format {value} is finalized already: the deployment uses format {1}",

	// Services.
	fsm.ServiceNotFound:           `service "{value}" could not be found`,
	fsm.HostInvalid:               `host "{value}" must be of the form node@backend, with the node "{1}" that hosts it`,
	fsm.SiteNameInvalid:           `"{value}" cannot name a site: use up to 63 letters, digits, dots, hyphens and underscores, and begin with a letter or digit`,
	fsm.SiteNameTaken:             `"{value}" is already a replication target of {1}: choose another name for its primary site`,
	fsm.TargetIsPrimary:           `"{value}" is the primary and cannot be a replication target`,
	fsm.ServiceMisplaced:          `service {1} has cluster "{value}" in its configuration and cluster "{2}" in the Raft log, and a cluster cannot be renamed: correct backends.cluster in the configuration of {3} and restart it, or, to move the service to the storage of another cluster, when no failover is under way, type: lockstep node member remove {1}`,
	fsm.ServiceMisplacedAndNeeded: `service {1} has cluster "{value}" in its configuration and cluster "{2}" in the Raft log: correct backends.cluster in the configuration of {3} and restart it; the service cannot be moved yet`,
	fsm.ServiceOwesOperations:     `service "{value}" still owes volume operations: wait for them to end`,
	fsm.ServiceRegisteredAgain:    `service "{value}" has been registered again since its removal was requested`,
	fsm.ServiceIsLast:             `service "{value}" is the last one of its cluster`,
	fsm.ServiceIsStandby:          "{value} is a standby, which opens its driver only if the active member fails",
	fsm.ServiceStuck:              "processes of the driver of {value} cannot be ended and may still work on the storage: power off {1}, then remove it from the deployment (lockstep node remove {1}) and fail over again",
	fsm.ServiceErrorInvalid:       "the error of a service must be UTF-8 of at most {1} bytes",
	fsm.DriverError:               "{1}",
	fsm.FreezeNotOwed:             `service "{1}" no longer owes this report of a freeze or thaw`,

	// Clusters.
	fsm.ClusterNotFound:       `cluster "{value}" could not be found`,
	fsm.ClusterOrHostNotFound: `cluster or host "{value}" could not be found`,
	fsm.ClusterNameTaken:      `"{value}" is taken: a cluster and a service outside clusters cannot share a name`,
	fsm.ClusterDisabled:       `"{value}" is disabled: {1}`,
	fsm.ClusterFrozen:         "Modification operations are not allowed on frozen storage backends.",
	fsm.ClusterHeld:           `the last failover of "{value}" failed with its outcome unknown: fail over or back first`,
	fsm.ClusterHasService:     `cluster "{value}" still has the service "{1}": take its backend out of the configuration of node "{2}" and restart that node, or stop it; then type: lockstep node member remove {1}`,
	fsm.ClusterHasVolumes:     `cluster "{value}" still has {1 volume}: delete or unmanage them first`,
	fsm.ClusterHasGroups:      `cluster "{value}" still has volume groups: delete them first`,
	fsm.NoServiceLeft:         `"{1}" has no service left`,

	// Storage and its sites.
	fsm.StorageAhead:         `the storage of "{value}" is ahead of the Raft log: site "{1 label}" has seen epoch {2} claim {3}, the Raft log has committed epoch {4} claim {5}; find out why, then, when no failover is under way, type: lockstep cluster adopt {value}`,
	fsm.StorageOfAnotherLog:  `the storage of "{value}" was used by another deployment, by a node that was recovered elsewhere, or before this deployment lost its log: site "{1 label}" has seen epoch {2} claim {3}, the Raft log has committed epoch {4} claim {5}; find out why, then, when no failover is under way, type: lockstep cluster adopt {value}`,
	fsm.StorageNotAhead:      `the storage of "{value}" is not ahead of the Raft log: there is nothing to adopt`,
	fsm.StorageReportedAnew:  `the storage of "{1}" has sent a newer report: epoch {2} claim {3}, active site "{4 label}"; look again`,
	fsm.StorageOfAnotherSite: `{value} found storage {1} at site "{2}", but that is site "{3}" of cluster "{4}": correct the cluster or the sites of this backend in the configuration of {5} and restart it`,
	fsm.StorageMisplaced:     `{value} found storage {1} at site "{2}", where cluster "{3}" has storage {4}; it is that of site "{5}" of cluster "{6}": correct the cluster or the sites of this backend in the configuration of {7} and restart it`,
	fsm.SiteOfAnotherStorage: `{value} found storage {1} at site "{2}", but cluster "{3}" has storage {4} there: correct the sites in the configuration of {5} and restart it, or, if the storage was replaced for all members, when no failover is under way, type: lockstep cluster site forget {3} {2}`,
	fsm.SiteNotBound:         `cluster "{1}" has no bound site "{value label}": it has {allowed labels}`,
	fsm.SiteInUse:            `site "{value label}" of "{1}" is in use by {2}: fail over to another site first, or give every member the new storage and restart it; then forget the site`,
	fsm.AsideDiffers:         `site "{1 label}" of "{2}" has set other data aside than you were shown, or none; to look again, type: lockstep cluster show {2}`,
	fsm.ConsentOutdated:      `{1} has failed over in the meantime, and is active at {2 name}; read the plan again`,
	fsm.SiteIdentityInvalid:  `the identity of site "{1}" must have 1 to {2} bytes of printable characters`,
	fsm.SiteEpochInvalid:     `site "{1 label}" of "{2}" reports epoch {value}, and the Raft log has committed epoch {3}: a storage can be at most {4} epochs ahead`,
	fsm.SitesNotSorted:       "sites must be sorted by backend_id and named once",

	// Old sites.
	fsm.SiteNotOwed:     `"{1}" no longer owes this report on site "{2 label}"`,
	fsm.SiteNotClosed:   `site "{value label}" of "{1}" is not demoted yet (its recorded state is {2}), and may accept writes: the cluster demotes it as soon as a member can; to see whether it has, type: lockstep cluster show {1}`,
	fsm.SiteUnprotected: `site "{value label}" of "{1}" is closed (demoted) after a failover, and is not replicating; to discard its unreplicated writes, type: lockstep reprotect {1} {value label}`,
	fsm.SiteResyncing:   `site "{value label}" of "{1}" is resyncing, and has not caught up with the active site yet; to wait for that, type: lockstep reprotect {1} {value label} --wait`,
	fsm.SiteForgotten:   `site "{value label}" of "{1}" was forgotten, and no storage there replicates from the active site: connect its new storage and restart the members; they demote the site, and then show the next step: lockstep cluster show {1}`,
	fsm.SiteActive:      `site "{value label}" of "{1}" is the active one: other sites replicate from it`,
	fsm.SiteProtected:   `no failover has left site "{value label}" of "{1}": there is nothing to resynchronise`,
	fsm.SitesProtected:  `no site of "{value}" is known to have data of its own: --wait waits for one that is unreachable; to see them, type: lockstep cluster show {value}`,
	fsm.OldSiteNotNamed: `"{1}" has {2} former primaries: name one of {allowed labels}`,

	// Failovers.
	fsm.FailoverNotFound:        `failover "{value}" could not be found`,
	fsm.FailoverUnfinished:      `failover {1} of "{value}" to "{2 label}" is {3}: wait for it to end`,
	fsm.FailoverAbortable:       `failover {1} of "{value}" to "{2 label}" is {3}: wait for it to end, or abort it (lockstep history failovers abort {1})`,
	fsm.FailoverDiffers:         "failover {value} was requested with other parameters",
	fsm.FailoverIDInvalid:       "a failover needs an id of 1 to 64 characters",
	fsm.FailoverEnded:           "failover {value} is already {1}",
	fsm.FailoverMayHavePromoted: `failover {value} is {1} and cannot be aborted: "{2 label}" may be promoted already. Wait for it to end`,
	fsm.FailoverMovedOn:         "failover {1} has moved on since this was decided",
	fsm.PlannedUnsupported:      `the storage driver of "{1}" cannot close the active site first, so a planned failover could lose data; to accept that, use mode "forced"`,
	fsm.GroupUnsupported:        `the storage driver of "{1}" cannot fail over a group alone: fail over the whole cluster`,
	fsm.ModeInvalid:             `mode "{value}" must be "forced" or "planned"`,
	fsm.TargetNotNamed:          `cluster "{1}" has {2} replication targets: name one`,
	fsm.TargetUnknown:           `backend_id "{value label}" is not a site of "{1}": it has {allowed labels}`,

	// Reports and decisions about a failover that come too late.
	fsm.DecisionOvertaken:    "the leader decided this on outdated state",
	fsm.AttemptSuperseded:    "attempt {1} of failover {2} has been superseded",
	fsm.ClaimSuperseded:      "the claim {1} of failover {2} has been superseded",
	fsm.ExecutorReplaced:     `"{1}" is not the executor of failover {2}`,
	fsm.ExecutorNotMember:    `"{1}" is no member of "{2}"`,
	fsm.ResultsNotSettled:    "the results of the previous switch are not settled yet",
	fsm.ResultsIncomplete:    "{1} results are staged, not {value}",
	fsm.DrainNotOwed:         `"{1}" owes no drain to failover {2}`,
	fsm.EpochNotCommitted:    "epoch {1} is not the committed epoch",
	fsm.DriverRefusalInvalid: `a driver refuses with one of {allowed}, not "{value}"`,

	// Why the leader gave up a failover, and why a member did not follow one.
	fsm.AttemptsFailed:    "gave up after {1 attempt}",
	fsm.AttemptsUnclaimed: "gave up after {1 attempt} that no executor claimed",
	fsm.RequestExpired:    "the request has expired, because no majority confirmed it within {1} s: ask again if you still want it",
	fsm.RequestDelayed:    "the request took too long to reach the leader: ask again",
	fsm.NoMemberBegan:     "no live member could begin ({1})",
	fsm.NoMemberWorks:     `no live member can promote "{1 label}": {2}`,
	fsm.NoMemberHasTarget: `no live member is configured with "{1 label}"`,
	fsm.NoMemberBelongs:   `no member can promote "{1 label}"`,
	fsm.NoAnswer:          "no answer",
	fsm.NoAnswerBefore:    "no answer before failover {1} was requested",

	// Volumes.
	fsm.VolumeNotFound:         "Volume {value} could not be found.",
	fsm.VolumeExists:           "volume {value} already exists",
	fsm.VolumeStatusInvalid:    "status is {value}, but must be {any}",
	fsm.VolumeStatusBusy:       "status is {value}, and the operation behind it has not ended",
	fsm.VolumeSizeInvalid:      "size {value} must be at least 1 GiB",
	fsm.VolumeSizeNotGreater:   "New size for extend must be greater than current size. (current: {1}, extended: {value}).",
	fsm.VolumeBusy:             "an operation on volume {value}, or on a snapshot of it, has not ended: wait for that",
	fsm.VolumeHasSnapshots:     "the volume has snapshots: delete them first",
	fsm.VolumeWithinReach:      "volume {value} is within reach: delete or unmanage it",
	fsm.VolumeLost:             "volume {value} is out of reach until its cluster fails back",
	fsm.VolumeLeft:             `volume {1} is at site "{value label}", which is out of reach: fail back to "{value label}" first, or forget the volume if that site will not come back: lockstep volume forget {1} {value label}`,
	fsm.VolumeLeftElsewhere:    `volume {1} was left at site "{2 label}", not at "{value label}"`,
	fsm.VolumeOfAnotherCluster: `volume {value} does not belong to "{1}"`,
	fsm.VolumeManaged:          "Invalid volume: Unable to manage existing volume. The volume is already managed",
	fsm.VolumeBeingAdopted:     "volume-{value} is being adopted as volume {1}: wait until that volume is available, or delete it",
	fsm.VolumeNotAdopted:       "volume {value} is not adopted yet: delete it, which keeps its data, and adopt the data again",
	fsm.ReferenceInvalid:       "a reference must be text of 1 to {1} bytes",
	fsm.SmallerThanSnapshot:    "Volume size '{value}'GB cannot be smaller than the snapshot size {1}GB. They must be >= original snapshot size.",
	fsm.SmallerThanSource:      "Volume size '{value}'GB cannot be smaller than original volume size  {1}GB. They must be >= original volume size.",
	fsm.SourceNotAvailable:     "Invalid volume: Originating source volume status must be one of 'available, in-use' values",
	fsm.CopyAtAnotherSite:      `Invalid volume: volume {value} is at site "{1 label}", and its copy would be at "{2 label}"`,
	fsm.MetadataNotFound:       "Metadata item was not found",
	fsm.VolumeNotCreated:       "volume {value} was never created on the storage: delete it, and create another",
	fsm.SeveralSources:         "a volume has one source: name an image, a snapshot, a backup or a volume",
	fsm.SourceBeingCopied:      "a copy or a snapshot that needs {value} is under way: try again when it has ended",
	fsm.ImageMetadataTooLarge:  "the image metadata would have {value} keys and {1} bytes, and may have {2} keys and {3} bytes: remove some",

	// Guards of volumes.
	fsm.VolumeHasCondition:       "volume {value} {1 condition}; for its remedy, type: lockstep volume show {value}",
	fsm.VolumeInMaintenance:      "volume {value} is in maintenance: wait until an administrator resets its status",
	fsm.VolumeReadOnly:           `volume {1} is read-only, so the mode must be "ro", not "{value}"`,
	fsm.AttachmentReadOnly:       `attachment {1} is read-only, and cannot become "{value}": delete it, and create another`,
	fsm.SnapshotOfAnotherProject: "another project has a snapshot of volume {value}: ask that project or an administrator to delete it",
	fsm.VolumeOfAnotherProject:   "volume {1} in group {value} belongs to another project: remove it from the group, or ask an administrator",
	fsm.SizeBelowType:            "volumes of the type {2} have at least {1} GiB, not {value}: choose another size or type",
	fsm.SizeAboveType:            "volumes of the type {2} have at most {1} GiB, not {value}: choose another size or type",
	fsm.SizeLimitInvalid:         `the extra spec {1} of the type {value} must be a number of GiB, not "{2}": ask an administrator to correct it`,

	// Snapshots.
	fsm.SnapshotNotFound:      "Snapshot {value} could not be found.",
	fsm.SnapshotExists:        "snapshot {value} already exists",
	fsm.SnapshotNotAvailable:  "Invalid snapshot: Originating snapshot status must be one of 'available' values",
	fsm.SnapshotBusy:          "a snapshot of the volume is being created or deleted",
	fsm.SnapshotWithoutVolume: "snapshot {1} has no volume",
	fsm.TooManySnapshots:      "volume {value} has more than {1} snapshots",
	fsm.SnapshotNotLatest:     "{value} is not the latest snapshot of volume {1}: name that one",
	fsm.SnapshotSizeDiffers:   "snapshot {value} has {1} GiB and its volume {2}, but a revert needs equal sizes: create a volume from the snapshot",
	fsm.SnapshotStepInvalid:   "Provided snapshot status {value} not allowed for snapshot with status {1}.",
	fsm.SnapshotManaged:       "{value} belongs to a snapshot already: unmanage that one first",
	fsm.SnapshotNotAdopted:    "the adoption of snapshot {value} has not succeeded: delete it, which leaves its data",
	fsm.SnapshotInGroup:       "snapshot {value} is part of group snapshot {1}: delete that first",

	// Attachments.
	fsm.AttachmentNotFound: "Volume attachment could not be found with filter: attachment_id = {value}.",
	fsm.AttachmentExists:   "attachment {value} already exists",
	fsm.AttachmentNotNamed: "Detach volume failed: More than one attachment, but no attachment_id provided.",
	fsm.AttachStepUnknown:  "unknown step {value}",
	fsm.TooManyAttachments: "volume {value} has {1} attachments, which is the maximum",
	fsm.VolumeAttached:     "volume {value} is attached: detach it first",
	fsm.VolumeNotAttached:  "Cannot reset-state to in-use because volume does not have any attachments.",
	fsm.VolumeConnected:    "volume {1} is connected to host {value} by attachment {2}",
	fsm.VolumeInError:      "Invalid volume: Volume attachments can not be updated if the volume is in an error state. The Volume {1} currently has a status of: {value} ",

	// Volume types.
	fsm.VolumeTypeNotFound:    "Volume type {value} could not be found.",
	fsm.VolumeTypeExists:      "Volume Type {value} already exists.",
	fsm.VolumeTypeInUse:       "Target volume type is still in use.",
	fsm.VolumeTypeChanged:     "The extra specs of the volume type changed during the request. Send it again.",
	fsm.VolumeTypeNameInvalid: "a volume type needs an id and a name of 1 to 255 characters",
	fsm.VolumeTypeNameFixed:   "the volume type {value} is in use and keeps its name",
	fsm.VolumeTypeUnchanged:   "volume {1} already has the type {2}",
	fsm.ExtraSpecNotFound:     "Volume Type {1} has no extra specs with key {value}.",
	fsm.MultiattachFixed:      "Invalid volume_type passed, retypes affecting multiattach are only allowed on available volumes, the specified volume however currently has a status of: {value}.",
	fsm.NoReplicationTarget:   `"{1}" has no replication targets`,
	fsm.VolumeTypePublic:      "Type access modification is not applicable to public volume type.",
	fsm.VolumeTypeIsDefault:   "The volume type {value} is a default volume type and cannot be deleted.",
	fsm.VolumeTypeHasQoS:      "Type {value} is already associated with another qos specs: {1}",
	fsm.TypeAccessExists:      "Volume type access for {1} / {value} combination already exists.",
	fsm.TypeAccessNotFound:    "Volume type access not found for {1} / {value} combination.",

	// QoS specs.
	fsm.QoSNotFound:        "No such QoS spec {value}.",
	fsm.QoSExists:          "QoS Specs {value} already exists.",
	fsm.QoSInUse:           "Qos specs still in use.",
	fsm.QoSKeyNotFound:     "QoS spec {1} has no spec with key {value}.",
	fsm.QoSConsumerInvalid: `the consumer must be {any}, not "{value}"`,

	// Transfers.
	fsm.TransferNotFound:        "Transfer {value} could not be found.",
	fsm.TransferExists:          "transfer {value} exists already",
	fsm.SnapshotNotTransferable: "snapshot {value} is {1}, and must be available: wait for it, delete it, or transfer the volume with no_snapshots",

	// Groups.
	fsm.GroupNotFound:          "Group {value} could not be found.",
	fsm.GroupExists:            "group {value} already exists",
	fsm.GroupNeedsVolumeTypes:  "a group needs 1 to {1} volume types",
	fsm.GroupFull:              "a group has at most {1} volumes",
	fsm.TooManyGroups:          "there are at most {1} groups",
	fsm.GroupNotAvailable:      "Group status must be available.",
	fsm.GroupNotDeletable:      "Group status must be available or error, but current status is: {1}",
	fsm.GroupBeingDeleted:      "Group {value} is being deleted.",
	fsm.GroupTakesNoVolumes:    "Group {value} is {1}.",
	fsm.GroupStatusInvalid:     "status {value} cannot be set, because no operation would end it",
	fsm.GroupOfAnotherCluster:  `group {value} belongs to "{1}", not to "{2}"`,
	fsm.GroupHasVolumes:        "Group {value} still contains volumes. The delete-volumes flag is required to delete it.",
	fsm.GroupHasSnapshots:      "Volume in group still has dependent snapshots.",
	fsm.GroupHasAttachedVolume: "Volume in group {value} is attached. Need to detach first.",
	fsm.GroupHasBusyVolume:     "Volume {1} in group {value} is {2}.",
	fsm.VolumeInGroup:          "volume {value} belongs to group {1}: delete the group with its volumes",
	fsm.ReplicatedByGroup:      "volume {value} belongs to replication group {1}: enable or disable the replication of the group instead",
	fsm.VolumeInAnotherGroup:   "volume {value} is in group {1}",
	fsm.VolumeNotInGroup:       "volume {value} is not in group {1}",
	fsm.VolumeStaysInGroup:     "volume {value} is replicated: it joins replication group {1} when it is created, and leaves it when it is deleted",
	fsm.GroupSnapshotNotFound:  "GroupSnapshot {value} could not be found.",
	fsm.GroupHasGroupSnapshots: "group {value} has group snapshots: delete them first",
	fsm.GroupEmpty:             "group {value} has no volume to copy: add one first",
	fsm.GroupChanged:           "the volumes of group {value} have changed meanwhile: try again",
	fsm.GroupNotCopyable:       "group {value} is {1}: try again when it is available",

	// Replication of groups.
	fsm.GroupStatusForbids:      "Group {value} status must be {3...}, but current status is: {1}. Cannot {2} replication.",
	fsm.GroupReplicationForbids: "Group {value} replication status must be {3...}, but current status is: {1}. Cannot {2} replication.",
	fsm.GroupedVolumeStatus:     "Volume {value} status must be ['available', 'in-use'], but current status is: {1}. Cannot failover replication.",
	fsm.GroupedVolumeAttached:   "Volume {value} is attached but allow_attached_volume flag is False. Cannot failover replication.",
	fsm.ClientsAttached: "attached clients that this switchover does not stop would lose their last writes ({1} in all, one on volume {2}): " +
		"detach them, or use --instances for Nova instances; " +
		"to switch all the same, run Lockstep's switchover with --allow-attached",

	// Group types.
	fsm.GroupTypeNotFound:       "Group type {value} could not be found.",
	fsm.GroupTypeExists:         "Group Type {value} already exists.",
	fsm.GroupTypeInUse:          "Target group type is still in use.",
	fsm.GroupTypeNameInvalid:    "a group type needs a name of 1 to 255 characters",
	fsm.GroupTypeNotReplicated:  "Group {1} is not a replication group type.",
	fsm.GroupSpecNotFound:       "Group Type {1} has no specs with key {value}.",
	fsm.VolumeTypeNotReplicated: "Volume type {value} does not have 'replication_enabled' spec key set to '<is> True'.",

	// Operations.
	fsm.OperationNotOwed:         `"{1}" no longer owes operation {2}`,
	fsm.OperationOutdated:        "operation {1} began in epoch {2}, which is over",
	fsm.OperationDuringPromotion: "operation {1} will be repeated, because failover {2} is promoting",

	// Why a volume or snapshot is in error.
	fsm.CreationFailed:       "its creation failed",
	fsm.DeletionFailed:       "its deletion failed",
	fsm.ExtensionFailed:      "its extension failed",
	fsm.AdoptionFailed:       "its adoption failed",
	fsm.ReleaseFailed:        "releasing it failed",
	fsm.RetypeFailed:         "the change of its type failed",
	fsm.OperationAbandoned:   "the last service that could finish it was removed, or a backup was restored in the middle",
	fsm.VolumeUnreplicated:   `it is not replicated, so it stays at site "{value label}", which is out of reach until the cluster returns there`,
	fsm.VolumeNotPromoted:    `failover {1} did not promote it, so it stays at site "{value label}", which is out of reach until the cluster returns there`,
	fsm.StatusSet:            "an administrator set this status",
	fsm.DataNotRestored:      "the storage does not have its data: it was deleted after the backup that was restored, or its creation had failed",
	fsm.VolumeElsewhere:      `its newest data are at site "{value label}", which is out of reach until a failover to it`,
	fsm.VolumeNotOpened:      `the driver could not open it at site "{value label}"; to try again, type: lockstep failover {1} {value label} --mode forced`,
	fsm.VolumePending:        `its failover is pending until site "{value label}" can promote its replica, and "lockstep failover {1} {value label}" completes it`,
	fsm.GroupedVolumePending: `its failover is pending until site "{value label}" can promote its replica, and "lockstep failover {1} {value label} --group {2}" completes it`,
	fsm.SnapshotAbsent:       `site "{value label}" does not have it: it had not been replicated before a failover, or was deleted after the backup that was restored`,
	fsm.FailureUnknown:       "an operation failed before log format 2 was finalized, which keeps the reason: search the logs of all nodes for its id",
	fsm.ReimageFailed:        "replacing its data by an image failed",
	fsm.UploadFailed:         "its upload as an image failed",
	fsm.OperationFailed:      "its last operation failed",
	fsm.RevertFailed:         "its revert to a snapshot failed",
	fsm.NoValidBackend:       "no backend can take it: {1}",
	fsm.PoolsFilled:          "other requests have just taken the free space of {1}",
	fsm.CopyUnfinished:       "a copy into it was under way in the state that was restored, and may not have ended: check its data, then reset its status or delete it",

	// Quotas.
	fsm.VolumeTooLarge:    "VolumeSizeExceedsLimit: Requested volume size {value}G is larger than maximum allowed limit {1}G.",
	fsm.GigabytesExceeded: "VolumeSizeExceedsAvailableQuota: Requested volume or snapshot exceeds allowed {field} quota. Requested {value}G, quota is {1}G and {2}G has been consumed.",
	fsm.VolumesExceeded:   "VolumeLimitExceeded: Maximum number of volumes allowed ({1}) exceeded for quota '{field}'.",
	fsm.SnapshotsExceeded: "SnapshotLimitExceeded: Maximum number of snapshots allowed ({1}) exceeded",
	fsm.GroupsExceeded:    "GroupLimitExceeded: Maximum number of groups allowed ({1}) exceeded",

	// Texts and lists.
	fsm.NameInvalid:       `{field} "{value}" must have no space, slash or control character`,
	fsm.NameLengthInvalid: "{field} must have 1 to 255 characters, not {1}",
	fsm.TextTooLarge:      "{field} has {1} bytes, more than {2}.",
	fsm.TextTooLong:       "{field} has {1} characters, more than {2}.",
	fsm.TooManyItems:      "{field} has {value} items, more than {1}.",
	fsm.FieldUnbounded:    "{field} is a {value}, for which no bound is known",
	fsm.EntryTooLarge:     "the command takes {1} bytes, more than the {2} that a log entry may have",

	// Backups that are restored.
	fsm.BackupIncomplete: "a part of the backup is missing, or another restore has begun: begin again",
	fsm.BackupTooLarge:   "the backup has more than {1} bytes",
	fsm.BackupUnreadable: "the backup is damaged, or has a newer log format than the deployment uses",
	fsm.BackupOfAnother:  `the backup is of deployment "{value}", not of "{1}": two deployments must not work on the same storage`,
	fsm.BackupAhead:      "the backup reaches to entry {1}, and the log of this deployment only to entry {2}: it is of an earlier deployment, which you can bootstrap again: stop all agents, empty their data directories, and type: lockstep state restore FILE CONFIG",
	fsm.BackupOutdated:   `the storage of "{value}" is ahead of the backup that was restored: since then the cluster has switched sites, and site "{1 label}" is in use; check that the volumes are there, then type: lockstep cluster adopt {value}`,

	// Moving in and out.
	fsm.MovingIn:            "the deployment is moving in from Cinder, and takes no changes until an operator types: lockstep import finish FILE",
	fsm.MovingOut:           "the deployment is moving back to Cinder, and takes no changes unless an operator types: lockstep export cancel",
	fsm.ImportNotAwaited:    "the deployment does not wait for an import, which would replace its records: start a new one with await_import: true on every node",
	fsm.ImportOfAnother:     "the deployment has records of another Cinder: check the file, or drop them with --replace",
	fsm.ImportOutdated:      "the dump is of {1}, and the deployment has records of {2}: make a new dump, or go back with --replace",
	fsm.ImportDiffers:       "the deployment has {1 record} with digest {2}, and the dump {3} with digest {4}: make sure that no other import runs, and import again",
	fsm.ImportWithoutMember: `no node serves "{value}", which is a backend of Cinder: add it to the configuration of a node, and start that node`,
	fsm.ImportSiteUnknown:   `Cinder has "{1}" at site "{value}", and its members know only {allowed}: add that site to their configuration`,
	fsm.ImportChanged:       "the import has changed since this check began; type again: lockstep import finish FILE",
	fsm.ImportUnchecked:     `the storage of "{value}" is still being checked: wait for that`,
	fsm.ImportHasFindings:   "the check of the storage has {1 finding}: fix the storage and finish again, or add --accept-findings",
	fsm.ImportUnacceptable:  "the check of the storage has {1 finding}, and at most {2} can be accepted: compare the configuration with that of Cinder, and finish again",
	fsm.BackupOfAnImport:    "the backup was made before an import was finished, so its records may be incomplete: use a later one",
	fsm.ExportOfAnImport:    "the import is not finished, so Cinder still has all records: to go back, stop the nodes and start Cinder",
	fsm.ErrorImported:       "it had this status when it was imported, or an administrator has set it since",
	fsm.ExportBusy:          "members still owe {1 operation}: stop the requests of users, and try again when no volume is busy",
	fsm.ExportUnsettled:     `the members of "{value}" still survey, freeze, close or resynchronise a site: try again when that has ended`,
	fsm.ExportNotBegun:      "the deployment is not paused for this export: export again",
	fsm.RecordRefused:       `{1} "{value}" cannot be imported`,
	fsm.RecordKindUnknown:   "a record must be of exactly one kind that this release knows",
	fsm.RecordFieldInvalid:  `its {field} cannot be "{value}"`,
	fsm.RecordOrphaned:      `its {field} "{value}" is not among the records`,
	fsm.RecordsTooMany:      `at most {1 record} may have the {field} "{value}"`,

	// Runs.
	fsm.RunNotFound:       `run "{value}" could not be found; type: lockstep history runs list`,
	fsm.RunOpen:           `run {1} of "{value}" is {2}, and must end first; type: lockstep history runs show {1}`,
	fsm.RunEnded:          "run {value} has ended, and is {1}; type: lockstep history runs show {value}",
	fsm.RunNotStopped:     "run {value} is {1}, and has not stopped at a failed step; type: lockstep history runs show {value}",
	fsm.RunOfGroup:        `only the failover of a whole cluster can recover instances or enable it: ask for group "{value}" without that`,
	fsm.RunWithoutPartner: "cluster {1} shares an instance with this one, and cannot switch now: fix what lockstep history runs show {2} names, cancel that run, and repeat the failover",
	fsm.RunWithoutServers: "lost hosts and instances to leave apply only to instance recovery: use --instances",
	fsm.RunWithoutNova:    `no member of "{value}" can recover instances: set openstack.nova in the configuration of its nodes`,
	fsm.RunWithoutSwitch:  "the failover has ended as {1}",
	fsm.RunTakenOver:      "the later request {1} has taken over",
	fsm.AutoNotFound:      "policy {value} does not exist",
	fsm.TooManyPolicies:   "a deployment may have {1} policies: give the clusters of a site one together",
	fsm.ClusterHasPolicy:  "cluster {value} is in policy {1} already: name each cluster once, in one policy",
	fsm.AutoWithoutTarget: "cluster {1} does not replicate to {value name}: leave it out, or take a site from `lockstep cluster show {1}`",
	fsm.AutoAtWork:        "policy {value} has begun to fence its site: its run must end or be cancelled first; type: lockstep history runs show {1}",
	fsm.AutoWithdrawn:     "policy {1} has withdrawn it before the fence: {2}",
	fsm.AutoFenceLapsed:   "the fence may be more than {1 minute} old, so the hosts may be on again: check that, and fail over by hand",
	fsm.RunRestored:       "the state was restored or recovered, or the storage adopted, during the run; to see which instances still need recovery, type: lockstep instances list {1}",
	fsm.StepError:         "{1}",
	fsm.StepMovedOn:       `step "{1}" of run {2} has moved on`,
	fsm.StepAttemptsLost:  "{1 attempt} ended without a result: see why the members lose their leases, then type: lockstep history runs retry {2}",
	fsm.StepWithoutMember: `no member that is up can run step "{1}": fix what lockstep doctor says about its program, or start a node that has it, or openstack.nova for instances, then type: lockstep history runs retry {2}`,
	fsm.ListNeeded:        "a planned failover cannot stop instances without their list, so they would lose writes: retry the step, or type: lockstep history runs cancel {value}",
	fsm.ServersTooMany:    "a run can have at most {1 instance}: fail over without --instances, and move them with Nova",
	fsm.FailoverNeeded:    "run {value} cannot continue without its failover; to give up, type: lockstep history runs cancel {value}",
	fsm.ReturnedToPolicy:  "policy {1} checks its fence again, and then retries the failover in a new run: see `lockstep auto show {1}`",
	fsm.FenceRepeated:     "the fence may be more than {1 minute} old, so it must run again before the failover",
	fsm.ServersBehind:     "the step could not finish for {1 instance}, first {2}; `lockstep history runs show {3}` lists the reasons",

	// The disks that Nova keeps itself.
	fsm.CannotReplicateDisks: "a driver of cluster {value} cannot replicate Nova's own disks. Only Lockstep's Ceph driver can: " +
		"set nova_pool for both of its sites on every node",
	fsm.DisksNeedSiteHosts: "the sites of cluster {value} have no compute hosts of their own, so no host could use Nova's disks at the other site: " +
		"set compute_hosts of the backend",
	fsm.ExportOfDisks: "Cinder would not fail over the replicated disks of instances. Stop their replication with: lockstep instances protect CLUSTER --none",

	// Copies.
	fsm.VolumeUnconfirmed: "volume {value} is closed since a state restore or a quorum recovery, until its owner and its attachments are confirmed: an operator can type: lockstep state confirm",
	fsm.VolumeConfirmed:   "volume {value} needs no confirmation: to list those that do, type: lockstep state confirm",
	fsm.ActiveSiteUnknown: `"{value}" may have failed over since the restored backup, in which site "{1 label}" was active, and its storage does not tell: find the active site with the storage system's tools, then type: lockstep cluster adopt {value} --site SITE`,
	fsm.ActiveSiteInvalid: `"{value}" is no site of "{1}"`,
	fsm.NodeKeyUnknown:    `no certificate of node "{value}" is on record: name its file, as in: lockstep node revoke {value} --cert FILE`,
	fsm.VolumeNotSurveyed: "the record of volume {value} has yet to be compared with the storage: try again soon, or ask an operator",
	fsm.VolumeSwitched:    "volume {value} was switched at the storage, and gets no connection until an operator types: lockstep cluster settle CLUSTER",
	fsm.CannotVerify:      "no member of cluster {value} has a driver that can verify replicas",
	fsm.VerificationOff:   "verification is turned off for cluster {value}; to turn it on, type: lockstep cluster verification set {value} --on",
	fsm.NoReplicaToVerify: "volume {value} has no replica in cluster {1} that could be verified; to see why, type: lockstep protection --search {value}",
	fsm.ReplicaDiffers: "the replica of volume {2} at {value name} differs from the volume, and the driver cannot repair it in a failover: " +
		"copy it again at the storage, then type: lockstep cluster verification start {1} {2} --wait",
	fsm.SnapshotChanged: "its data changed in the failover to {value name}, because replication had damaged its replica: check what is restored from it",

	fsm.SnapshotUncompared: "the forced failover to {value name} has promoted it before its replica was compared, and replication may have damaged it: " +
		"delete it, or accept it by resetting its status to available",
	fsm.ReplicaSuspect:    "drill {3} has found the replica of volume {2} at {value name} faulty, and the driver cannot fix it: copy it again at the storage, then type: lockstep drill {1} {value label} --wait",
	fsm.LostWritesGivenUp: "an operator has given up what only {value phrase} of {1} had, and it is being discarded",
	fsm.RescueUnderWay:    "a new volume is being filled with what only {value phrase} of {1} has: try again when it is available",
	fsm.DefaultTypeWithoutTarget: "no backend of the default type {value} has a replication target: " +
		"add a target, or choose another type with: lockstep volume type default TYPE",
	fsm.DefaultTypeCopyExists: "the volume type {value} exists already; to make it the default, type: lockstep volume type default {value}",
	fsm.ScheduleCopyExists: "the replicated type needs a backup schedule {value}, and that name is in use: " +
		"create a type and its schedule yourself, and type: lockstep volume type default TYPE",
	fsm.MoveStrands: "volume {value} exists only at {1 name}, so a planned move would leave it behind: " +
		"delete it, or retype it to a type that replicates or opts out of protection; " +
		"to list all such volumes, type: lockstep protection {2} --cause unreplicated",
	fsm.SiteBeingLeft: "the storage is about to move to another site, which would leave an unreplicated volume behind: " +
		"choose a replicated volume type, or try again after the move",
	fsm.VolumeBlocked: "volume {value} is blocked at {1 phrase}, because {2 causes}; " +
		"an operator can type: lockstep volume accept {value}",
	fsm.VolumeNotBlocked: "volume {value} is not blocked; to see its status, type: lockstep volume show {value}",
	fsm.VolumeOfTwoProjects: "volume {value} may have data of both its former and its present owner, so neither can get it: " +
		"recover its data with \"lockstep lost-writes list {1}\" or from a backup, then delete it",
	fsm.BlockedVolumeOffered: "volume {value} may have data that its owner had erased before offering it; " +
		"to withdraw the offer, type: openstack volume transfer request delete {1}",
	fsm.BlockedVolumeInGroup: "volume {value} cannot return to its former owner while it is in group {1}; " +
		"to remove it, type: cinder --os-volume-api-version 3.13 group-update --remove-volumes {value} {1}",
	fsm.BlockNotAsShown: `the request must name what it accepts for volume {value}: the causes "{1}", and the project "{2}"`,
	fsm.SiteHasIntactCopy: "{value phrase} has the only intact copy of the blocked volume {2}, which a resync would overwrite: " +
		"rescue that copy with \"lockstep lost-writes list {1}\" if you need it, then delete the volume, or type: lockstep volume accept {2}",
	fsm.SnapshotBlocked:       "a failover to {value name} has promoted a damaged replica of it, which may have data that a former owner had erased: delete it",
	fsm.SettlingFailed:        "it could not be brought back to its site",
	fsm.VolumeNotTransferred:  "the storage has yet to give volume {value} to its new project: try again soon, or ask an operator",
	fsm.StorageTransferFailed: "the storage has not given it to its new project, so it cannot be attached; the call is repeated every minute",
	fsm.OwnerNotRecorded:      "the storage has not recorded its new owner, so only a state backup from after the transfer knows it",

	// Recovery points.
	fsm.CannotTakePoints: "the driver of {value} takes no recovery points; to see why, type: lockstep points status {value}",
	fsm.PointNotFound:    `{1} has no recovery point "{value}"; type: lockstep points list {1}`,
	fsm.PointNotAtSite:   "{1 phrase} does not have all data of the recovery point {value}; to choose another, type: lockstep points list {2}",
	fsm.PointLacksVolume: "the recovery point {1} does not fit volume {value}, which was added, transferred, migrated or given another key since; " +
		"to choose another, type: lockstep points list {2}",
	fsm.PointNotKept: "the recovery point {value} holds no kept writes, and expires by itself; " +
		"to shorten the history, type: lockstep points set {1} --history DURATION",
	fsm.PointInUse: "a rollback or a new volume needs the recovery point {value}; to see when that has ended, type: lockstep points list {1}",
	fsm.VolumeHasKeptWrites: "that would delete a saved point of volume {value}, or writes which were kept when it returned to a recovery point; " +
		"an operator can rescue them, and then type: lockstep points discard {value} {1}",
	fsm.VolumeHasHeldPoints: "that would delete the recovery points of volume {value}, which are locked or on hold; " +
		"copy the volume instead, or ask an operator, who can type: lockstep points status {1}",
	fsm.VolumeHasHistory: "that would delete the history of volume {value}, which an operator keeps; " +
		"copy the volume instead, or ask an operator, who can type: lockstep points discard {value} --history",
	fsm.HistoryHeld: "the history of {value} is locked or on hold; to see which, type: lockstep points status {1}",
	fsm.HistoryNotAtTarget: "{value name} lacks {2} of the recovery points that must stay, and they would be lost; " +
		"to see their progress, type: lockstep points status {1}",
	fsm.NoEarlierPoint: "no instance of {1} has a recovery point from before that time at the target; " +
		"omit --point to get the newest data, and then restore backups",
	fsm.PointInGap: "that time is in a gap of the history of {1} instances, such as {2}, which would get much older data; " +
		"choose another time from 'lockstep points list {2}', or pass --allow-gap",
	fsm.DiskNotUndeleted:  "{value} was a disk of Nova, and only its recovery points are retained; type: lockstep points list {1}",
	fsm.PointNeedsForce:   "only a forced failover can use recovery points, because a planned one loses no write",
	fsm.RollbackUnderWay:  "{1} is still returning to the recovery point {value}; to see how far it is, type: lockstep points list {1}",
	fsm.TooManyKeptPoints: "{1} has kept the writes from before {2} rollbacks; to give some up, type: lockstep points discard {1} POINT",

	fsm.DeletedByOperator:  "an operator has deleted volume {value}, or waits for its purge; ask an operator",
	fsm.DisksNotSavable:    "a disk of {value} is blocked, migrates, or is being replaced or removed; try again when all its disks are in use",
	fsm.KeptByOperator:     "an operator keeps that data of {value}, and only an operator can discard it",
	fsm.PointNameTaken:     `{1} has a saved point named "{value}" already; choose another name, or discard that point`,
	fsm.RecoveryUnderWay:   "a failover is under way, and comes before the restore of {value}; try again when it has ended",
	fsm.SavedJustNow:       "{value} has just been saved, or is being saved; try again in 10 seconds",
	fsm.SetSpansProjects:   "{value} shares its disks with another project; ask an operator",
	fsm.TooManyRestores:    "the project {value} has {1} restores under way; try again when one has ended",
	fsm.TooManySavedPoints: "volume {value} may have {1} saved points; to discard one, type: lockstep points discard {2} POINT",
	fsm.VolumeHasOwnersPoint: "volume {value} has a saved point or kept writes, which must go first; " +
		"type: openstack server recovery point delete {value} {1}",

	// Drills and promises.
	fsm.DrillNotFound:       `drill "{value}" could not be found; type: lockstep history drills list`,
	fsm.DrillOpen:           `drill {1} of "{value}" must end first; type: lockstep history drills show {1}`,
	fsm.DrillUnsupported:    `the driver of "{value}" cannot make copies for a drill: ask its vendor for the capability drill, or test with a planned failover`,
	fsm.DrillWithoutTarget:  `"{value}" has no replication target: configure one for its backend first`,
	fsm.DrillTargetInvalid:  `a drill of {1} needs a site that has replicas: name {any labels}, not "{value label}"`,
	fsm.DrillGroupUnknown:   `{1} has no group "{value}": take its id from: openstack volume group list`,
	fsm.DrillOfAnOldSite:    "a failover has left {value phrase}, and the site is not replicating yet; type: lockstep reprotect {1}",
	fsm.DrillWhileFrozen:    `"{value}" is frozen, and a drill would change its storage; type: lockstep cluster thaw {value}`,
	fsm.DrillTooLarge:       "a drill can copy at most {2 volume}, not {1}: use --sample, --project or --group",
	fsm.DrillVolumesFailed:  "{1 replica} did not pass, first {2}: {3}",
	fsm.DrillWithoutMember:  `no member could run step "{1}": see lockstep status, fix the members or install the program, then drill again`,
	fsm.DrillTakenOver:      "failover {1} has ended it",
	fsm.DrillRestored:       "the state was restored or recovered, or the storage adopted, during the drill",
	fsm.DrillNotCleaning:    "drill {value} is not cleaning up; type: lockstep history drills show {value}",
	fsm.DrillWithoutNova:    `no member of "{value}" can boot instances: set openstack.nova in the configuration of its nodes`,
	fsm.DrillTwinsFailed:    "{1 test instance} did not pass, first that of {2}: {3}",
	fsm.TwinCopyClosed:      "drill {1} has no copy of volume {value} to give now; type: lockstep history drills show {1}",
	fsm.TwinCopyTaken:       "volume {value} is a copy for one test instance in a drill: attach another volume",
	fsm.SampleWithoutDrills: "a sample counts only for drills that run by themselves: use --drill-every",

	// Autopilot.
	fsm.RuleInvalid: "{field} must be {any}, not {value}",

	// Repeated requests.
	fsm.KeyReused:     "the idempotency key was used for another request: use a new one for each",
	fsm.RefusedBefore: "the request was refused before ({code}); its reason is forgotten: use a new idempotency key to try again",
})
