package client

import "time"

// Coverage counts the volumes and instances of a cluster by their protection. It does not wait for Nova: an
// instance is unknown unless a volume decides its verdict, or the node's periodic check has included it.
type Coverage struct {
	// Age is the time since the count. It is empty in a small deployment, where each request counts.
	Age string `json:"age,omitempty" schema:"duration"`

	Volumes  ProtectionCount `json:"volumes"`
	Unsynced int             `json:"unsynced"` // the unknown volumes that are new or changed, and await their next sync
	Servers  ProtectionCount `json:"servers"`  // only those with a volume or a selected disk of the cluster

	// ServersAge is the age of the periodic check on which Servers rests. It is empty below 5 minutes.
	ServersAge string `json:"servers_age,omitempty" schema:"duration"`

	// UnselectedServers counts the instances that have only disks of Nova that no cluster replicates. They belong to no
	// cluster, so each one shows the same number. It is 0 until the node's periodic check has listed them.
	UnselectedServers int `json:"unselected_servers,omitempty"`

	StaleAttachments int `json:"stale_attachments"` // they lead to a former primary

	Drills []DrillCoverage `json:"drills,omitempty"` // for each [Standing].Passed

	Changes *ComparedChanges `json:"changes,omitempty"` // as in [Verification]

	Points *PointStatus `json:"points,omitempty"` // nil if no disks of the cluster belong together, and no writes are kept
}

// DrillCoverage compares a drill with the present volumes of its cluster.
type DrillCoverage struct {
	Drill      string `json:"drill"`      // its id
	Replicated int    `json:"replicated"` // the volumes that a drill could test now
	Tested     int    `json:"tested"`     // those that have passed the drill
	Newer      int    `json:"newer"`      // those that were created after it

	Disks int `json:"disks,omitempty"` // those of Replicated that Nova keeps itself
}

// FailoverSummary is the outcome of a [Failover] that has ended.
type FailoverSummary struct {
	ID          string    `json:"id"`
	From        string    `json:"from"`
	Target      string    `json:"target"`
	Mode        string    `json:"mode"`
	Phase       string    `json:"phase"`
	RequestedBy string    `json:"requested_by"`
	At          time.Time `json:"at"` // of the switch, or else of its end

	Lag         string `json:"lag,omitempty" schema:"duration"` // the lost writes of a forced failover; absent if unknown
	MayLoseMore bool   `json:"may_lose_more,omitempty"`         // its record names losses that Lag does not cover
	LeftBehind  uint64 `json:"left_behind,omitempty"`           // volumes and disks of Nova that did not follow

	LeftBehindDisks uint64 `json:"left_behind_disks,omitempty"` // the disks among the first of them
	AttachedClients uint64 `json:"attached_clients,omitempty"`  // clients that a planned failover has not stopped; their last writes may be lost
}
