package plan

// The signs of Cinder's own failovers. Those that leave the active site in doubt stop the import.
const (
	StuckFailover  Code = "stuck-failover"
	SplitCluster   Code = "split-cluster"
	UnknownSite    Code = "unknown-site"
	GroupSite      Code = "group-site"
	RefusedSite    Code = "refused-site"
	StillFrozen    Code = "still-frozen"
	LostResults    Code = "lost-results"
	NotRestored    Code = "not-restored"
	OutOfReach     Code = "out-of-reach"
	OldConnections Code = "old-connections"
)

func failoverProblems() []Finding {
	return []Finding{
		{
			Code: StuckFailover, Effect: StopsImport, What: "Failovers that have not ended well",
			Remedy: "If a later dump says the same, ask the storage which site is primary. Then repeat the failover, or correct replication_status and active_backend_id in Cinder's database.",
		},
		{
			Code: SplitCluster, Effect: StopsImport, What: "Services at another site than their cluster",
			Remedy: "Stop them now: they may write to the stale copy. Then correct their active_backend_id, or remove them with `cinder-manage service remove`.",
		},
		{
			Code: UnknownSite, Effect: StopsImport, What: "Backends at a site that cinder.conf does not name",
			Remedy: "Ask the storage which site is primary. Then correct replication_device, or active_backend_id in Cinder's database.",
		},
		{
			Code: GroupSite, Effect: StopsImport, What: "Replication groups whose site is in doubt",
			Remedy: "Cinder does not record a group's site. Fail each over to the site of its backend.",
		},
		{
			Code: RefusedSite, Effect: Informs, What: "Services whose driver refused a failover",
			Remedy: "Read their logs, and restart them. Look for volumes that they have since made at the wrong site.",
		},
		{
			Code: StillFrozen, Effect: Informs, What: "Services that a thaw left disabled",
			Remedy: "Enable them with `cinder service-enable`. In Lockstep they fail over with their cluster.",
		},
		{
			Code: LostResults, Effect: Informs, What: "Volumes whose replication status contradicts their site",
			Remedy: "If a later dump has the same count, Cinder may have lost what the driver reported. Compare their provider fields with the storage.",
		},
		{
			Code: NotRestored, Effect: Informs, What: "Volumes that a failback left in error",
			Remedy: "They are migrated with the status error. Check that their newest data is at the default site, then use `cinder reset-state` on them and their snapshots.",
		},
		{
			Code: OutOfReach, Effect: Informs, What: "Volumes that did not fail over",
			Remedy: "They are migrated, and stay in error until a failback gives them their earlier status.",
		},
		{
			Code: OldConnections, Effect: Informs, What: "Attachments of volumes that have failed over",
			Remedy: "Those made before the failover still point to the former primary, and the dump does not say which. Shelve and unshelve their instances.",
		},
	}
}
