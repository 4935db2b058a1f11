package advice

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Site is the condition of one site of a cluster.
type Site struct {
	client.Naming

	Name  string // its backend ID
	InUse bool
	Lost  bool // it is the active site, and no member reaches it
	Level Level
	State string // one of the words below, or the state of its [client.Outlook] or [client.OldSite]

	// Mode is the mode in which a failover to the site can work: planned if both can, and empty
	// if neither can.
	Mode string

	// Ready says Mode in words, and More what a forced failover loses. Ready is zero for the
	// active site.
	Ready  Sentence
	WhyNot string // why no failover to the site can work; empty if one can, or if the node does not say

	Lag   string // how far the site is behind the last write; empty if unknown
	Newer string // a third site that has newer data
	Error string // the driver's words for a problem of this target

	Measured *client.Replication // nil if the answering node knows no measurement
}

// Label returns the site for a command or a table.
func (s Site) Label() string { return s.SiteLabel(s.Name) }

// InProse returns the site for a sentence.
func (s Site) InProse() string { return s.SiteName(s.Name) }

// Phrase is [Site.InProse] with the noun "site".
func (s Site) Phrase() string { return s.SitePhrase(s.Name) }

// Words for the state of a site that the API does not have.
const (
	// This is the active site, and it is working.
	siteInUse = "in use"

	// On the active site: the cluster is held to prevent split brain. On a former primary: the site is demoted.
	siteClosed = "closed"

	// The former primary responds, but is not demoted yet. It stays so while its storage cannot read one of the volumes.
	siteNotDemoted = "not demoted"
)

// Sites returns the sites of a cluster, the primary first.
func Sites(cl client.Cluster) (sites []Site) {
	for _, name := range SiteNames(cl) {
		s := Site{Naming: cl.Naming, Name: name, InUse: name == cl.ActiveBackendID}
		if cl.Move != "" {
			sites = append(sites, s.duringCinderMigration())
			continue
		}
		i := slices.IndexFunc(cl.Replication, func(r client.Replication) bool { return r.BackendID == name })
		if i >= 0 {
			s.Measured = &cl.Replication[i]
		}
		o := s.outlook(cl)
		s.Lost = o.State == client.SiteLost
		s.Level, s.State = s.condition(cl, o.State)
		if !s.InUse {
			s = s.asTarget(o).withOpenRunNote(cl.Run)
		}
		sites = append(sites, s)
	}
	return sites
}

// SiteNames returns the backend IDs of the sites of a cluster, the primary first.
func SiteNames(cl client.Cluster) []string {
	names := []string{fsm.DefaultBackendID}
	for _, name := range append(slices.Clone(cl.Targets), cl.ActiveBackendID) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// InactiveSites is [SiteNames] without the active site.
func InactiveSites(cl client.Cluster) []string {
	return filter(SiteNames(cl), func(name string) bool { return name != cl.ActiveBackendID })
}

// SiteLabels returns the sites of a cluster as a user types them, the primary first.
func SiteLabels(cl client.Cluster) []string { return cl.SiteLabels(SiteNames(cl)) }

// HasSite reports whether a cluster has a site with this name or ID.
func HasSite(cl client.Cluster, site string) bool {
	return slices.Contains(SiteNames(cl), cl.SiteID(site))
}

// CommonNaming returns the naming on which some clusters agree, or else none.
func CommonNaming(clusters []client.Cluster) client.Naming {
	if len(clusters) == 0 || slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return cl.Naming != clusters[0].Naming }) {
		return client.Naming{}
	}
	return clusters[0].Naming
}

// outlook returns the node's assessment of the site's readiness.
func (s Site) outlook(cl client.Cluster) client.Outlook {
	if o, ok := find(cl.Outlook, func(o client.Outlook) bool { return o.BackendID == s.Name }); ok {
		return o
	}
	return s.measuredOutlook(cl)
}

// measuredOutlook judges a site by its measurement, for a cluster that was read without its outlook.
func (s Site) measuredOutlook(cl client.Cluster) client.Outlook {
	o := client.Outlook{State: client.SiteUnknown}
	switch {
	case s.InUse && !cl.Down():
		o.State = client.SiteWorking
	case s.InUse || s.Measured == nil: // the state stays unknown
	case !s.Measured.Reachable:
		return client.Outlook{State: client.SiteAway}
	case s.Measured.Healthy:
		o.State = client.SiteFollowing
	case !s.Measured.Untold:
		o.State = client.SiteBehind
	}
	o.Planned.Possible = !cl.Down() && o.State != client.SiteBehind && !slices.Contains(cl.NotReady, s.Name)
	o.Forced.Possible = o.Planned.Possible || (cl.Down() && cl.Way() == s.Name)
	return o
}

// condition returns the level and the word for the state of an outlook.
func (s Site) condition(cl client.Cluster, state string) (Level, string) {
	former, wasPrimary := findFormerPrimary(cl, s.Name)
	switch {
	case state == client.SiteLost || state == client.SiteFailing || state == client.SiteAway:
		return Bad, state
	case s.InUse && cl.Held:
		return Bad, siteClosed
	case state == client.SiteWorking:
		return Good, siteInUse
	case former.State == client.OldSiteUnreachable && state == client.SiteBehind:
		return Warn, siteNotDemoted
	case wasPrimary:
		return formerPrimaryLevel(former), former.State
	case state == client.SiteFollowing || state == client.SiteStandby:
		return Good, state
	case state == client.SiteBehind:
		return Warn, state
	}
	return Unknown, state
}

func (s Site) hasBrokenReplicas() bool { return s.Measured != nil && s.Measured.Replicas.Broken > 0 }

// asTarget adds whether a failover to the site can work, and what it would lose.
func (s Site) asTarget(o client.Outlook) Site {
	level := Warn // a failover can start, but the copy may be old

	// A standby is never ready, because it has no source to replicate. Only its replicas count.
	impaired := o.Readiness.State == client.TargetNotReady
	if o.State == client.SiteStandby {
		impaired = s.hasBrokenReplicas()
	}
	if s.Level == Good && !impaired {
		level = Good
	}

	switch {
	case o.Planned.Possible:
		s.Mode = client.Planned
		s.Ready = Sentence{Level: level, Text: plannedWord(o.Readiness)}
	case o.Forced.Possible:
		s.Mode = client.Forced
		s.Ready = say(level, readyForcedOnly)
	default:
		s.Ready = say(Warn, "not ready")
		s.WhyNot = o.Forced.WhyNot
	}

	// Once the active site is lost, a measurement repeats that site's error, and its lag grows without writes.
	if o.State == client.SiteStandby {
		s.Lag = o.Loss.Lag
	} else if s.Measured != nil {
		s.Lag = s.Measured.Lag
		s.Error = s.Measured.Error
	}

	s.Newer = o.Loss.Newer
	if o.Loss.Message != "" {
		s.Ready.More = "a forced failover loses " + o.Loss.Message
		if o.State == client.SiteBehind && o.Planned.Possible {
			// This is normal just after a planned failover, and must not read as if that had lost writes.
			s.Ready.More = "until this site has synced, " + s.Ready.More + "; a planned one syncs first"
		}
	}
	return s
}

// withOpenRunNote explains why a healthy target is "forced only" during a run, so that no operator gives up
// writes for that reason.
func (s Site) withOpenRunNote(r *client.Run) Site {
	if r != nil && !r.Finished() && s.Mode == client.Forced && s.State == client.SiteFollowing {
		s.Ready.More = join("; ", "for a planned failover, first let the open run end", s.Ready.More)
	}
	return s
}

// During returns the site with its part in a running failover. No other failover can start, so
// Ready is zero.
func (s Site) During(f client.Failover) Site {
	s.Mode = ""
	s.Ready = Sentence{}
	s.WhyNot = ""
	switch {
	case f.Phase == client.PhaseSwitching || s.Lost:
	case s.Name == f.From:
		s.Level = Warn
		s.State = "closed for the switch"
	case s.Name == f.Target && f.Phase == client.PhaseDraining:
		s.Level = Busy
		s.State = "next"
	case s.Name == f.Target:
		s.Level = Busy
		s.State = "becoming writable"
	}
	return s
}

// OldSites describes the former primaries and the quarantined copies of a cluster. A former primary that is
// still writable is Bad, because of the risk of split brain.
func OldSites(cl client.Cluster) (all []Sentence) {
	for _, old := range cl.OldSites {
		if old.State == client.OldSiteClosed {
			old.Message = keptData(cl, old.BackendID, old.Message)
		}
		all = append(all, say(formerPrimaryLevel(old), "%s: %s", cl.Name, old.Message))
	}
	for _, s := range cl.Sites {
		if s.Aside.Copies > 0 {
			all = append(all, say(Warn, "%s: %s", cl.Name, keptData(cl, s.BackendID, s.Aside.Message)))
		}
	}
	return all
}

func formerPrimaryLevel(old client.OldSite) Level {
	if old.State == client.OldSiteOpen {
		return Bad
	}
	return Warn
}

// IsActiveSiteLost reports whether no member reaches the cluster's active site.
func IsActiveSiteLost(cl client.Cluster) bool {
	return slices.ContainsFunc(cl.Outlook, func(o client.Outlook) bool { return o.State == client.SiteLost })
}

// OutlookOf returns what the node says about a site. It is zero for a cluster that was read without its outlook.
func OutlookOf(cl client.Cluster, site string) client.Outlook {
	o, _ := find(cl.Outlook, func(o client.Outlook) bool { return o.BackendID == site })
	return o
}

// siteNamed returns one of [Sites], or zero.
func siteNamed(cl client.Cluster, name string) Site {
	site, _ := find(Sites(cl), func(s Site) bool { return s.Name == name })
	return site
}

// Naming returns the naming for the sites of the nodes.
func (q Quorum) Naming() client.Naming {
	if len(q.peers) == 0 {
		return client.Naming{}
	}
	return q.peers[0].Naming
}
