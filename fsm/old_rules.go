package fsm

// rule is a behaviour that older logs lack, and must replay without. Its value is the log format
// that brought it. To read today's rules, take each [State.has] as true.
type rule uint8

// The rules. Those of format 1 came after the release df4a9ef, see old_format1.go.
const (
	remembersClaims     rule = 1 // a cluster lists the claims of its epoch
	blamesStuckDriver   rule = 1 // a failover that is given up names a stuck driver
	namesBrokenDriver   rule = 1 // a silent member's error says that it has no driver
	closesMemberList    rule = 1 // a failover that has ended lists no further member
	keepsAttempts       rule = 1 // a failover keeps its attempts and reports
	succeedsSwitch      rule = 1 // a request need not wait until all members have switched
	excusesDeleted      rule = 1 // a volume that is being deleted cannot miss a failover
	ordersFreezes       rule = 1 // the member that owes a freeze also gets the thaw
	stepsBackOutOfReach rule = 1 // an attach or detach can be called off while its volume is out of reach
	migratesServers     rule = 1 // a server can attach its volume a second time
	followsAttachments  rule = 1 // the remaining attachments decide the status
	checksInUse         rule = 1 // only an attached volume can be set to in-use
	prefersAbleMembers  rule = 1 // operations go to a member that can work
	marksUncreated      rule = 1 // no failover promotes a volume whose creation has failed
	reservesQuota       rule = 1 // an operation reserves the quota that it will use
	sparesLostVolumes   rule = 1 // no member works on a volume that is out of reach
	retypesMultiattach  rule = 1 // a retype changes how many servers can use the volume
	keepsUsedTypes      rule = 1 // a type in use cannot be deleted

	keepsEvents       rule = 2 // for webhooks
	keepsFailures     rule = 2 // the state knows why a volume is in error
	givesUpHarmlessly rule = 2 // a failover that no member has begun leaves the cluster as it was
	hasOneLayout      rule = 2 // see old_format1.go
	namesUnreplicated rule = 2 // a failover names the volumes that it leaves behind
	distrustsForeign  rule = 2 // a foreign member binds no site

	recordsSites          rule = 3 // records say where the newest data are; see old_format2.go
	detachesOutOfReach    rule = 3 // a server can leave a volume that is out of reach
	keepsStrayAttachments rule = 3 // a server may leave attachments behind
	ordersBatches         rule = 3 // one entry can create several records
	resetsGroupsFreely    rule = 3 // an administrator can set a group to creating or updating
	tellsServers          rule = 3 // Nova hears of an extension

	forgivesLapses   rule = 4 // an attempt that lost only its lease has not failed
	expiresRequests  rule = 4 // G20
	holdsSources     rule = 4 // an operation holds what it reads; see old_format3.go
	remembersOwners  rule = 4 // the owner of a record outlives it
	retractsAdoption rule = 4 // a cluster is held if its adopted site turns out to be closed
	adoptsByToken    rule = 4 // of open sites that do not say since when, the one with the greater token is in use
	forcesAnyGroup   rule = 4 // no status that users can cause prevents a forced failover of a group
	movesTogether    rule = 4 // one run at a time moves the servers that several share; a repeated request keeps the fence
	drillsEachVolume rule = 4 // findings stay with volumes, groups at other sites are drilled, and drills take turns
	guardsVolumes    rule = 4 // see volume_guards.go; the size limits of a type also hold for an adoption
	renamesQuotas    rule = 4 // the limits of a volume type follow its name
	archivesDrills   rule = 4 // an old drill stays on record, abridged
	migratesVolumes  rule = 4 // a restore keeps the storage, the key and the encryption that a volume has now
	endsGroupRemoval rule = 4 // a restore leaves no group deleting for ever

	retainsVolumes     rule = 5 // a deleted volume may stay recoverable; see volume_retention.go
	trustsDriver       rule = 5 // the driver decides whether a volume is replicated, so no reason names the type
	dismissesFailovers rule = 5 // a volume records which failovers its owner has no message about
	tracksStores       rule = 5 // an imported backup is marked as such, and queued jobs move between members
	retainsKeys        rule = 5 // see [RetiredKey]
	guardsRestores     rule = 5 // a restore needs the same encryption format, and its failure says whether it has written
	fencesOneSite      rule = 5 // no policy opens a run while another site is fenced
	rechecksReplicas   rule = 5 // the faulty replicas of a policy are drilled again
	comparesNoClocks   rule = 5 // what a run inherits does not depend on the clocks of two leaders
	retriesSteps       rule = 5 // see run_retry.go and run_auto_fence_age.go
	leavesBehindOnce   rule = 5 // a failover counts no unreplicated volume twice

	verifiesReplicas   rule = 6 // a finding has its log index, and new replicas restart their verification
	remembersDeletions rule = 6 // see [DeletedSnapshot]
	measuresRetention  rule = 6 // see volume_retention_clock.go
	freesRetainedTypes rule = 6 // see volume_retention_types.go
	ordersBackupsByLog rule = 6 // backups and transfers record their place in the log; see volume_backup_order.go
	protectsBackups    rule = 6 // scheduled backups outlast their users and on-site backups; see old_format5.go

	ordersRetiredKeys rule = 7 // a retired key records its place in the log
	refusalsKeepNoKey rule = 7 // a refused copy of a group retires no key
	closesSnapshots   rule = 7 // see volume_compared_snapshot.go
	keepsDiskFindings rule = 7 // a finding about a disk's replica outlasts a resize
	blocksVolumes     rule = 7 // G26; see volume_divergence.go
	asksAboutWriters  rule = 7 // see failover_writers.go
	namesUnverified   rule = 7 // see [UnverifiedChanges]
	keepsNewer        rule = 7 // see repair_restore_newer.go
	timesMoves        rule = 7 // see [RunServer.MovingAt]
	doubtsBackups     rule = 7 // see volume_doubt.go
	keepsConnections  rule = 7 // an attachment stays current when its volume gains or loses its replica
	protectsByDefault rule = 7 // see volume_type_replicated.go, failover_stranded.go and volume_superseded.go
	schedulesAll      rule = 7 // a backup schedule without a selection takes every volume
	followsVolumes    rule = 7 // see volume_backup_followed.go
	sparesKeys        rule = 7 // see volume_key_spare.go
	checksHeaders     rule = 7 // an adoption reads the header of an encrypted volume
	limitsByPool      rule = 7 // a new deployment limits its retained volumes by their pools
	countsCharacters  rule = 7 // the bound of a type's name counts characters, not bytes
	namesCancellation rule = 7 // a cancelled backup has a reason, in place of its member's text
	holdsLargeRuns    rule = 7 // see [State.ServerLimits]

	sharesRollbacks   rule = 8 // see volume_point_claims.go; the record of a failover follows its rollbacks
	renewsPoints      rule = 8 // see [RenewPoints] and [ClusterPoints].WantedAt
	protectsPoints    rule = 8 // G28; see volume_point_protection.go and volume_point_gap.go
	notesOutcomes     rule = 8 // see [OwnerNote]; a failover also names the snapshots that it has closed
	locatesStorage    rule = 8 // see [State.LocationOf]; the names of two sites differ in more than their case
	measuresRetained  rule = 8 // see [MeasureRetained]
	surveysNewStorage rule = 8 // see [State.surveyOnReturn]
	keepsIntactCopies rule = 8 // see [State.refuseDiscardingIntact]
	keepsRestrictions rule = 8 // a restore opens nothing that was closed since; a volume that returns loses its later labels
)

// has reports whether a rule applies.
func (s *State) has(r rule) bool { return r == 1 && !s.oldRules() || r > 1 && s.format >= uint8(r) }
