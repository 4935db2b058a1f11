package drills

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// novaPatience bounds the list of all servers.
const novaPatience = 5 * time.Minute

// keysWithin bounds one question about keys, like any request to another node.
const keysWithin = 10 * time.Second

// stragglers holds the volumes or instances that a failover would leave behind, by ID.
type stragglers map[string]fsm.Straggler

// outlook is what a forced failover would or might leave behind.
type outlook struct {
	volumes, servers, unknown stragglers
	warnings                  []string // each has its cause before the first colon
}

// forecast is a dry run of the loss of the active site with its compute hosts. It reports what would stay behind.
func (a *attempt) forecast(ctx context.Context) (message string, err error) {
	state := a.Log.Applied()

	// Find the volumes that would stay behind, except those that have opted out.
	replicated, staying := state.DrillScope(a.run.Cluster, a.run.Target, a.run.Drill.Asked)
	optOuts := preflight.OptOutsOf(state)
	staying = slices.DeleteFunc(staying, func(id string) bool {
		v, _ := state.Volume(id)
		return optOuts.Has(&v)
	})
	o := outlook{volumes: a.stayingVolumes(state, staying), servers: stragglers{}, unknown: stragglers{}, warnings: missingSteps(state, a.run.Cluster)}
	a.addKeys(ctx, state, &o, replicated)

	// An instance stays behind with any of its volumes.
	for server, volume := range usersOf(state, slices.Sorted(maps.Keys(o.volumes))) {
		o.servers[server] = fsm.Straggler{ID: short(server), Why: short("its " + volume + " stays behind")}
	}

	// Nova may know of further blockers for the instances that use the cluster.
	users := usersOf(state, slices.Concat(replicated, staying))
	owners := a.diskOwners(state)
	for id := range owners {
		users[id] = cmp.Or(users[id], "disk")
	}
	if len(users) > 0 {
		plan, err := a.askNova(ctx, state)
		if err != nil {
			o.warnings = append(o.warnings, short("Nova could not be asked about "+explain.Count(len(users), "instance")+": "+err.Error()))
		}
		o.add(plan, users)
		if err == nil {
			o.addUnreplicated(plan, owners)
		}
	}

	if state.Supports(fsm.ReportDrill{Warnings: []string{""}}) != nil { // log format 3 has only the message
		if len(o.unknown) > 0 {
			o.warnings = append(o.warnings, "the readiness of "+explain.Count(len(o.unknown), "instance")+" is unknown: see lockstep instances list")
		}
		message, o.warnings, o.unknown = strings.Join(o.warnings, "; "), nil, nil
	}
	return message, cmp.Or(a.reportOutlook(ctx, o), ctx.Err())
}

// addKeys counts a volume as staying if its key would be unavailable at the target. It repeats the request for as
// long as the number of unchecked keys falls.
func (a *attempt) addKeys(ctx context.Context, state *fsm.State, o *outlook, drilled []string) {
	if preflight.NeedKeys(state, a.run.Cluster, "") == nil {
		return
	}
	var report preflight.KeyReport
	for left := math.MaxInt; ; left = len(report.Unchecked) + report.More {
		if report = a.Keys(ctx, a.run.Cluster, "", a.run.Target, keysWithin); len(report.Unchecked) == 0 || len(report.Unchecked)+report.More >= left {
			break
		}
	}
	for _, v := range report.Lacking {
		if v.Why = short(v.Why); slices.Contains(drilled, v.ID) {
			o.volumes[v.ID] = v
		}
	}
	if n := len(report.Unchecked) + report.More; n > 0 {
		o.warnings = append(o.warnings, "further keys may be out of reach: Barbican has not given those of "+explain.Count(n, "volume"))
	}
}

func (a *attempt) reportOutlook(ctx context.Context, o outlook) error {
	volumes, staying, unknown := o.volumes.named(), o.servers.named(), o.unknown.named()
	for at := 0; at < max(len(volumes), len(staying), len(unknown), 1); at += fsm.MaxDrillBatch {
		err := a.report(ctx, fsm.ReportDrill{
			StayingVolumes: fsm.Stragglers{Count: len(o.volumes), Named: batchAt(volumes, at)},
			StayingServers: fsm.Stragglers{Count: len(o.servers), Named: batchAt(staying, at)},
			UnknownServers: fsm.Stragglers{Count: len(o.unknown), Named: batchAt(unknown, at)},
			Warnings:       o.warnings[:min(len(o.warnings), fsm.MaxDrillBatch)],
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// usersOf returns the servers that use some volumes, each with the words for one of these, as in "volume ID".
func usersOf(state *fsm.State, volumes []string) map[string]string {
	users := map[string]string{}
	for _, id := range volumes {
		if v, _ := state.Volume(id); v.Disk != nil {
			users[v.Disk.Owner.ID] = "disk " + explain.VolumeName(&v)
		}
		for _, at := range state.Attachments(id) {
			if at.Instance != "" {
				users[strings.ToLower(at.Instance)] = "volume " + id
			}
		}
	}
	return users
}

// missingSteps names the steps of a failover that some member cannot start.
func missingSteps(state *fsm.State, cluster string) (warnings []string) {
	for _, st := range state.MissingSteps(cluster) {
		if st.Kind != fsm.StepDrill {
			warnings = append(warnings, short(explain.MissingStep(st)+": for the cause, type lockstep config validate there"))
		}
	}
	return warnings
}

func (a *attempt) stayingVolumes(state *fsm.State, staying []string) stragglers {
	all := stragglers{}
	for _, id := range staying {
		v, _ := state.Volume(id)
		site, _ := state.LostAt(id)
		why := "it is not replicated"
		if v.Replicated {
			why = "it has missed a failover"
		}
		all[id] = fsm.Straggler{ID: id, Name: short(explain.VolumeName(&v)), Why: short(why + ", so it stays at " + site)}
	}
	for _, v := range a.run.Drill.Volumes {
		if !v.Follows {
			all[v.ID] = fsm.Straggler{ID: v.ID, Name: v.Name, Why: v.Problem}
		}
	}
	return all
}

func (a *attempt) askNova(ctx context.Context, state *fsm.State) (instances.Plan, error) {
	if a.Compute == nil {
		return instances.Plan{}, errNoNova
	}
	ctx, cancel := context.WithTimeout(ctx, novaPatience)
	defer cancel()
	return instances.Look(ctx, a.Compute, state, instances.Question{Cluster: a.run.Cluster, Target: a.run.Target, Forced: true, SiteLost: true})
}

// add takes what a plan says about some servers.
func (o *outlook) add(plan instances.Plan, users map[string]string) {
	for _, note := range plan.Warnings {
		o.warnings = append(o.warnings, short(note.Message))
	}
	for _, s := range plan.Servers {
		because := func(why string) fsm.Straggler { return fsm.Straggler{ID: s.ID, Name: short(s.Name), Why: short(why)} }
		switch known, stays := o.servers[s.ID]; {
		case stays:
			o.servers[s.ID] = because(known.Why)
		case users[s.ID] == "":
		case s.Outlook == instances.Blocked:
			o.servers[s.ID] = because(s.Obstacles[0].Message)
		case s.Deletes():
			o.servers[s.ID] = because(s.Losses[0].Message)
		case s.Outlook == instances.Unknown:
			o.unknown[s.ID] = because(s.Doubts[0].Message)
		}
	}
}

// named returns as many as the log keeps.
func (all stragglers) named() (first []fsm.Straggler) {
	for _, id := range slices.Sorted(maps.Keys(all))[:min(len(all), fsm.MaxStragglers)] {
		first = append(first, all[id])
	}
	return first
}

func batchAt(all []fsm.Straggler, at int) []fsm.Straggler {
	return all[min(at, len(all)):min(at+fsm.MaxDrillBatch, len(all))]
}
