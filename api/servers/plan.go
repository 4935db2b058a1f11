package servers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Question describes the failover that servers are to follow. If a forced one names no lost host,
// the plan assumes that all hosts of the site are.
type Question struct {
	Cluster   string
	Target    string // empty: where the volumes are now
	Forced    bool
	LostHosts []string
	Leave     []string // ids, or names that only one of the servers has

	HostsOff bool     // all compute hosts of the site that is left are lost
	With     []string // the other clusters that leave the site; their servers need room too
	SiteLost bool     // in place of With: all clusters whose site has the same hosts
}

// Plan says what would happen to the servers that use a cluster's volumes.
type Plan struct {
	Servers      []Verdict `json:"servers"`                 // in the order in which they move
	DownHosts    []string  `json:"down_hosts,omitempty"`    // down with some of the servers, and not named as lost
	UnknownHosts []string  `json:"unknown_hosts,omitempty"` // named as lost, and unknown to Nova
	UnknownLeave []string  `json:"unknown_leave,omitempty"` // these match no server, or several
	Others       []string  `json:"others,omitempty"`        // consumers that Nova does not know

	From        string   `json:"from,omitempty"`         // the site that the servers leave
	With        []string `json:"with,omitempty"`         // the other clusters that leave it
	AssumedLost []string `json:"assumed_lost,omitempty"` // the hosts of the site, if nobody has named them as lost
	NoSite      bool     `json:"no_site,omitempty"`      // HostsOff names no host
	Warnings    []Note   `json:"warnings,omitempty"`     // about the whole plan
}

// The outlooks of a server.
const (
	Follows = "follows"
	Current = "current" // it needs no new connection
	Left    = "left"    // by the operator's wish
	Blocked = "blocked"
	Unknown = "unknown" // a run tries it; Doubts says why that may fail
)

// Verdict says whether a server can follow, and how.
type Verdict struct {
	ID        string   `json:"id"`
	Name      string   `json:"name"`
	Project   string   `json:"project"`
	Host      string   `json:"host"`
	Status    string   `json:"status"`
	Priority  int64    `json:"priority"` // the highest moves first
	Running   bool     `json:"running"`
	Volumes   []string `json:"volumes"`       // those in the cluster
	Way       string   `json:"way,omitempty"` // evacuate, shelve or migrate
	Outlook   string   `json:"outlook"`
	Obstacles []Note   `json:"obstacles,omitempty"`
	Losses    []Note   `json:"losses,omitempty"`
	Doubts    []Note   `json:"doubts,omitempty"`
	NewHost   string   `json:"new_host,omitempty"` // empty if Nova's scheduler chooses
	NewZone   string   `json:"new_zone,omitempty"` // of NewHost
}

// Note is an obstacle, a loss, a doubt or a warning.
type Note struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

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
	kind := fsm.RunFailover
	if q.Target == "" {
		open, _ := state.OpenRun(q.Cluster)
		kind, q.With = fsm.RunFollow, slices.Concat(q.With, open.Options.With)
	}
	j := judge{Question: q, Survey: v, state: state, forecast: true}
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
	j.allot(all)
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

// Count returns how many servers have an outlook.
func (p Plan) Count(outlook string) (n int) {
	for i := range p.Servers {
		if p.Servers[i].Outlook == outlook {
			n++
		}
	}
	return n
}

// Refusal returns why a planned failover must not begin, or nil.
func (p Plan) Refusal() error {
	if err := p.Mistake(); err != nil {
		return err
	}
	blocked := slices.DeleteFunc(slices.Clone(p.Servers), func(v Verdict) bool { return v.Outlook != Blocked })
	if len(blocked) == 0 {
		return nil
	}
	v := blocked[0]
	return fmt.Errorf("%s cannot follow: %s; or leave it behind with --leave %s", several(cmp.Or(v.Name, v.ID), len(blocked)), v.Obstacles[0].Message, v.ID)
}

const noSite = "--hosts-off names no host, because the site has none of its own: name them with --lost-host, and set compute_hosts of the backend"

// Mistake returns an error if the question names a host or a server that Nova does not have.
func (p Plan) Mistake() error {
	switch {
	case len(p.UnknownHosts) > 0:
		return fmt.Errorf("--lost-host %q is not a compute host: take the name from `openstack compute service list`", p.UnknownHosts[0])
	case p.NoSite:
		return errors.New(noSite)
	case len(p.UnknownLeave) > 0:
		return fmt.Errorf("--leave %q matches no server of the cluster, or several: take the id from `lockstep servers list`", p.UnknownLeave[0])
	}
	return nil
}

// several names the first of n servers.
func several(first string, n int) string {
	if n == 1 {
		return fmt.Sprintf("server %.64q", first)
	}
	return fmt.Sprintf("server %.64q (and %d more)", first, n-1)
}
