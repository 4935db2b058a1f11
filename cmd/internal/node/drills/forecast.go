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

// novaListTimeout limits the time for listing all instances.
const novaListTimeout = 5 * time.Minute

// keyCheckTimeout limits one check of encryption keys, like any request to another node.
const keyCheckTimeout = 10 * time.Second

// stragglers holds the volumes or instances that a failover would leave behind, by ID.
type stragglers map[string]fsm.Straggler

// outlook is what a forced failover would or might leave behind.
type outlook struct {
	volumes, servers, unknown stragglers
	warnings                  []string // each has its cause before the first colon
}

// forecast is a dry run of the loss of the active site with its compute hosts. It reports what would stay behind.
func (a *attempt) forecast(ctx context.Context) error {
	state := a.Log.Applied()

	// Find the volumes that would stay behind, except those that have opted out.
	replicated, staying := state.DrillScope(a.run.Cluster, a.run.Target, a.run.Drill.Asked)
	optOuts := preflight.OptOutsOf(state)
	staying = slices.DeleteFunc(staying, func(id string) bool {
		v, _ := state.Volume(id)
		return optOuts.Has(&v)
	})
	o := outlook{
		volumes:  a.stayingVolumes(state, staying),
		servers:  stragglers{},
		unknown:  stragglers{},
		warnings: missingSteps(state, a.run.Cluster),
	}
	a.addMissingKeys(ctx, state, &o, replicated)

	// An instance stays behind with any of its volumes.
	for server, volume := range instancesUsing(state, slices.Sorted(maps.Keys(o.volumes))) {
		o.servers[server] = fsm.Straggler{ID: short(server), Why: short("its " + volume + " stays behind")}
	}

	// Nova may know of further blockers for the instances that use the cluster.
	users := instancesUsing(state, slices.Concat(replicated, staying))
	owners := a.diskOwners(state)
	for id := range owners {
		users[id] = cmp.Or(users[id], "disk")
	}
	if len(users) > 0 {
		plan, err := a.askNova(ctx, state)
		if err != nil {
			o.warnings = append(o.warnings, short("Nova could not be asked about "+explain.Count(len(users), "instance")+": "+err.Error()))
		}
		o.addPlan(plan, users)
		if err == nil {
			o.addUnreplicated(plan, owners)
		}
	}

	reportErr := a.reportOutlook(ctx, o)
	return cmp.Or(reportErr, ctx.Err())
}

// addMissingKeys counts a volume as staying if its key would be unavailable at the target. It repeats the request
// for as long as the number of unchecked keys falls.
func (a *attempt) addMissingKeys(ctx context.Context, state *fsm.State, o *outlook, drilled []string) {
	if preflight.NeedKeys(state, a.run.Cluster, "") == nil {
		return
	}

	var report preflight.KeyReport
	unchecked := math.MaxInt
	for {
		uncheckedBefore := unchecked
		report = a.Keys(ctx, a.run.Cluster, "", a.run.Target, keyCheckTimeout)
		unchecked = len(report.Unchecked) + report.More
		if len(report.Unchecked) == 0 || unchecked >= uncheckedBefore {
			break
		}
	}

	for _, v := range report.Lacking {
		v.Why = short(v.Why)
		if slices.Contains(drilled, v.ID) {
			o.volumes[v.ID] = v
		}
	}
	if unchecked > 0 {
		o.warnings = append(o.warnings, "further keys may be out of reach: Barbican has not given those of "+explain.Count(unchecked, "volume"))
	}
}

// reportOutlook writes the outlook to the Raft log in batches. It writes one batch even if nothing stays behind.
func (a *attempt) reportOutlook(ctx context.Context, o outlook) error {
	volumes, staying, unknown := o.volumes.named(), o.servers.named(), o.unknown.named()
	end := max(len(volumes), len(staying), len(unknown), 1)
	for offset := 0; offset < end; offset += fsm.MaxDrillBatch {
		err := a.report(ctx, fsm.ReportDrill{
			StayingVolumes: fsm.Stragglers{Count: len(o.volumes), Named: batchAt(volumes, offset)},
			StayingServers: fsm.Stragglers{Count: len(o.servers), Named: batchAt(staying, offset)},
			UnknownServers: fsm.Stragglers{Count: len(o.unknown), Named: batchAt(unknown, offset)},
			Warnings:       o.warnings[:min(len(o.warnings), fsm.MaxDrillBatch)],
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// instancesUsing maps each instance that uses any of the volumes to a label for one of them, such as "volume ID".
func instancesUsing(state *fsm.State, volumes []string) map[string]string {
	users := map[string]string{}
	for _, id := range volumes {
		if v, _ := state.Volume(id); v.Disk != nil {
			users[v.Disk.Owner.ID] = "disk " + explain.VolumeName(&v)
		}
		for _, attachment := range state.Attachments(id) {
			if attachment.Instance != "" {
				users[strings.ToLower(attachment.Instance)] = "volume " + id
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

// stayingVolumes gives the reason for each staying volume, and adds the drilled volumes that would not fail over.
func (a *attempt) stayingVolumes(state *fsm.State, staying []string) stragglers {
	all := stragglers{}
	naming := explain.NamingOf(state, a.run.Cluster)
	for _, id := range staying {
		v, _ := state.Volume(id)
		site, _ := state.LostAt(id)
		why := "it is not replicated"
		if v.Replicated {
			why = "it has missed a failover"
		}
		why += ", so it stays at " + naming.SiteName(site)
		all[id] = fsm.Straggler{ID: id, Name: short(explain.VolumeName(&v)), Why: short(why)}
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
	ctx, cancel := context.WithTimeout(ctx, novaListTimeout)
	defer cancel()
	return instances.Look(ctx, a.Compute, state, instances.Question{Cluster: a.run.Cluster, Target: a.run.Target, Forced: true, SiteLost: true})
}

// addPlan adds the warnings of a recovery plan, and its problems with the instances in users.
func (o *outlook) addPlan(plan instances.Plan, users map[string]string) {
	for _, note := range plan.Warnings {
		o.warnings = append(o.warnings, short(note.Message))
	}
	for _, s := range plan.Servers {
		withReason := func(why string) fsm.Straggler {
			return fsm.Straggler{ID: s.ID, Name: short(s.Name), Why: short(why)}
		}

		known, staysWithVolume := o.servers[s.ID]
		switch {
		case staysWithVolume:
			// Keep the reason, and add the name from Nova.
			o.servers[s.ID] = withReason(known.Why)
		case users[s.ID] == "":
			// The instance uses none of the volumes in question.
		case s.Outlook == instances.Blocked:
			o.servers[s.ID] = withReason(s.Obstacles[0].Message)
		case s.Deletes():
			o.servers[s.ID] = withReason(s.Losses[0].Message)
		case s.Outlook == instances.Unknown:
			o.unknown[s.ID] = withReason(s.Doubts[0].Message)
		}
	}
}

// named returns the first stragglers in the order of their IDs, as many as the Raft log keeps.
func (all stragglers) named() (first []fsm.Straggler) {
	ids := slices.Sorted(maps.Keys(all))
	count := min(len(ids), fsm.MaxStragglers)
	for _, id := range ids[:count] {
		first = append(first, all[id])
	}
	return first
}

// batchAt returns the batch that starts at offset. Beyond the end of the list, the batch is empty.
func batchAt(all []fsm.Straggler, offset int) []fsm.Straggler {
	start := min(offset, len(all))
	end := min(offset+fsm.MaxDrillBatch, len(all))
	return all[start:end]
}
