package v1

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// drillView returns a drill as lists show it, without its volumes.
func drillView(r *fsm.Run, naming client.Naming) *client.Drill {
	d, totals := r.Drill, r.Drill.Totals()
	v := &client.Drill{
		Asked: client.DrillOptions{Project: d.Asked.Project, Group: d.Asked.Group, Sample: d.Asked.Sample, Keep: explain.Span(d.Asked.Keep)},
		From:  r.From, Scheduled: d.Scheduled, MaxLoss: explain.Span(d.MaxLoss), Passed: r.Passed(),
		Chosen: d.Chosen, Tested: totals.Tested, Failed: totals.Failed, KeptUntil: r.KeptUntil().Time(),
		CleanUpError: explain.NamedRefusal(r.CleanUpError(), naming),
		Operator:     d.Operator, Oldest: explain.Lag(totals.Oldest), Abridged: d.Abridged != nil, Alike: d.Alike,
	}

	if d.Drillable.Total > 0 { // a later attempt may have tested volumes that are gone since
		v.Drillable = max(d.Drillable.Total, totals.Tested)
		v.DrillableDisks = d.Drillable.Disks
	}
	v.Asked.Point = d.Asked.Before.Time()
	v.StayingVolumes.Count, v.StayingServers.Count = d.StayingVolumes.Count, d.StayingServers.Count
	v.UnknownServers.Count, v.Warnings = d.UnknownServers.Count, drillWarnings(r)

	if b := d.Boot; b != nil {
		v.Boot = &client.DrillBoot{Network: b.Network, Expect: b.Expect, Timeout: explain.Span(b.Within)}
		for _, t := range b.Twins {
			v.Boot.Servers, v.Twins = append(v.Boot.Servers, t.Server), append(v.Twins, twinView(t))
		}
	}
	return v
}

// drillWarnings includes the message of the dry-run step, which is where log format 3 keeps the warnings.
func drillWarnings(r *fsm.Run) []string {
	all := slices.Clone(r.Drill.Warnings)
	for _, st := range r.Steps {
		switch {
		case st.Kind != fsm.StepForecast:
		case st.Message != "":
			all = append(all, st.Message)
		case st.State != fsm.StepDone && r.Passed():
			all = append(all, "it has no dry run")
		}
	}
	return all
}

func twinView(t fsm.Twin) client.Twin {
	v := client.Twin{Server: t.Server, Name: t.Name, ID: t.ID, Host: t.Host, State: client.TwinUnstarted, Problem: t.Problem}
	after := func(at fsm.Time) string { return max(at.Sub(t.ReservedAt), 0).Round(100 * time.Millisecond).String() }
	if t.StartedAt != 0 {
		v.State, v.StartedAfter = client.TwinStarted, after(t.StartedAt)
	}
	if t.ReadyAt != 0 {
		v.State, v.ReadyAfter = client.TwinReady, after(t.ReadyAt)
	}
	if t.Problem != "" {
		v.State = client.TwinFailed
	}
	return v
}

// addFindings adds what lists leave out. The volumes that have failed come first.
func addFindings(v *client.Drill, d *fsm.Drill) {
	for _, failed := range []bool{true, false} {
		for _, one := range d.Volumes {
			if failed == (one.Problem != "") {
				v.Volumes = append(v.Volumes, client.DrilledVolume{
					ID: one.ID, Name: one.Name, Location: one.Location, Follows: one.Follows, Copied: one.Copied, Writable: one.Writable,
					Equal: one.Equal, Compared: one.Compared, Age: explain.Lag(one.Age), Problem: one.Problem, PointAt: one.PointAt.Time(),
				})
			}
		}
	}
	v.StayingVolumes.Named, v.StayingServers.Named = namedIn(d.StayingVolumes), namedIn(d.StayingServers)
	v.UnknownServers.Named = namedIn(d.UnknownServers)
}

func namedIn(all fsm.Stragglers) (named []client.Straggler) {
	for _, s := range all.Named {
		named = append(named, client.Straggler(s))
	}
	return named
}

// lastDrill returns the newest drill of a cluster, or nil.
func (t viewContext) lastDrill(cluster string) *client.Run {
	for r := range t.Drills(cluster) {
		return new(t.audience().view(&r))
	}
	return nil
}

// promise returns the RPO target and drill schedule of a cluster, and how each site meets them. It returns nil for a
// cluster that has neither these nor a drill.
func (t viewContext) promise(cl *fsm.Cluster) *client.Promise {
	if !preflight.TracksCompliance(t.State, cl.Name) {
		return nil
	}
	v := &client.Promise{
		MaxLoss: explain.Span(cl.Promise.MaxLoss), DrillEvery: explain.Span(cl.Promise.Every), Sample: cl.Promise.Sample,
		SetBy: cl.Promise.SetBy, SetAt: cl.Promise.SetAt.Time(), Sites: []client.Standing{},
	}
	naming := web.NamingOf(t.State, cl.Name)
	for _, p := range preflight.CheckCompliance(t.State, cl, t.measured(cl.Name)) {
		site := client.Standing{BackendID: p.Target, Passed: p.Passed, PassedAt: p.PassedAt.Time(), Failed: p.Failed, NextAt: p.DueAt.Time()}
		if r, ok := t.Run(p.Passed); ok {
			site.Caveat = advice.Caveat(t.audience().view(&r).Drill)
		}
		for _, b := range p.Breaches {
			site.Breaches = append(site.Breaches, client.Breach{Kind: string(b), Message: explain.Breach(p, b, naming)})
		}
		v.Sites = append(v.Sites, site)
	}
	return v
}
