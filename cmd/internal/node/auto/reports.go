package auto

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// settleTime is how long a voter must have collected reports before its failure to reach a node counts.
	settleTime = 10 * time.Second

	// maxCollectionGap is the longest interruption after which a voter need not settle again. It is well
	// below the shortest detection timeout, so what the voter saw before still prevents a fence.
	maxCollectionGap = 15 * time.Second
)

// ReportCache holds the newest probe report of each member that has reached a node, directly or through
// a voter. It is safe for concurrent use, and its zero value is empty.
type ReportCache struct {
	mu          sync.Mutex
	reports     map[string]cachedReport // by host
	respondedAt map[string]time.Time    // by node: its last response to this node
	seenAt      map[string]time.Time    // by node: its last response to any voter
	collecting  map[string]period       // by node: for how long it has responded with current reports
}

type period struct{ from, to time.Time }

type cachedReport struct {
	preflight.ProbeReport

	probedAt time.Time // on this node's clock
}

// Add stores the reports that a node has sent. Their ages count from the time of the request, so that
// no report gets younger in transit.
func (c *ReportCache) Add(state *fsm.State, from string, requestedAt time.Time, reports []preflight.ProbeReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reports == nil {
		c.reports = map[string]cachedReport{}
		c.respondedAt = map[string]time.Time{}
		c.seenAt = map[string]time.Time{}
		c.collecting = map[string]period{}
	}
	c.respondedAt[from] = requestedAt
	c.markSeen(from, requestedAt)
	if isCollecting(from, reports) {
		c.markCollecting(from, requestedAt)
	}

	sender, _ := state.Node(from)
	for _, report := range reports {
		if _, isNode := state.Node(report.Node); isNode && sender.Vote != fsm.VoteNever { //mutant:node-report-not-relayed
			c.markSeen(report.Node, requestedAt.Add(-max(report.Age, 0)))
		}
		svc, known := state.Service(report.Host)
		if !known || svc.ClusterName() != report.Cluster {
			continue
		}

		// A node that may never vote is trusted only about its own members.
		relayed := svc.Node != from
		if relayed && sender.Vote == fsm.VoteNever { //mutant:report-not-relayed
			continue
		}
		report.Via = ""
		if relayed {
			report.Via = from
		}
		received := cachedReport{ProbeReport: report, probedAt: requestedAt.Add(-max(report.Age, 0))}
		c.reports[report.Host] = mergeReports(c.reports[report.Host], received)
	}
}

func (c *ReportCache) markSeen(node string, at time.Time) {
	if at.After(c.seenAt[node]) {
		c.seenAt[node] = at
	}
}

// isCollecting reports whether a node's answer shows that it knows of a policy: it then also asks itself.
func isCollecting(node string, reports []preflight.ProbeReport) bool {
	asksItself := func(r preflight.ProbeReport) bool { return r.Node == node && r.Age <= maxCollectionGap }
	return slices.ContainsFunc(reports, asksItself) //mutant:unaware-voter-counts
}

func (c *ReportCache) markCollecting(node string, at time.Time) {
	p := c.collecting[node]
	if at.Sub(p.to) > maxCollectionGap {
		p.from = at
	}
	p.to = at
	c.collecting[node] = p
}

// JustReturned returns the nodes that have not collected reports for the last [settleTime], sorted.
func (c *ReportCache) JustReturned(now time.Time) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var nodes []string
	for node := range c.respondedAt {
		p := c.collecting[node]
		if p.to.Sub(p.from) < settleTime || now.Sub(p.to) > maxCollectionGap {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// mergeReports returns the newer of a member's two reports, with the site's last response in either. A
// member that has restarted knows only the contact on its disk, which may be older.
func mergeReports(newer, older cachedReport) cachedReport {
	if older.probedAt.After(newer.probedAt) {
		return mergeReports(older, newer)
	}
	if newer.Cluster == older.Cluster && newer.SiteEpoch == older.SiteEpoch { //mutant:restart-forgets-an-answer
		respondedAt := older.probedAt.Add(-older.ResponseAge)
		newer.ResponseAge = min(newer.ResponseAge, newer.probedAt.Sub(respondedAt))
	}
	return newer
}

// All returns the reports of nodes and members with their current ages, sorted by host and node.
func (c *ReportCache) All(now time.Time) []preflight.ProbeReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []preflight.ProbeReport
	for _, cached := range c.reports {
		cached.Age = max(now.Sub(cached.probedAt), 0)
		all = append(all, cached.ProbeReport)
	}
	for node, at := range c.seenAt {
		all = append(all, preflight.ProbeReport{Node: node, Age: max(now.Sub(at), 0)})
	}
	slices.SortFunc(all, func(a, b preflight.ProbeReport) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Node, b.Node))
	})
	return all
}

// RespondedRecently reports whether a node has sent its reports within [preflight.HeardWithin].
func (c *ReportCache) RespondedRecently(node string, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return now.Sub(c.respondedAt[node]) <= preflight.HeardWithin
}
