package drills

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/fsm"
)

// novaPatience bounds the list of all servers.
const novaPatience = 5 * time.Minute

// stragglers holds volumes or servers by id.
type stragglers map[string]fsm.Straggler

// forecast names what a forced failover would leave behind. The message says what it could not find out.
func (a *attempt) forecast(ctx context.Context) (message string, err error) {
	state := a.Log.Applied()
	replicated, staying := state.DrillScope(a.run.Cluster, a.run.Target, a.run.Drill.Asked)
	volumes, cut := a.stayingVolumes(state, staying), stragglers{}
	for _, id := range slices.Sorted(maps.Keys(volumes)) {
		for _, at := range state.Attachments(id) {
			if server := strings.ToLower(at.Instance); server != "" {
				cut[server] = fsm.Straggler{ID: short(server), Why: "its volume " + id + " stays behind"}
			}
		}
	}
	if err := a.askNova(ctx, state, slices.Concat(replicated, staying), cut); err != nil {
		message = "only attachments tell which servers would stay, because " + err.Error()
	}
	named, ofServers := volumes.named(), cut.named()
	for at := 0; at < max(len(named), len(ofServers)); at += fsm.MaxDrillBatch {
		err := a.report(ctx, fsm.ReportDrill{
			StayingVolumes: fsm.Stragglers{Count: len(volumes), Named: batchAt(named, at)},
			StayingServers: fsm.Stragglers{Count: len(cut), Named: batchAt(ofServers, at)},
		})
		if err != nil {
			return "", err
		}
	}
	return message, ctx.Err()
}

func (a *attempt) stayingVolumes(state *fsm.State, staying []string) stragglers {
	all := stragglers{}
	for _, id := range staying {
		v, _ := state.Volume(id)
		site, _ := state.LostAt(id)
		why := "its type is not replicated"
		if v.Replicated {
			why = "it has missed a failover"
		}
		all[id] = fsm.Straggler{ID: id, Name: v.Name, Why: short(why + ", so it stays at " + site)}
	}
	for _, v := range a.run.Drill.Volumes {
		if !v.Follows {
			all[v.ID] = fsm.Straggler{ID: v.ID, Name: v.Name, Why: v.Problem}
		}
	}
	return all
}

// askNova adds the servers of some volumes that cannot follow, and the names of the others.
func (a *attempt) askNova(ctx context.Context, state *fsm.State, volumes []string, cut stragglers) error {
	if a.Compute == nil {
		return errors.New("openstack.nova is not configured")
	}
	ctx, cancel := context.WithTimeout(ctx, novaPatience)
	defer cancel()
	plan, err := servers.Look(ctx, a.Compute, state, servers.Question{Cluster: a.run.Cluster, Target: a.run.Target, Forced: true})
	if err != nil {
		return fmt.Errorf("the question to Nova has failed: %w", err)
	}
	slices.Sort(volumes)
	for _, s := range plan.Servers {
		known, stays := cut[s.ID]
		if s.Outlook == servers.Blocked && slices.ContainsFunc(s.Volumes, func(id string) bool { _, ok := slices.BinarySearch(volumes, id); return ok }) {
			known.Why, stays = cmp.Or(known.Why, s.Obstacles[0].Message), true
		}
		if stays {
			cut[s.ID] = fsm.Straggler{ID: s.ID, Name: short(s.Name), Why: short(known.Why)}
		}
	}
	return nil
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
