package fsm

// Reason identifies why the state machine refuses a command, or why something failed. The
// state machine has no sentences: the package explain has one for each reason. A reason
// is part of the log's format, because snapshots hold it. Never rename one after a
// release.
type Reason string

// The reasons.
const (
	// Nodes.
	NodeNotFound         Reason = "node_not_found"
	NodeHasService       Reason = "node_has_service"
	NodeReturned         Reason = "node_returned"
	DirectoryDiffers     Reason = "directory_differs"
	LeaseSpanInvalid     Reason = "lease_span_invalid"
	NoNodeMayPropose     Reason = "no_node_may_propose"
	OnlyLeaderMayPropose Reason = "only_leader_may_propose"
	OnlyNodeMayPropose   Reason = "only_node_may_propose"
	DemotedForwards      Reason = "demoted_forwards"
	FormatNotFinalized   Reason = "format_not_finalized"
	FormatFinalized      Reason = "format_finalized"

	// Services.
	ServiceNotFound           Reason = "service_not_found"
	HostInvalid               Reason = "host_invalid"
	TargetIsPrimary           Reason = "target_is_primary"
	ServiceMisplaced          Reason = "service_misplaced"
	ServiceMisplacedAndNeeded Reason = "service_misplaced_and_needed"
	ServiceOwesOperations     Reason = "service_owes_operations"
	ServiceRegisteredAgain    Reason = "service_registered_again"
	ServiceIsLast             Reason = "service_is_last"
	ServiceStuck              Reason = "service_stuck"
	ServiceErrorInvalid       Reason = "service_error_invalid"
	DriverError               Reason = "driver_error"
	FreezeNotOwed             Reason = "freeze_not_owed"

	// Clusters.
	ClusterNotFound       Reason = "cluster_not_found"
	ClusterOrHostNotFound Reason = "cluster_or_host_not_found"
	ClusterNameTaken      Reason = "cluster_name_taken"
	ClusterDisabled       Reason = "cluster_disabled"
	ClusterFrozen         Reason = "cluster_frozen"
	ClusterHeld           Reason = "cluster_held"
	ClusterHasService     Reason = "cluster_has_service"
	ClusterHasVolumes     Reason = "cluster_has_volumes"
	ClusterHasGroups      Reason = "cluster_has_groups"
	NoServiceLeft         Reason = "no_service_left"

	// Storage and its sites.
	StorageAhead         Reason = "storage_ahead"
	StorageOfAnotherLog  Reason = "storage_of_another_log"
	StorageNotAhead      Reason = "storage_not_ahead"
	StorageReportedAnew  Reason = "storage_reported_anew"
	StorageOfAnotherSite Reason = "storage_of_another_site"
	StorageMisplaced     Reason = "storage_misplaced"
	SiteOfAnotherStorage Reason = "site_of_another_storage"
	SiteNotBound         Reason = "site_not_bound"
	SiteInUse            Reason = "site_in_use"
	AsideDiffers         Reason = "aside_differs"
	SiteIdentityInvalid  Reason = "site_identity_invalid"
	SiteEpochInvalid     Reason = "site_epoch_invalid"
	SitesNotSorted       Reason = "sites_not_sorted"

	// Old sites.
	SiteNotOwed     Reason = "site_not_owed"
	SiteNotClosed   Reason = "site_not_closed"
	SiteUnprotected Reason = "site_unprotected"
	SiteResyncing   Reason = "site_resyncing"
	SiteForgotten   Reason = "site_forgotten"
	SiteActive      Reason = "site_active"
	SiteProtected   Reason = "site_protected"
	SitesProtected  Reason = "sites_protected"
	OldSiteNotNamed Reason = "old_site_not_named"

	// Failovers.
	FailoverNotFound        Reason = "failover_not_found"
	FailoverUnfinished      Reason = "failover_unfinished"
	FailoverAbortable       Reason = "failover_abortable"
	FailoverDiffers         Reason = "failover_differs"
	FailoverIDInvalid       Reason = "failover_id_invalid"
	FailoverEnded           Reason = "failover_ended"
	FailoverMayHavePromoted Reason = "failover_may_have_promoted"
	FailoverMovedOn         Reason = "failover_moved_on"
	ModeInvalid             Reason = "mode_invalid"
	PlannedUnsupported      Reason = "planned_unsupported"
	GroupUnsupported        Reason = "group_unsupported"
	TargetNotNamed          Reason = "target_not_named"
	TargetUnknown           Reason = "target_unknown"

	// Reports and decisions about a failover that come too late.
	DecisionOvertaken    Reason = "decision_overtaken"
	AttemptSuperseded    Reason = "attempt_superseded"
	ClaimSuperseded      Reason = "claim_superseded"
	ExecutorReplaced     Reason = "executor_replaced"
	ExecutorNotMember    Reason = "executor_not_member"
	ResultsNotSettled    Reason = "results_not_settled"
	ResultsIncomplete    Reason = "results_incomplete"
	DrainNotOwed         Reason = "drain_not_owed"
	EpochNotCommitted    Reason = "epoch_not_committed"
	DriverRefusalInvalid Reason = "driver_refusal_invalid"

	// Why the leader gave up a failover, and why a member did not follow one.
	AttemptsFailed    Reason = "attempts_failed"
	AttemptsUnclaimed Reason = "attempts_unclaimed"
	NoMemberBegan     Reason = "no_member_began"
	NoMemberWorks     Reason = "no_member_works"
	NoMemberHasTarget Reason = "no_member_has_target"
	NoMemberBelongs   Reason = "no_member_belongs"
	NoAnswer          Reason = "no_answer"
	NoAnswerBefore    Reason = "no_answer_before"

	// Volumes.
	VolumeNotFound         Reason = "volume_not_found"
	VolumeExists           Reason = "volume_exists"
	VolumeStatusInvalid    Reason = "volume_status_invalid"
	VolumeStatusBusy       Reason = "volume_status_busy"
	VolumeSizeInvalid      Reason = "volume_size_invalid"
	VolumeSizeNotGreater   Reason = "volume_size_not_greater"
	VolumeBusy             Reason = "volume_busy"
	VolumeHasSnapshots     Reason = "volume_has_snapshots"
	VolumeWithinReach      Reason = "volume_within_reach"
	VolumeLost             Reason = "volume_lost"
	VolumeLeft             Reason = "volume_left"
	VolumeLeftElsewhere    Reason = "volume_left_elsewhere"
	VolumeOfAnotherCluster Reason = "volume_of_another_cluster"
	VolumeManaged          Reason = "volume_managed"
	VolumeBeingAdopted     Reason = "volume_being_adopted"
	VolumeNotAdopted       Reason = "volume_not_adopted"
	ReferenceInvalid       Reason = "reference_invalid"
	SmallerThanSnapshot    Reason = "smaller_than_snapshot"
	SmallerThanSource      Reason = "smaller_than_source"
	SourceNotAvailable     Reason = "source_not_available"
	CopyAtAnotherSite      Reason = "copy_at_another_site"
	MetadataNotFound       Reason = "metadata_not_found"
	VolumeNotCreated       Reason = "volume_not_created"
	SeveralSources         Reason = "several_sources"
	SourceBeingCopied      Reason = "source_being_copied"
	ImageMetadataTooLarge  Reason = "image_metadata_too_large"

	// Snapshots.
	SnapshotNotFound      Reason = "snapshot_not_found"
	SnapshotExists        Reason = "snapshot_exists"
	SnapshotNotAvailable  Reason = "snapshot_not_available"
	SnapshotBusy          Reason = "snapshot_busy"
	SnapshotWithoutVolume Reason = "snapshot_without_volume"
	TooManySnapshots      Reason = "too_many_snapshots"
	SnapshotNotLatest     Reason = "snapshot_not_latest"
	SnapshotSizeDiffers   Reason = "snapshot_size_differs"
	SnapshotStepInvalid   Reason = "snapshot_step_invalid"
	SnapshotManaged       Reason = "snapshot_managed"
	SnapshotNotAdopted    Reason = "snapshot_not_adopted"
	SnapshotInGroup       Reason = "snapshot_in_group"

	// Attachments.
	AttachmentNotFound Reason = "attachment_not_found"
	AttachmentExists   Reason = "attachment_exists"
	AttachmentNotNamed Reason = "attachment_not_named"
	AttachStepUnknown  Reason = "attach_step_unknown"
	TooManyAttachments Reason = "too_many_attachments"
	VolumeAttached     Reason = "volume_attached"
	VolumeNotAttached  Reason = "volume_not_attached"
	VolumeConnected    Reason = "volume_connected"
	VolumeInError      Reason = "volume_in_error"

	// Volume types.
	VolumeTypeNotFound    Reason = "volume_type_not_found"
	VolumeTypeExists      Reason = "volume_type_exists"
	VolumeTypeInUse       Reason = "volume_type_in_use"
	VolumeTypeChanged     Reason = "volume_type_changed"
	VolumeTypeNameInvalid Reason = "volume_type_name_invalid"
	VolumeTypeNameFixed   Reason = "volume_type_name_fixed"
	VolumeTypeUnchanged   Reason = "volume_type_unchanged"
	ExtraSpecNotFound     Reason = "extra_spec_not_found"
	MultiattachFixed      Reason = "multiattach_fixed"
	NoReplicationTarget   Reason = "no_replication_target"
	VolumeTypePublic      Reason = "volume_type_public"
	VolumeTypeIsDefault   Reason = "volume_type_is_default"
	VolumeTypeHasQoS      Reason = "volume_type_has_qos"
	TypeAccessExists      Reason = "type_access_exists"
	TypeAccessNotFound    Reason = "type_access_not_found"

	// QoS specs.
	QoSNotFound        Reason = "qos_not_found"
	QoSExists          Reason = "qos_exists"
	QoSInUse           Reason = "qos_in_use"
	QoSKeyNotFound     Reason = "qos_key_not_found"
	QoSConsumerInvalid Reason = "qos_consumer_invalid"

	// Transfers.
	TransferNotFound        Reason = "transfer_not_found"
	TransferExists          Reason = "transfer_exists"
	SnapshotNotTransferable Reason = "snapshot_not_transferable"

	// Groups.
	GroupNotFound          Reason = "group_not_found"
	GroupExists            Reason = "group_exists"
	GroupNeedsVolumeTypes  Reason = "group_needs_volume_types"
	GroupFull              Reason = "group_full"
	TooManyGroups          Reason = "too_many_groups"
	GroupNotAvailable      Reason = "group_not_available"
	GroupNotDeletable      Reason = "group_not_deletable"
	GroupBeingDeleted      Reason = "group_being_deleted"
	GroupTakesNoVolumes    Reason = "group_takes_no_volumes"
	GroupStatusInvalid     Reason = "group_status_invalid"
	GroupOfAnotherCluster  Reason = "group_of_another_cluster"
	GroupHasVolumes        Reason = "group_has_volumes"
	GroupHasSnapshots      Reason = "group_has_snapshots"
	GroupHasAttachedVolume Reason = "group_has_attached_volume"
	GroupHasBusyVolume     Reason = "group_has_busy_volume"
	VolumeInGroup          Reason = "volume_in_group"
	VolumeInAnotherGroup   Reason = "volume_in_another_group"
	VolumeNotInGroup       Reason = "volume_not_in_group"
	VolumeStaysInGroup     Reason = "volume_stays_in_group"
	GroupSnapshotNotFound  Reason = "group_snapshot_not_found"
	GroupHasGroupSnapshots Reason = "group_has_group_snapshots"
	GroupEmpty             Reason = "group_empty"
	GroupChanged           Reason = "group_changed"
	GroupNotCopyable       Reason = "group_not_copyable"

	// Replication of groups.
	GroupStatusForbids      Reason = "group_status_forbids"
	GroupReplicationForbids Reason = "group_replication_forbids"
	GroupedVolumeStatus     Reason = "grouped_volume_status"
	GroupedVolumeAttached   Reason = "grouped_volume_attached"

	// Group types.
	GroupTypeNotFound       Reason = "group_type_not_found"
	GroupTypeExists         Reason = "group_type_exists"
	GroupTypeInUse          Reason = "group_type_in_use"
	GroupTypeNameInvalid    Reason = "group_type_name_invalid"
	GroupTypeNotReplicated  Reason = "group_type_not_replicated"
	GroupSpecNotFound       Reason = "group_spec_not_found"
	VolumeTypeNotReplicated Reason = "volume_type_not_replicated"

	// Operations.
	OperationNotOwed         Reason = "operation_not_owed"
	OperationOutdated        Reason = "operation_outdated"
	OperationDuringPromotion Reason = "operation_during_promotion"

	// Why a volume or snapshot is in error.
	CreationFailed     Reason = "creation_failed"
	DeletionFailed     Reason = "deletion_failed"
	ExtensionFailed    Reason = "extension_failed"
	AdoptionFailed     Reason = "adoption_failed"
	ReleaseFailed      Reason = "release_failed"
	RetypeFailed       Reason = "retype_failed"
	OperationAbandoned Reason = "operation_abandoned"
	VolumeUnreplicated Reason = "volume_unreplicated"
	VolumeNotPromoted  Reason = "volume_not_promoted"
	StatusSet          Reason = "status_set"
	DataNotRestored    Reason = "data_not_restored"
	VolumeElsewhere    Reason = "volume_elsewhere"
	VolumeNotOpened    Reason = "volume_not_opened"
	SnapshotAbsent     Reason = "snapshot_absent"
	FailureUnknown     Reason = "failure_unknown"
	ReimageFailed      Reason = "reimage_failed"
	UploadFailed       Reason = "upload_failed"
	RevertFailed       Reason = "revert_failed"
	NoValidBackend     Reason = "no_valid_backend"
	CopyUnfinished     Reason = "copy_unfinished"

	// Quotas.
	VolumeTooLarge    Reason = "volume_too_large"
	GigabytesExceeded Reason = "gigabytes_exceeded"
	VolumesExceeded   Reason = "volumes_exceeded"
	SnapshotsExceeded Reason = "snapshots_exceeded"
	GroupsExceeded    Reason = "groups_exceeded"

	// Texts and lists.
	NameInvalid       Reason = "name_invalid"
	NameLengthInvalid Reason = "name_length_invalid"
	TextTooLarge      Reason = "text_too_large"
	TextTooLong       Reason = "text_too_long"
	TooManyItems      Reason = "too_many_items"
	FieldUnbounded    Reason = "field_unbounded"
	EntryTooLarge     Reason = "entry_too_large"

	// Backups that are restored.
	BackupIncomplete Reason = "backup_incomplete"
	BackupTooLarge   Reason = "backup_too_large"
	BackupUnreadable Reason = "backup_unreadable"
	BackupOfAnother  Reason = "backup_of_another"
	BackupAhead      Reason = "backup_ahead"
	BackupOutdated   Reason = "backup_outdated"

	// Autopilot.
	RuleInvalid Reason = "rule_invalid"

	// Repeated requests.
	KeyReused     Reason = "key_reused"
	RefusedBefore Reason = "refused_before"
)
