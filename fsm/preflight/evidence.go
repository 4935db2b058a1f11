package preflight

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Evidence is what a node knows about one cluster besides the replicated state.
type Evidence struct {
	Now       time.Time
	Nodes     []Node          // nil if they are unknown
	Live      map[string]bool // by host, whether a member has a lease; nil if no leader answered
	Measured  []Measurement
	Unreached error // the result of [CheckReach], or why the members could not be asked
	Keys      KeyReport
}

// Measurement is a member's last measurement of one replication target.
type Measurement struct {
	BackendID string
	Host      string // the member
	At        time.Time
	Reachable bool
	Healthy   bool          // the target follows the active site
	Untold    bool          // the driver reaches the target, and cannot tell whether it follows
	Lag       time.Duration // age of the oldest write that the target may lack; negative if unknown
	Error     string        // why the target is not healthy

	// The driver replicates Counted volumes, of which Unhealthy do not follow. Both are 0 if it does not count.
	Counted, Unhealthy uint64

	// Replicas is nil if the driver does not measure single volumes. Otherwise Healthy and Lag say nothing
	// about broken and syncing replicas. After the loss of the active site, it is from the last contact.
	Replicas *ReplicaReport `json:",omitempty"`

	// ObservedAt is when the storage reported what was measured, which may be earlier.
	ObservedAt time.Time

	// Contact is the last measurement in which the active site worked. Its lag covers all
	// replicas except the first copies of new volumes.
	Contact fsm.Contact

	// Recalled says that the member has restarted, and knows only the Contact from its disk.
	Recalled bool

	// SourceAnswers tells an active site that is only unusable, such as a full one, from a lost one.
	SourceAnswers bool

	// These are about the whole cluster, so only one of its measurements has them.
	Groups      []GroupMeasurement
	Strays      []Stray      // at most [fsm.MaxSettled]
	MoreStrays  int          // that the list leaves out
	SetupFaults []SetupFault `json:",omitempty"`
	Journals    []Journals   `json:",omitempty"`
	Unreadable  []string     `json:",omitempty"` // storage ids of volumes at the active site, at most [MaxUnreadable]
}

// HasPoints reports whether a forced failover would return a disk to a recovery point.
func (m Measurement) HasPoints() bool { return m.Replicas != nil && m.Replicas.Newest != nil }

// LossLag is like Lag, and also covers the recovery points to which a forced failover would return. Lag alone
// tells how well the link works.
func (m Measurement) LossLag() time.Duration {
	if m.Lag < 0 || !m.HasPoints() {
		return m.Lag
	}
	return max(m.Lag, m.Replicas.Lag)
}

// newestWrites returns the evidence as it counts if no disk returns to a recovery point.
func (e Evidence) newestWrites() Evidence {
	e.Measured = slices.Clone(e.Measured)
	for i := range e.Measured {
		m := &e.Measured[i]
		if m.HasPoints() && m.Contact.At != 0 { // the contact is from the same measurement as the report
			lag := m.Replicas.Newest.WorstLag
			m.Contact.LagKnown = lag >= 0
			m.Contact.LagMS = max(lag, 0).Milliseconds()
		}
		m.Replicas = m.Replicas.NewestWrites()
		m.Groups = slices.Clone(m.Groups)
		for j := range m.Groups {
			m.Groups[j].Replicas = m.Groups[j].Replicas.NewestWrites()
		}
	}
	return e
}

// staleAfter is the age at which a measurement no longer counts. A member measures every two
// seconds, and a driver may take ten.
const staleAfter = 30 * time.Second

func (e Evidence) stale(m Measurement) bool { return e.Now.Sub(m.At) >= staleAfter }

func (e Evidence) measurement(target string) (Measurement, bool) {
	i := slices.IndexFunc(e.Measured, func(m Measurement) bool { return m.BackendID == target })
	if i < 0 {
		return Measurement{Lag: -1}, false
	}
	return e.Measured[i], true
}

// contact returns the last measurement of a target in which the active site worked. A cluster
// whose members have measured nothing for a while is down, too.
func (e Evidence) contact(target string) fsm.Contact {
	m, _ := e.measurement(target)
	if m.Contact.At == 0 {
		return fsm.Contact{}
	}
	m.Contact.Down = m.Contact.Down || e.stale(m)
	return m.Contact
}

// mayBeUp reports whether a member has a lease, or no leader can tell.
func (e Evidence) mayBeUp(host string) bool { return e.Live == nil || e.Live[host] }
