package preflight

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// Never is the age of something that a member has not seen.
	Never = 100 * 365 * 24 * time.Hour

	// HeardWithin is how long a node counts as alive after it has responded.
	HeardWithin = 5 * time.Second

	// maxReportAge is how long a probe report can justify a failover. It can prevent one at any age.
	maxReportAge = 15 * time.Second
)

// A replication heartbeat is a value at the target that keeps changing while the active site replicates.
// The driver reads it from the target's storage, so it shows a live site that no member reaches.

// ProbeReport is what one member has seen of a cluster's active site, and of its policy's target. All
// durations end at the member's last probe and use its own clock, so clocks need not agree. Nodes of
// different releases exchange the JSON, so its keys never change.
//
// A node report has only Node and Age, and says when that node last responded to a voter.
type ProbeReport struct {
	Node      string        `json:"node,omitempty"`
	Host      string        `json:"host"`
	Cluster   string        `json:"cluster"`
	SiteEpoch uint64        `json:"site_epoch"`
	Target    string        `json:"target"`
	Age       time.Duration `json:"age"` // of the last probe
	Via       string        `json:"-"`   // the node that has relayed the report; empty if it came directly

	ResponseAge      time.Duration `json:"answered"` // since the active site's last response, even an error
	UnreachableFor   time.Duration `json:"silent"`   // how long the member has probed in vain since then
	RecoveryPointAge time.Duration `json:"synced"`   // of the newest write that the target is known to have

	// Recalled says that the member has had no response since it started, so its figures are from its disk.
	Recalled bool `json:"recalled,omitempty"`

	// LateVolumes were beyond the RPO target at the last response, and OthersAge is the RecoveryPointAge of
	// the rest. The list is empty if no policy could tolerate it.
	LateVolumes []string      `json:"late,omitempty"`
	OthersAge   time.Duration `json:"others_synced,omitempty"`

	TargetReachable   bool          `json:"reaches"` // the member could promote the target
	Heartbeat         string        `json:"pulse"`   // identifies the last replication heartbeat at the target
	HeartbeatAge      time.Duration `json:"still"`   // since the member first saw that heartbeat
	HeartbeatInterval time.Duration `json:"every"`   // 0 if the member sees no heartbeats

	TargetFull bool `json:"target_full,omitempty"` // its pool accepts no writes, so a promotion would be refused

	HasComputeHost bool `json:"hosts_left"` // Nova responds, and has a compute host at the target

	// NovaSilent says that Nova does not respond. It is false if Nova's last response had no compute host at the target.
	NovaSilent bool `json:"nova_silent,omitempty"`

	// Unreadable names the first [MaxUnreadable] pending volumes that the member's driver cannot read at the active site.
	Unreadable []string `json:"unreadable,omitempty"`

	// ProbedAt is the end of the last probe. It is only compared with other times of the same member.
	ProbedAt fsm.Time `json:"probed_at,omitempty"`
}

// probeReports are the reports of all members about one cluster at its current site.
type probeReports []ProbeReport

func (in *PolicyInputs) reportsAbout(cl *fsm.Cluster, target string) probeReports {
	var found probeReports
	for _, r := range in.Reports {
		if r.Cluster == cl.Name && r.SiteEpoch == cl.SiteEpoch && r.Target == target {
			found = append(found, r)
		}
	}
	return found
}

// fresh returns a copy with only the reports that can justify a failover.
func (all probeReports) fresh() probeReports {
	return slices.DeleteFunc(slices.Clone(all), func(r ProbeReport) bool { return r.Age > maxReportAge })
}

// lastResponse returns the age of the active site's last response to any member, and that member.
func (all probeReports) lastResponse() (age time.Duration, host string) {
	age = Never
	for _, r := range all {
		if r.Age+r.ResponseAge < age {
			age = r.Age + r.ResponseAge
			host = r.Host
		}
	}
	return age, host
}

// recoveryPointAge returns the age of the newest write that the target is known to have.
func (all probeReports) recoveryPointAge() time.Duration {
	age := Never
	for _, r := range all {
		age = min(age, r.Age+r.RecoveryPointAge)
	}
	return age
}

// unreachableFor returns the longest time for which a member has probed the active site in vain.
func (all probeReports) unreachableFor() time.Duration {
	var longest time.Duration
	for _, r := range all.fresh() {
		longest = max(longest, r.UnreachableFor)
	}
	return longest
}

// lastHeartbeat returns a lower bound for the age of the target's last heartbeat, and the interval at
// which heartbeats are due. Both are 0 if no member sees heartbeats.
func (all probeReports) lastHeartbeat() (age, interval time.Duration) {
	reports := slices.DeleteFunc(all.fresh(), func(r ProbeReport) bool { return r.HeartbeatInterval <= 0 })
	if len(reports) == 0 {
		return 0, 0
	}

	// The newest report names the last heartbeat. The member that saw it first knows its age best.
	slices.SortStableFunc(reports, func(a, b ProbeReport) int { return cmp.Compare(a.Age, b.Age) })
	best := reports[0]
	for _, r := range reports[1:] {
		if r.Heartbeat == best.Heartbeat && r.HeartbeatAge > best.HeartbeatAge {
			best = r
		}
	}
	return best.HeartbeatAge, best.HeartbeatInterval
}
