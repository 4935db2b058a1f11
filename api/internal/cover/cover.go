// Package cover finds the volumes and servers that are not protected. Package preflight judges each
// volume, and package servers each server. This one joins their verdicts, counts them, and cuts pages.
package cover

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Census evaluates the protection of a deployment's volumes and instances at one moment.
type Census struct {
	State  *fsm.State
	Covers map[string]*preflight.Cover // of the clusters to judge, by name
	Query  client.ProtectionQuery
	Sees   func(project string) bool // whether the caller may list a project's volumes
	Led    bool                      // whether the node hears from a leader

	IsForOwner     bool                                   // it prefers what the node knows to a question for Nova
	Unpaged        bool                                   // the lists have no limit
	ServerCauses   func(*instances.Server) []client.Cause // adds what the state cannot tell; may be nil
	WithoutDrivers bool                                   // no driver has told the state whether it takes recovery points

	sets   map[string]*clusterSets // by cluster; see [Census.setsOf]
	around []string                // unless it is nil, only the sets with these volumes matter
}

// Take judges all volumes and servers. Nova has until ctx ends to answer.
func (c *Census) Take(ctx context.Context, cloud Cloud) client.Protection {
	t := tally{}
	p := c.judgeServers(ctx, cloud, t)
	p.Warnings = append(p.Warnings, c.storageWarnings()...)
	p.Warnings = append(p.Warnings, c.backupHealthWarnings()...)
	c.addVerifications(&p)

	for v, e := range c.volumes(0) {
		p.Conditions = c.countConditions(p.Conditions, v)
		verdict := verdictOf(e.Cause)
		if count(&p.VolumeCounts, verdict); atRisk(verdict) {
			t.addVolume(c.State, v.ClusterName(), e)
		}
	}

	// An empty result must not read as "protected" if the node may be out of date, or the project ID may be wrong.
	switch none := (client.ProtectionCount{}); {
	case p.VolumeCounts != none || p.ServerCounts != none:
	case !c.Led:
		t.of(unknownCause(string(preflight.NoLeader), "this node knows no volume, and reaches no leader that could tell"))
	case c.Query.Project != "":
		t.of(unknownCause(client.CauseEmptyProject, "no volume or server of this project was found"))
	}

	// The causes are sorted with the worst first, so the first one gives the overall verdict.
	p.VolumeProtections, p.Causes, p.Verdict = c.Volumes(0), t.sorted(), client.Protected
	for i, shared := range p.Causes {
		p.Causes[i].Cause = c.named(shared.Cause)
	}
	if len(p.Causes) > 0 {
		p.Verdict = p.Causes[0].Verdict
	}
	return p
}

// storageWarnings returns the setup faults, and the groups that require a consistency that their driver lacks.
func (c *Census) storageWarnings() []string {
	var warnings []string
	for _, name := range slices.Sorted(maps.Keys(c.Covers)) {
		cl, _ := c.State.Cluster(name)
		var faults []client.SetupFault
		for _, fault := range c.Covers[name].SetupFaults() {
			faults = append(faults, client.SetupFault(fault))
		}
		for _, step := range advice.SetupSteps(name, cl.ActiveBackendID, faults, explain.NamingOf(c.State, name)) {
			warning := step.Problem()
			if step.Action != "" {
				warning += "; to fix it: " + step.String()
			}
			warnings = append(warnings, warning)
		}

		groups := slices.DeleteFunc(c.State.InconsistentGroups(name, ""), func(g fsm.Group) bool { return !c.counts(g.ProjectID) })
		for i, g := range groups {
			if !c.Sees(g.ProjectID) {
				groups[i].Name = ""
			}
		}
		if len(groups) > 0 {
			warnings = append(warnings, name+": "+explain.InconsistentGroups(groups)+": a forced failover can recover a group's volumes to different moments")
		}
	}
	return warnings
}

// shortestID is the fewest characters that a search takes for the start of an ID. Words such as db and cafe
// would begin some ID in a large cloud.
const shortestID = 6

// matches reports whether a search, in lower case, is the start of an ID or a part of a name.
func matches(search, id string, names ...string) bool {
	beginsID := len(search) >= min(shortestID, len(id)) && strings.HasPrefix(id, search)
	isInName := func(name string) bool { return strings.Contains(strings.ToLower(name), search) }
	return beginsID || slices.ContainsFunc(names, isInName)
}

func (c *Census) counts(project string) bool {
	return c.Query.Project == "" || c.Query.Project == project
}

func atRisk(verdict string) bool {
	return verdict == client.Unprotected || verdict == client.ProtectionUnknown
}

// rank orders verdicts, the worst first.
func rank(verdict string) int {
	return slices.Index([]string{client.Unprotected, client.ProtectionUnknown, client.Protected, client.ProtectionExempt, client.NothingToProtect}, verdict)
}

func count(n *client.ProtectionCount, verdict string) {
	switch verdict {
	case client.Protected:
		n.Protected++
	case client.Unprotected:
		n.Unprotected++
	case client.ProtectionUnknown:
		n.Unknown++
	case client.ProtectionExempt:
		n.Exempt++
	default:
		n.Empty++
	}
}

// kind is what makes two causes the same. Their number does not grow with that of the volumes.
type kind struct{ code, verdict, cluster, site string }

func kindOf(c client.Cause) kind { return kind{c.Code, c.Verdict, c.Cluster, c.Site} }

// tally counts volumes and servers by their causes.
type tally map[kind]*talliedCause

type talliedCause struct {
	client.SharedCause

	longestLag time.Duration // of its volumes
}

// of returns the entry for a cause. The entry has the first message that the caller may see.
func (t tally) of(c client.Cause) *talliedCause {
	shared := t[kindOf(c)]
	if shared == nil {
		shared = &talliedCause{}
		t[kindOf(c)] = shared
	}
	if shared.Message == "" {
		shared.Cause = c
	}
	return shared
}

// addVolume counts a volume under its cause. It builds the cause's message only for the volume with the longest lag
// so far, because that costs more than evaluating the volume.
func (t tally) addVolume(state *fsm.State, cluster string, e preflight.Exposure) {
	shared := t[kind{string(e.Cause), verdictOf(e.Cause), cluster, e.Site}]
	if shared == nil || shared.Message == "" || e.Lag > shared.longestLag {
		cause := causeOf(state, cluster, e)
		shared = t.of(cause)
		shared.Cause = cause
		shared.longestLag = e.Lag
	}
	shared.Volumes++
	shared.Example = ""
}

func (t tally) addServer(s *client.ServerProtection) {
	for _, cause := range s.Causes {
		shared := t.of(cause)
		shared.Servers++
		shared.Example = cmp.Or(shared.Example, s.Name, s.ID)
	}
}

func (t tally) sorted() []client.SharedCause {
	all := []client.SharedCause{}
	for _, shared := range t {
		if shared.Message == "" { // see [anonymized]
			shared.Message = "instances of other projects have the cause " + shared.Code
		}
		shared.Remedy = advice.Protect(shared.SharedCause).String()
		all = append(all, shared.SharedCause)
	}
	slices.SortFunc(all, func(a, b client.SharedCause) int {
		return cmp.Or(rank(a.Verdict)-rank(b.Verdict), b.Volumes-a.Volumes, b.Servers-a.Servers,
			cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Site, b.Site))
	})
	return all
}
