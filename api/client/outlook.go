package client

import "time"

// Outlook is the condition of one site of a cluster, and what a failover to it would do. It
// rests on the last measurements. A dry run asks the members again.
//
//openapi:name site_outlook
type Outlook struct {
	BackendID string   `json:"backend_id" see:"all"`
	InUse     bool     `json:"in_use" see:"all"`
	State     string   `json:"state" see:"all" schema:"site_state"` // the site in use is working, failing (unusable, as when it is full) or lost; another site is following, standby (it answers, and the site in use is lost), behind (it does not follow) or away
	Message   string   `json:"message" see:"censored"`              // the state in a sentence
	Error     string   `json:"error" see:"censored"`                // the driver's own words; empty if it reports no problem
	Planned   Prospect `json:"planned" see:"all"`
	Forced    Prospect `json:"forced" see:"all"`
	Loss      Loss     `json:"loss,omitzero" see:"all"` // zero unless a forced failover can work

	// SilentFor is how long ago the active site last answered, as in "20s". It is set only if the site may
	// be lost, and no member has reported that yet.
	SilentFor string `json:"silent_for,omitempty" see:"all"`

	// Location is the physical site of the storage, as in [Peer].Site. It is empty if that is ambiguous.
	Location string `json:"location,omitempty" see:"all"`

	Drillable bool `json:"drillable,omitempty" see:"all"` // a drill of the site would be admitted now, and has volumes to copy

	// Readiness is zero for the active site.
	Readiness Readiness `json:"readiness,omitzero" see:"all"`
}

// Readiness says whether a target fully protects its cluster: a forced failover can work, the target
// replicates, and the cluster serves.
type Readiness struct {
	State   string `json:"state" see:"all" schema:"readiness_state"`
	Code    string `json:"code,omitempty" see:"all"`         // of the first condition that stands in the way, such as stuck_member; later releases add codes
	Message string `json:"message,omitempty" see:"censored"` // that condition in words
}

// States of a [Readiness].
//
//openapi:enum readiness_state
const (
	TargetReady    = "ready"
	TargetNotReady = "not_ready"
	TargetUnknown  = "unknown" // the node has no leader, or no recent measurement
)

// States of a site in an [Outlook].
//
//openapi:enum site_state
const (
	SiteWorking   = "working"   // the name in the API and in metrics for an active site that is `in use`
	SiteFailing   = "failing"   // the active site responds with errors, for example because it is full
	SiteLost      = "lost"      // the active site is unreachable
	SiteFollowing = "following" // replication to this target is healthy
	SiteBehind    = "behind"    // the target is reachable, but replication is not healthy: run `lockstep cluster show CLUSTER` to see why
	SiteStandby   = "standby"   // the target is reachable, and the active site is lost, so you can fail over to this target
	SiteAway      = "away"      // the target is unreachable
	SiteUnknown   = "unknown"   // no member has a measurement
)

// Prospect says whether a failover in one mode can work now.
type Prospect struct {
	Possible bool   `json:"possible" see:"all"`     // a failover in this mode can work now
	WhyNot   string `json:"why_not" see:"censored"` // empty if it can
}

// Loss is what a forced failover would lose.
type Loss struct {
	Lag      string    `json:"lag" see:"all"`             // how far the site was behind when the site in use last worked; empty if unknown
	At       time.Time `json:"at,omitzero" see:"all"`     // time of that measurement
	Stay     int       `json:"stay" see:"all"`            // volumes that stay behind, because they are not replicated
	Uncopied int       `json:"uncopied" see:"all"`        // volumes created since the last sync; 0 while the site keeps catching up
	Newer    string    `json:"newer,omitempty" see:"all"` // a third site that has newer data
	Message  string    `json:"message" see:"censored"`    // all of that as the object of "loses"

	Excluded int `json:"excluded,omitempty" see:"all"` // volumes with a broken or syncing replica, which Lag does not cover
}
