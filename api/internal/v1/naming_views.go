package v1

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// The functions of this file add the name of the primary site to a view, and put it into the view's messages.

func nameIn(n client.Naming, messages ...*string) {
	for _, message := range messages {
		*message = n.NameSites(*message)
	}
}

func (v *clusterView) nameSites(n client.Naming) {
	v.Naming = n
	nameIn(n, &v.Error)

	for i := range v.Members {
		nameIn(n, &v.Members[i].Error, &v.Members[i].Reported.Error)
	}
	for i := range v.Sites {
		nameIn(n, &v.Sites[i].Aside.Message)
	}
	for i := range v.OldSites {
		nameIn(n, &v.OldSites[i].Message, &v.OldSites[i].Note)
	}
	for i := range v.Replication {
		nameIn(n, &v.Replication[i].Error)
	}

	if v.Promise != nil {
		for _, site := range v.Promise.Sites {
			for i := range site.Breaches {
				nameIn(n, &site.Breaches[i].Message)
			}
		}
	}
	for i := range v.GroupReplication {
		v.GroupReplication[i].Naming = n
		nameIn(n, &v.GroupReplication[i].Error)
	}
}

func nameOutlooks(n client.Naming, all []client.Outlook) {
	for i := range all {
		o := &all[i]
		nameIn(n, &o.Message, &o.Error, &o.Planned.WhyNot, &o.Forced.WhyNot, &o.Readiness.Message, &o.Loss.Message)
	}
}

func (v *failoverView) nameSites(n client.Naming) {
	v.Naming = n
	nameIn(n, &v.Error)
	for i := range v.Attempts {
		nameIn(n, &v.Attempts[i].Error)
	}
	for i := range v.Results.Volumes {
		nameIn(n, &v.Results.Volumes[i].Reason)
	}
	for i := range v.Members {
		nameIn(n, &v.Members[i].Error)
		for j := range v.Members[i].Reports {
			nameIn(n, &v.Members[i].Reports[j].Error)
		}
	}
}

func (v *planView) nameSites(n client.Naming) {
	v.Naming = n
	for i := range v.Checks {
		nameIn(n, &v.Checks[i].Value, &v.Checks[i].Message)
	}
}

func nameRun(n client.Naming, v *client.Run) {
	v.Naming = n
	nameIn(n, &v.Error)
	for i := range v.Steps {
		step := &v.Steps[i]
		nameIn(n, &step.Message, &step.WaitsFor)
		for j := range step.Attempts {
			nameIn(n, &step.Attempts[j].Error)
		}
	}
	nameChecks(n, v.Evidence)
}

// nameFindings covers the details that only the whole view of a drill has.
func nameFindings(n client.Naming, d *client.Drill) {
	nameIn(n, &d.CleanUpError)
	d.Warnings = slices.Clone(d.Warnings) // the state may share them
	for i := range d.Warnings {
		nameIn(n, &d.Warnings[i])
	}
	for _, named := range [][]client.Straggler{d.StayingVolumes.Named, d.StayingServers.Named, d.UnknownServers.Named} {
		for i := range named {
			nameIn(n, &named[i].Why)
		}
	}
}

func namePolicy(n client.Naming, v *client.AutoPolicy) {
	v.Naming = n
	nameIn(n, &v.Why, &v.Command, &v.WaitsFor)
	nameChecks(n, v.Checks)
	for i := range v.History {
		nameIn(n, &v.History[i].Why)
		nameChecks(n, v.History[i].Checks)
	}
}

func nameChecks(n client.Naming, checks []client.AutoCheck) {
	for i := range checks {
		nameIn(n, &checks[i].Message)
	}
}

func nameServerPlan(n client.Naming, v *client.ServerPlan) {
	v.Naming = n
	nameNotes(n, v.Warnings)
	for _, s := range v.Servers {
		nameNotes(n, s.Obstacles, s.Losses, s.Doubts)
	}
}

func nameNotes(n client.Naming, lists ...[]client.ServerNote) {
	for _, notes := range lists {
		for i := range notes {
			nameIn(n, &notes[i].Message, &notes[i].Remedy)
		}
	}
}
