package preflight

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Stray is a volume that someone has promoted or demoted manually, at the storage.
type Stray struct {
	VolumeID string
	Site     string // where it should be open
	OpenAt   string // the other site that accepts writes to it, if any
	Twice    bool   // its own site does, too
}

// Strays returns the strays that a member has last seen, and their number, which may be greater. It
// leaves out those that a failover has moved since.
func (e Evidence) Strays(state *fsm.State) (named []Stray, count int) {
	for _, m := range e.Measured {
		for _, stray := range m.Strays {
			if v, _ := state.Volume(stray.VolumeID); v.Site == stray.Site {
				named = append(named, stray)
			}
		}
		if len(named) > 0 {
			return named, len(named) + m.MoreStrays
		}
	}
	return nil, 0
}

// Copies tells what may be wrong with the copies at the target.
type Copies struct {
	Cluster  string
	Newer    string        // a third site with newer data, if a forced failover would pass one over
	NewerBy  time.Duration // negative if the target's lag is unknown
	Suspects []fsm.Suspect
	Strays   int
	Ancestry bool // the driver can tell whether a replica equals or precedes its source

	ChangedSnapshots []fsm.ChangedSnapshot
	DamageRisk       fsm.DamageRisk
}

func (c Copies) warns() bool {
	mayBeDamaged := len(c.Suspects) > 0 || len(c.ChangedSnapshots) > 0 || c.DamageRisk.Volumes > 0
	return mayBeDamaged || c.Newer != "" || c.Strays > 0 || !c.Ancestry
}

func (c Copies) fingerprint() string {
	return fmt.Sprint(c.Newer, len(c.Suspects)+len(c.ChangedSnapshots), c.Strays)
}

func (s subject) checkCopies() Finding {
	can, _ := s.state.Abilities(s.Cluster)
	c := Copies{Cluster: s.Cluster, Ancestry: can.Ancestry}
	c.Suspects = slices.Collect(s.state.Suspects(s.Cluster, s.Group, s.To))
	c.ChangedSnapshots = slices.Collect(s.state.ChangedSnapshots(s.Cluster, s.Group, s.To))
	c.DamageRisk = s.damageRisk()
	c.Newer, c.NewerBy = s.newerSite()
	_, c.Strays = s.Strays(s.state)
	return c
}

func (s subject) damageRisk() fsm.DamageRisk {
	return s.state.DamageRiskOf(&fsm.Failover{Cluster: s.Cluster, Group: s.Group, Target: s.To, Mode: s.Mode, Completes: s.Completes})
}

// leastLead is how much newer a site must be. Replication reaches no two sites at one instant.
const leastLead = 2 * time.Second

// newerSite returns the site that is furthest ahead of the target. While the target keeps catching up,
// the sites only take turns at being ahead.
func (s subject) newerSite() (site string, by time.Duration) {
	target := s.targetReplication()
	catchingUp := !target.SourceLost && !target.stalled() && target.Lag < LongLag
	if s.Mode != fsm.Forced || catchingUp {
		return "", 0
	}

	// A site is ahead if its data are clearly newer than the target's, or if only its age is known. Take
	// the one with the newest data.
	var least time.Duration
	for _, id := range s.state.BackendIDs(s.Cluster) {
		other := s
		other.To = id
		lag := other.targetReplication().dataAge()
		ahead := lag >= 0 && (target.dataAge() < 0 || target.dataAge()-lag >= leastLead)
		if id != s.From && ahead && (site == "" || lag < least) { //mutant:newer-site-not-named
			site = id
			least = lag
		}
	}
	if site == "" {
		return "", 0
	}
	return site, target.dataAge() - least
}

// dataAge returns how old the data of a site were when it was measured, or a negative span. For a site
// that does not tell, it counts from the last contact.
func (r Replication) dataAge() time.Duration {
	if r.Lag < 0 && r.Contact.LagKnown && !r.Recalled {
		return r.At.Sub(r.Contact.At.Time()) + lagOf(r.Contact)
	}
	return r.Lag
}
