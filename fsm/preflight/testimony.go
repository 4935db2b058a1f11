package preflight

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Never is the age of something that a member has not seen.
const Never = 100 * 365 * 24 * time.Hour

// Testimony is what one member has seen of a cluster's site in use, and of the target of its policy. All spans
// end at its last reading, and are measured on its own clock.
type Testimony struct {
	Host      string        `json:"host"`
	Cluster   string        `json:"cluster"`
	SiteEpoch uint64        `json:"site_epoch"`
	Target    string        `json:"target"`
	Age       time.Duration `json:"age"` // of that reading
	Via       string        `json:"-"`   // the node that has passed it on

	Answered time.Duration `json:"answered"` // since the site last gave any answer
	Silent   time.Duration `json:"silent"`   // for how long the member has asked in vain since then
	Synced   time.Duration `json:"synced"`   // since the newest write that the target is known to have

	Reaches bool          `json:"reaches"` // it could promote the target
	Pulse   string        `json:"pulse"`   // the last sign of replication there
	Still   time.Duration `json:"still"`   // for how long it has seen no other
	Every   time.Duration `json:"every"`   // how often the storage gives such a sign; 0: never

	HostsLeft bool `json:"hosts_left"` // Nova answers, and has a compute host at the target
}

const (
	// HeardWithin is how long the answer of a node counts.
	HeardWithin = 5 * time.Second
	// testimonyLasts is how long a testimony can justify a failover. It can prevent one at any age.
	testimonyLasts = 15 * time.Second
)

// Hearing is what the leader knows besides the replicated state.
type Hearing struct {
	Now   time.Time
	Nodes []Node          // Alive means within [HeardWithin]
	Live  map[string]bool // as in [Evidence]
	Said  []Testimony     // by host
}

// testimonies are those about one cluster at its present site.
type testimonies []Testimony

func (h *Hearing) about(cl *fsm.Cluster, target string) (all testimonies) {
	for _, t := range h.Said {
		if t.Cluster == cl.Name && t.SiteEpoch == cl.SiteEpoch && t.Target == target {
			all = append(all, t)
		}
	}
	return all
}

func (all testimonies) fresh() testimonies {
	return slices.DeleteFunc(slices.Clone(all), func(t Testimony) bool { return t.Age > testimonyLasts })
}

// answered returns the age of the site's last answer to any member, and that member.
func (all testimonies) answered() (age time.Duration, host string) {
	age = Never
	for _, t := range all {
		if t.Age+t.Answered < age {
			age, host = t.Age+t.Answered, t.Host
		}
	}
	return age, host
}

// synced returns the age of the newest write that the target is known to have.
func (all testimonies) synced() time.Duration {
	age := Never
	for _, t := range all {
		age = min(age, t.Age+t.Synced)
	}
	return age
}

// silent returns the longest time for which a member has asked in vain.
func (all testimonies) silent() (longest time.Duration) {
	for _, t := range all.fresh() {
		longest = max(longest, t.Silent)
	}
	return longest
}

// stillest returns the testimony that has watched the target's present sign for longest.
func (all testimonies) stillest() (found Testimony) {
	for _, t := range slices.SortedStableFunc(slices.Values(all.fresh()), func(a, b Testimony) int { return cmp.Compare(a.Age, b.Age) }) {
		if t.Every > 0 && (found.Every == 0 || t.Pulse == found.Pulse && t.Still > found.Still) {
			found = t
		}
	}
	return found
}
