package preflight

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Outlook is the readiness of one site for a failover of its whole cluster.
type Outlook struct {
	Site

	Planned, Forced error // why a failover cannot work in that mode

	forced   subject
	problems map[fsm.Mode]Problems
}

// Survey returns the outlook of each site of a cluster, the primary first. It asks no member: the
// last measurements take the place of their answers. Private is a copy of the state for [Try], and
// matters only while there is a leader.
func Survey(state, private *fsm.State, cl *fsm.Cluster, e Evidence) []Outlook {
	return surveyIn(state, private, cl, e, fsm.Forced, fsm.Planned)
}

// surveyIn is [Survey] for some modes. The trial of a planned failover reads the recovery points of all sets.
func surveyIn(state, private *fsm.State, cl *fsm.Cluster, e Evidence, modes ...fsm.Mode) []Outlook {
	// Members measure only targets, so a measurement of the active site predates the last switch.
	if _, outdated := e.measurement(cl.ActiveBackendID); outdated {
		e.Measured = nil
	}
	active := e.activeSite(state, cl)

	var all []Outlook
	for _, id := range state.BackendIDs(cl.Name) {
		site := active
		if id != active.ID {
			site = e.otherSite(state, cl.Name, id, active)
		}
		outlook := Outlook{Site: site, problems: map[fsm.Mode]Problems{}}
		for _, mode := range modes {
			// Attached clients need only the operator's consent.
			request := Try(private, fsm.RequestFailover{Cluster: cl.Name, Target: id, Mode: mode, Attached: true})
			s := subject{state: state, Request: request, Evidence: e}
			s.Unreached = presumeReach(request, active, site)
			outlook = outlook.with(mode, s)
		}
		all = append(all, outlook)
	}
	return all
}

// with returns the outlook with the trial of a failover in one mode.
func (o Outlook) with(mode fsm.Mode, trial subject) Outlook {
	o.problems[mode] = trial.problems()
	if mode == fsm.Planned {
		o.Planned = o.whyImpossible(trial)
	} else {
		o.forced = trial
		o.Forced = o.whyImpossible(trial)
	}
	return o
}

func (o Outlook) whyImpossible(s subject) error {
	// Without a leader, the state may be too old to tell which site is active.
	if s.Idle && !s.lacksLeader() {
		return ErrInUse
	}
	return o.problems[s.Mode].blocking(s.Mode).Err
}

// Problems returns every readiness condition that holds for a failover to the site in a mode.
func (o Outlook) Problems(mode fsm.Mode) Problems { return o.problems[mode] }

// NotReady returns why a target does not fully protect its cluster, or the zero value if it does.
// That asks for more than a forced failover needs: the target must replicate, and the cluster must serve.
func (o Outlook) NotReady() Problem { return o.problems[fsm.Forced].notReady() }

// Unready is like [Outlook.NotReady] for a caller that has no private copy of the state. Of the state
// machine's refusals it knows only the lasting ones, so it overlooks a running failover.
func Unready(state *fsm.State, cluster, target string, e Evidence) error {
	request := Request{
		Cluster: cluster, Target: target, Mode: fsm.Forced,
		To: target,
	}
	if _, ahead := state.Ahead(cluster); ahead {
		request.Refused = ErrAhead
	}
	if moving := state.Moving(); moving != nil {
		request.Refused = moving
	}
	if e.Live == nil {
		e.Live = map[string]bool{} // here, nil means that no member is live
	}
	return subject{state: state, Request: request, Evidence: e}.problems().notReady().Err
}

// presumeReach returns what the members would answer, if the sites are as they last saw them.
func presumeReach(r Request, active, target Site) error {
	demoted, _, _ := r.Question()
	switch {
	case target.State == SiteAway, target.State == SiteLost:
		return &ReachError{Gap: CannotOpen, Site: target.ID}
	case demoted != "" && active.State == SiteLost:
		return &ReachError{Gap: CannotClose, Site: demoted}
	}
	return nil
}

// Loss is what a forced failover would lose.
type Loss struct {
	Writes       time.Duration // negative if unknown
	At           time.Time     // when Writes was measured
	Newest       time.Duration // like Writes if no disk returned to a recovery point; 0 if that is the same, or unknown
	SourceLost   bool          // Writes ends at the last contact; a site that is only cut off takes more
	Unreplicated int           // as in [Volumes]
	Uncopied     int           // as in [Volumes], but 0 while the target keeps catching up
	Newer        string        // as in [Copies]
	Excluded     int           // volumes with a broken or syncing replica, which Writes does not cover
	AtRisk       uint64        // the volumes of [fsm.DamageRisk], but 0 while the target keeps catching up
}

// Loss returns what a forced failover to the site would lose. It counts volumes, so it costs
// more than the rest of the outlook.
func (o Outlook) Loss() Loss {
	replication := o.forced.targetReplication()
	excluded := o.forced.excludedReplicas()
	loss := Loss{SourceLost: replication.SourceLost, Excluded: len(excluded.Named) + excluded.Unnamed}
	loss.Writes, loss.At = replication.Lacks()
	if newest, _ := o.forced.newestReplication().Lacks(); newest >= 0 && newest < loss.Writes {
		loss.Newest = max(newest, time.Millisecond)
	}
	loss.Newer, _ = o.forced.newerSite()
	if !replication.stalled() {
		loss.Unreplicated = o.forced.countLeftBehind()
		return loss
	}
	volumes := o.forced.countVolumes()
	loss.Unreplicated = volumes.Unreplicated
	loss.Uncopied = volumes.Uncopied
	loss.AtRisk = o.forced.damageRisk().Volumes
	return loss
}
