package client

import "time"

// Coverage counts the volumes and instances of a cluster by their protection. It does not wait for Nova: an
// instance is unknown unless a volume decides its verdict, or the node's periodic check has included it.
type Coverage struct {
	// Age is the time since the count. It is empty in a small deployment, where each request counts.
	Age string `json:"age,omitempty" see:"all" schema:"duration"`

	Volumes  ProtectionCount `json:"volumes" see:"all"`
	Unsynced int             `json:"unsynced" see:"all"` // the unknown volumes that are new or changed, and await their next sync
	Servers  ProtectionCount `json:"servers" see:"all"`  // only those with a volume or a selected disk of the cluster

	// ServersAge is the age of the periodic check on which Servers rests. It is empty below 5 minutes.
	ServersAge string `json:"servers_age,omitempty" see:"all" schema:"duration"`

	// UnselectedServers counts the instances that have only disks of Nova that no cluster replicates. They belong to no
	// cluster, so each one shows the same number. It is 0 until the node's periodic check has listed them.
	UnselectedServers int `json:"unselected_servers,omitempty" see:"all"`

	StaleAttachments int `json:"stale_attachments" see:"all"` // they lead to a former primary

	Conditions []ConditionCount `json:"conditions,omitempty" see:"all"`

	Drills []DrillCoverage `json:"drills,omitempty" see:"all"` // for each [Standing].Passed

	Changes *ComparedChanges `json:"changes,omitempty" see:"all"` // as in [Verification]

	Points *PointStatus `json:"points,omitempty" see:"all"` // nil if no disks of the cluster belong together, and no writes are kept
}

// DrillCoverage compares a drill with the present volumes of its cluster.
type DrillCoverage struct {
	Drill      string `json:"drill" see:"all"`      // its id
	Replicated int    `json:"replicated" see:"all"` // the volumes that a drill could test now
	Tested     int    `json:"tested" see:"all"`     // those that have passed the drill
	Newer      int    `json:"newer" see:"all"`      // those that were created after it

	Disks int `json:"disks,omitempty" see:"all"` // those of Replicated that Nova keeps itself
}

// FailoverSummary is the outcome of a [Failover] that has ended.
type FailoverSummary struct {
	ID          string    `json:"id" see:"all"`
	From        string    `json:"from" see:"all"`
	Target      string    `json:"target" see:"all"`
	Mode        string    `json:"mode" see:"all"`
	Phase       string    `json:"phase" see:"all"`
	RequestedBy string    `json:"requested_by" see:"all"`
	At          time.Time `json:"at" see:"all"` // of the switch, or else of its end

	Lag         string `json:"lag,omitempty" see:"all" schema:"duration"` // the lost writes of a forced failover; absent if unknown
	MayLoseMore bool   `json:"may_lose_more,omitempty" see:"all"`         // its record names losses that Lag does not cover
	LeftBehind  uint64 `json:"left_behind,omitempty" see:"all"`           // volumes and disks of Nova that did not follow

	LeftBehindDisks uint64 `json:"left_behind_disks,omitempty" see:"all"` // the disks among the first of them
	AttachedClients uint64 `json:"attached_clients,omitempty" see:"all"`  // clients that a planned failover has not stopped; their last writes may be lost
}
