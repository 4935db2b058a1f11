package preflight

// Fault is why a check of a policy fails. Package explain has the sentences.
type Fault string

// The faults, in the order of the checks.
const (
	Paused             Fault = "paused"
	Disarmed           Fault = "disarmed"
	ClusterFrozen      Fault = "cluster_frozen"
	ClusterHeld        Fault = "cluster_held"
	ClusterMoves       Fault = "cluster_moves" // a failover is running
	RunOpen            Fault = "run_open"
	TargetOld          Fault = "target_old" // the target has not been reprotected
	AtTarget           Fault = "at_target"  // the target is already the active site
	Scattered          Fault = "scattered"  // the clusters have different active sites
	LogRefuses         Fault = "log_refuses"
	Blocked            Fault = "blocked" // by a readiness condition that has no fault of its own
	NoQuorum           Fault = "few_heard"
	SiteResponds       Fault = "answers"
	ProbedTooBriefly   Fault = "unasked"
	NodeResponds       Fault = "node_responds" // at the site, and it does not report the storage lost
	VoterJustReturned  Fault = "voter_just_returned"
	TargetUnreached    Fault = "target_unreached"
	TargetFull         Fault = "target_full"
	NoHeartbeatSupport Fault = "no_testimony"
	TimeoutTooShort    Fault = "impatient"
	NoHeartbeat        Fault = "no_pulse"
	HeartbeatRecent    Fault = "receives"
	NoPromise          Fault = "no_promise" // the cluster has no RPO target
	PointsTooRare      Fault = "points_too_rare"
	LossUnknown        Fault = "loss_unknown"
	LossTooLarge       Fault = "loss_too_large"
	LossUnproven       Fault = "loss_unproven" // too large only if the site worked while the members were down
	TooManyLate        Fault = "too_many_late"
	NoNova             Fault = "no_nova"
	NoHosts            Fault = "no_hosts"
	NoFence            Fault = "no_fence"
	FenceMissing       Fault = "fence_missing" // no surviving member can run a fence hook
	Unguarded          Fault = "unguarded"     // there is no fence hook, and guards would miss a host
	FenceFailed        Fault = "fence_failed"
	SiteBack           Fault = "site_back" // the site responds again after an unsuccessful fence
	NoThirdSite        Fault = "no_third_site"
	NoMajority         Fault = "no_majority" // the quorum would be lost with the site
	NoDrill            Fault = "no_drill"
	NoDrillSupport     Fault = "no_drill_support"
	FaultyReplica      Fault = "faulty_replica"
	DifferingReplica   Fault = "differing_replica"
	OtherSiteFenced    Fault = "other_site_fenced"
	SiteAmbiguous      Fault = "site_ambiguous"
	StopsOtherClusters Fault = "stops_other_clusters"
)
