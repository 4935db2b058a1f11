package servers

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Look asks Nova about the servers of a cluster, and judges each. It changes nothing.
func Look(ctx context.Context, nova Compute, state *fsm.State, q Question) (Plan, error) {
	survey, err := Ask(ctx, nova)
	if err != nil {
		return Plan{}, err
	}
	return survey.Look(ctx, state, q)
}

// Look is like the function [Look]. It asks Nova only about servers that its list has omitted.
func (v *Survey) Look(ctx context.Context, state *fsm.State, q Question) (Plan, error) {
	kind, early := fsm.RunFailover, len(q.With) > 0
	if q.Target == "" {
		open, _ := state.OpenRun(q.Cluster)
		kind, q.With = fsm.RunFollow, slices.Concat(q.With, open.Options.With)
	}
	j := judge{Question: q, Survey: v, state: state, forecast: true, early: early}
	p, _, err := j.plan(ctx, func(cluster string) []fsm.RunServer {
		return state.UnfinishedServers(cluster, kind, fsm.TimeOf(time.Now()))
	})
	return p, err
}

// plan judges the servers of all clusters of the question, and returns them in their order. The plan
// has only those of its own cluster.
func (j *judge) plan(ctx context.Context, recorded func(cluster string) []fsm.RunServer) (Plan, []*candidate, error) {
	j.chart()
	records, own := j.consumers(recorded)
	found, err := j.find(ctx, slices.Sorted(maps.Keys(own)))
	if err != nil {
		return Plan{}, nil, err
	}
	j.checkKeys(ctx, own)
	p := j.outline(own)
	j.left, p.UnknownLeave = resolve(j.Leave, found)
	var all []*candidate
	for _, s := range found {
		if s.State != Deleted {
			all = append(all, j.examine(s, records[s.ID]))
		} else if own[s.ID] {
			p.Others = append(p.Others, s.ID)
		}
	}
	if j.allot(all); len(j.twins) > 0 {
		p.Warnings = append(p.Warnings, Note{"twins", "the test instances of a drill use capacity until it ends: end it with `lockstep drills cancel`"})
	}
	down := hostSet{}
	for _, c := range all {
		if c.borrowed = !own[c.ID]; c.borrowed {
			continue
		}
		p.Servers = append(p.Servers, c.Verdict)
		if j.down(c.Host) {
			down[c.Host] = true
		}
	}
	p.DownHosts = down.sorted()
	return p, all, nil
}

// consumers returns the records of the unsettled servers. It also returns every server that is
// recorded or uses a volume of the question, with whether that is of its own cluster.
func (j *judge) consumers(recorded func(cluster string) []fsm.RunServer) (records map[string]fsm.RunServer, own map[string]bool) {
	records, own = map[string]fsm.RunServer{}, map[string]bool{}
	for _, cluster := range slices.Sorted(maps.Keys(j.routes)) {
		for _, r := range recorded(cluster) {
			if own[r.ID] = own[r.ID] || cluster == j.Cluster; !r.State.Settled() {
				records[r.ID] = merged(records[r.ID], r)
			}
		}
	}
	for a := range j.state.EveryAttachment(0) {
		if v, _ := j.state.Volume(a.VolumeID); a.Instance != "" && j.routes[clusterOf(&v)] != nil {
			id := strings.ToLower(a.Instance)
			own[id] = own[id] || clusterOf(&v) == j.Cluster
		}
	}
	return records, own
}

// outline returns a plan without its servers.
func (j *judge) outline(listed map[string]bool) Plan {
	away := j.awayHosts()
	p := Plan{Servers: []Verdict{}, UnknownHosts: j.hosts.unknown(j.LostHosts), NoSite: j.HostsOff && len(away) == 0, Warnings: j.warnings}
	p.From = j.routes[j.Cluster].from
	p.With = slices.DeleteFunc(slices.Sorted(maps.Keys(j.routes)), func(name string) bool { return name == j.Cluster })
	if j.assumes() {
		p.AssumedLost = away.sorted()
	}
	if p.NoSite {
		p.Warnings = append(p.Warnings, Note{"hosts_off", noSite})
	}
	if j.blind {
		p.Warnings = append(p.Warnings, unsited())
	}
	var staying []string
	for id, s := range j.servers {
		if _, ok := listed[id]; !ok && away[s.Host] {
			staying = append(staying, s.Name)
		}
	}
	if len(staying) > 0 && j.Target != "" {
		p.Warnings = append(p.Warnings, Note{"no_volumes", several(slices.Min(staying), len(staying)) + " would stay on the hosts of " +
			p.From + ", with no volume that fails over: see `openstack server list --all-projects --long`"})
	}
	return p
}

// allot sorts the servers, and gives them room in that order. Among equals the running ones come
// first, and then the large ones, which would not fit into what the small ones leave.
func (j *judge) allot(all []*candidate) {
	off := map[bool]int{false: 1}
	slices.SortStableFunc(all, func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), off[a.Running]-off[b.Running],
			cmp.Compare(b.server.Flavor.MemoryMB, a.server.Flavor.MemoryMB), cmp.Compare(a.Name, b.Name))
	})
	if j.cloud != nil {
		j.ledger = room.New(*j.cloud)
	}
	j.shelvable = map[string]*candidate{}
	for _, c := range all {
		if c.Outlook == Follows && len(c.Obstacles) == 0 && c.way != Evacuate && c.server.shelves() {
			j.shelvable[c.ID] = c
		}
	}
	for _, c := range all {
		j.conclude(c)
	}
	if j.twins = nil; slices.ContainsFunc(all, func(c *candidate) bool { return has(c.Obstacles, "no_room") }) {
		j.twins = slices.DeleteFunc(slices.Sorted(maps.Keys(j.servers)), func(id string) bool { return !j.state.IsTwin(id) })
	}
}

// resolve turns names into ids. An id wins, because any tenant can choose any name.
func resolve(names []string, found []*Server) (ids, unclear []string) {
	for _, name := range names {
		var matches []string
		for _, s := range found {
			if s.ID == name {
				matches = []string{s.ID}
				break
			}
			if s.Name == name {
				matches = append(matches, s.ID)
			}
		}
		if len(matches) == 1 {
			ids = append(ids, matches[0])
		} else {
			unclear = append(unclear, name)
		}
	}
	return ids, unclear
}
