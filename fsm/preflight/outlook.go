package preflight

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Obstacle is a reason why a failover would not work now, although the log might accept it.
type Obstacle string

// Values of Obstacle.
const (
	ErrInUse          Obstacle = "in use"
	ErrNoLeader       Obstacle = "no leader"
	ErrNoLiveMember   Obstacle = "no live member"
	ErrStuckMember    Obstacle = "stuck member"
	ErrStale          Obstacle = "stale measurement"
	ErrNotFollowing   Obstacle = "not following"
	ErrBrokenReplicas Obstacle = "broken replicas"
	ErrAhead          Obstacle = "storage ahead"
	ErrHeld           Obstacle = "held"
	ErrSwitched       Obstacle = "switched by hand"
)

// Error implements the error interface. Package explain has the sentence for people.
func (o Obstacle) Error() string { return string(o) }

// Outlook says whether a failover of a whole cluster to one of its sites can work.
type Outlook struct {
	Site

	Planned, Forced error // why it cannot work in that mode

	forced subject
}

// Survey returns the outlook of each site of a cluster, the primary first. It runs the vetoes
// that a request meets, with the last measurements in place of the members' answers. Private is
// a copy of the state for [Try], and matters only while there is a leader.
func Survey(state, private *fsm.State, cl *fsm.Cluster, e Evidence) (all []Outlook) {
	if _, outdated := e.measurement(cl.ActiveBackendID); outdated {
		e.Measured = nil // measured before the last switch
	}
	inUse := e.siteInUse(state, cl)
	for _, id := range state.BackendIDs(cl.Name) {
		site := inUse
		if id != inUse.ID {
			site = e.otherSite(state, cl.Name, id, inUse)
		}
		try := func(mode fsm.Mode) subject {
			s := subject{state, Try(private, fsm.RequestFailover{Cluster: cl.Name, Target: id, Mode: mode}), e}
			s.Unreached = presumeReach(s.Request, inUse, site)
			return s
		}
		forced := try(fsm.Forced)
		all = append(all, Outlook{Site: site, Planned: try(fsm.Planned).obstacle(), Forced: forced.obstacle(), forced: forced})
	}
	return all
}

// presumeReach returns what the members would answer, if the sites are as they last saw them.
func presumeReach(r Request, inUse, target Site) error {
	switch closes, _, _ := r.Question(); {
	case target.State == SiteAway, target.State == SiteLost:
		return &ReachError{Gap: CannotOpen, Site: target.ID}
	case closes != "" && inUse.State == SiteLost:
		return &ReachError{Gap: CannotClose, Site: closes}
	}
	return nil
}

// obstacle returns why the failover would be refused, or would start and then wait.
func (s subject) obstacle() error {
	switch vetoes := Vetoes(s.state, s.Request, s.Evidence); {
	case s.Live == nil:
		return ErrNoLeader
	case s.Idle:
		return ErrInUse
	case len(vetoes) > 0:
		return vetoes[0]
	case !s.state.CanExecute(s.Cluster, s.To, s.Live):
		return ErrNoLiveMember
	}
	for svc := range s.state.Members(s.Cluster) {
		if svc.Stuck {
			return ErrStuckMember
		}
	}
	return s.Unreached
}

// Loss is what a forced failover would lose.
type Loss struct {
	Writes       time.Duration // negative if unknown
	At           time.Time     // when Writes was measured
	SourceLost   bool          // Writes ends at the last contact; a site that is only cut off takes more
	Unreplicated int           // as in [Volumes]
	Uncopied     int           // as in [Volumes], but 0 while the target keeps catching up
	Newer        string        // as in [Copies]
	Excluded     int           // volumes with a broken or syncing replica, which Writes does not cover
}

// Loss returns what a forced failover to the site would lose. It counts volumes, so it costs
// more than the rest of the outlook.
func (o Outlook) Loss() (l Loss) {
	r := o.forced.target()
	l.Writes, l.At = r.Lacks()
	l.SourceLost = r.SourceLost
	l.Newer, _ = o.forced.newer()
	excluded := o.forced.excludedReplicas()
	l.Excluded = len(excluded.Named) + excluded.Unnamed
	if !r.stalled() {
		l.Unreplicated = o.forced.countLeftBehind()
		return l
	}
	v := o.forced.countVolumes()
	l.Unreplicated, l.Uncopied = v.Unreplicated, v.Uncopied
	return l
}

// Unready returns why a target does not protect its cluster, or nil if it does. That asks for
// more than a forced failover needs: the target must follow, and the cluster must serve.
func Unready(state *fsm.State, cluster, target string, e Evidence) error {
	cl, _ := state.Cluster(cluster)
	_, ahead := state.Ahead(cluster)
	r := e.replicationTo(target)
	switch {
	case state.Moving() != nil:
		return state.Moving()
	case r.Health == Unmeasured, r.Health == Stale:
		return ErrStale
	case r.Health == Broken:
		return ErrNotFollowing
	case r.Replicas.anyBroken():
		return ErrBrokenReplicas
	case ahead:
		return ErrAhead
	case cl.Held:
		return ErrHeld
	case !state.CanExecute(cluster, target, e.Live):
		return ErrNoLiveMember
	}
	return nil
}
