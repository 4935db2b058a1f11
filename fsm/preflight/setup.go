package preflight

import "slices"

// SetupSchedule is the code of a [SetupFault] for mirror snapshots that are missing, or too rare for the
// RPO target. The driver protocol defines the codes.
const SetupSchedule = "schedule"

// SetupFault is a mistake in the storage's configuration that prevents replication to a site.
type SetupFault struct {
	Code      string
	BackendID string // the site that cannot receive, or whose setting is wrong
	Message   string
	Remedy    string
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
