package servers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Question describes the failover that servers are to follow.
type Question struct {
	Cluster   string
	Target    string // empty: where the volumes are now
	Forced    bool
	LostHosts []string
	Leave     []string // ids, or names that only one of the servers has
}

// Plan says what would happen to the servers that use a cluster's volumes.
type Plan struct {
	Servers      []Verdict `json:"servers"`                 // in the order in which they move
	DownHosts    []string  `json:"down_hosts,omitempty"`    // down with some of the servers, and not named as lost
	UnknownHosts []string  `json:"unknown_hosts,omitempty"` // named as lost, and unknown to Nova
	UnknownLeave []string  `json:"unknown_leave,omitempty"` // these match no server, or several
	Others       []string  `json:"others,omitempty"`        // consumers that Nova does not know
}

// The outlooks of a server.
const (
	Follows = "follows"
	Current = "current" // it needs no new connection
	Left    = "left"    // by the operator's wish
	Blocked = "blocked"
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
}

// Note is an obstacle or a loss.
type Note struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// Look asks Nova about the servers of a cluster, and judges each. It changes nothing.
func Look(ctx context.Context, nova Compute, state *fsm.State, q Question) (Plan, error) {
	j := judge{Question: q, state: state}
	if err := j.hosts.read(ctx, nova, time.Now()); err != nil {
		return Plan{}, err
	}
	kind := fsm.RunFailover
	if q.Target == "" {
		kind = fsm.RunFollow
	}
	records := byID(state.UnfinishedServers(q.Cluster, kind, fsm.TimeOf(time.Now())))
	found, _, err := find(ctx, nova, consumers(state, q.Cluster, records))
	if err != nil {
		return Plan{}, err
	}
	return j.plan(found, records), nil
}

// consumers returns the ids of the recorded servers, and of all that use a cluster's volumes.
func consumers(state *fsm.State, cluster string, records map[string]fsm.RunServer) []string {
	ids := slices.Collect(maps.Keys(records))
	for a := range state.EveryAttachment(0) {
		if v, _ := state.Volume(a.VolumeID); a.Instance != "" && clusterOf(&v) == cluster {
			ids = append(ids, strings.ToLower(a.Instance))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// find returns a server for each id, and Nova's time. Nova's list silently omits a cell that is
// down, so only the answer for a single server proves that it does not exist.
func find(ctx context.Context, nova Compute, sorted []string) ([]Server, time.Time, error) {
	listed, at, err := nova.Servers(ctx, time.Time{})
	if err != nil {
		return nil, at, fmt.Errorf("list servers: %w", err)
	}
	found := make([]Server, len(sorted))
	for _, s := range listed {
		if i, ok := slices.BinarySearch(sorted, s.ID); ok {
			found[i] = s
		}
	}
	var missing []*Server
	for i, id := range sorted {
		if found[i].ID == "" {
			found[i] = Server{ID: id, State: unknown, Status: "UNKNOWN"}
			missing = append(missing, &found[i])
		}
	}
	each(missing, func(s *Server) {
		if got, err := nova.Server(ctx, s.ID); err == nil {
			*s = got
		}
	})
	return found, at, ctx.Err()
}

func (j *judge) plan(found []Server, records map[string]fsm.RunServer) Plan {
	p := Plan{Servers: []Verdict{}, UnknownHosts: j.hosts.unknown(j.LostHosts)}
	j.left, p.UnknownLeave = resolve(j.Leave, found)
	for _, s := range found {
		if s.State == Deleted {
			p.Others = append(p.Others, s.ID)
			continue
		}
		p.Servers = append(p.Servers, j.verdict(&s, records[s.ID]))
		if j.down(s.Host) && !slices.Contains(p.DownHosts, s.Host) {
			p.DownHosts = append(p.DownHosts, s.Host)
		}
	}
	slices.Sort(p.DownHosts)
	slices.SortStableFunc(p.Servers, func(a, b Verdict) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Name, b.Name))
	})
	return p
}

// resolve turns names into ids. An id wins, because any tenant can choose any name.
func resolve(names []string, found []Server) (ids, unclear []string) {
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

// Mistake returns an error if the question names a host or a server that Nova does not have.
func (p Plan) Mistake() error {
	switch {
	case len(p.UnknownHosts) > 0:
		return fmt.Errorf("--lost-host %q is not a compute host: take the name from `openstack compute service list`", p.UnknownHosts[0])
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
