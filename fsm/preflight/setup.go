package preflight

import "slices"

// The codes of a [SetupFault] that have their own effects or wording. The driver protocol defines the codes.
const (
	SetupSchedule       = "schedule"         // mirror snapshots are missing, or too rare for the RPO target
	SetupPoolFull       = "pool_full"        // the site accepts no writes
	SetupPoolNearlyFull = "pool_nearly_full" // it still does
	SetupMirrorStalled  = "mirror_stalled"   // the site's mirror daemon runs, but makes no progress
	SetupUnreadable     = "unreadable"       // the site cannot read some of its replicas
	SetupEmptySite      = "empty_site"       // the storage answers, but holds no site
	SetupJournalGrowth  = "journal_growth"   // journals will soon fill the site's pool; the agent adds this one
)

// SetupFault is a problem of the storage's configuration or capacity that prevents replication to a
// site, or soon will.
type SetupFault struct {
	Code      string
	BackendID string // the site that cannot receive, or whose setting is wrong
	Message   string
	Remedy    string
}

// IsEarlyWarning reports whether the fault hinders neither replication nor a failover yet.
func (f SetupFault) IsEarlyWarning() bool {
	return f.Code == SetupPoolNearlyFull || f.Code == SetupJournalGrowth
}

// isMisconfiguration reports whether the fault explains a broken link better than the driver's report
// on each replica does.
func (f SetupFault) isMisconfiguration() bool {
	return !f.IsEarlyWarning() && f.Code != SetupMirrorStalled && f.Code != SetupUnreadable && f.Code != SetupEmptySite
}

// IsFull reports whether a recent measurement has found a full pool at a site.
func (e Evidence) IsFull(site string) bool {
	reportsFull := func(f SetupFault) bool { return f.Code == SetupPoolFull && f.BackendID == site }
	return slices.ContainsFunc(e.Measured, func(m Measurement) bool {
		return !e.stale(m) && slices.ContainsFunc(m.SetupFaults, reportsFull)
	})
}

// SetupFaults returns the faults of all sites, as a member has last seen them.
func (e Evidence) SetupFaults() []SetupFault {
	var all []SetupFault
	for _, m := range e.Measured {
		all = append(all, m.SetupFaults...)
	}
	return all
}

// Setup holds the setup faults of the two sites of a failover. With a fault at From, the failover
// may work, but leaves the cluster without replication.
type Setup struct {
	From   string
	Faults []SetupFault
}

func (s Setup) warns() bool       { return len(s.Faults) > 0 }
func (Setup) fingerprint() string { return "" }

func (s subject) checkSetup() Finding {
	elsewhere := func(f SetupFault) bool { return f.BackendID != s.From && f.BackendID != s.To }
	return onlyIfWarning(Setup{From: s.From, Faults: slices.DeleteFunc(s.SetupFaults(), elsewhere)})
}
