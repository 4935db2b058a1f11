package auto

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// ReportCache holds the newest probe report of each member that has reached a node, directly or through
// a voter. It is safe for concurrent use, and its zero value is empty.
type ReportCache struct {
	mu          sync.Mutex
	reports     map[string]cachedReport // by host
	respondedAt map[string]time.Time    // by node
}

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
	}
	c.respondedAt[from] = requestedAt

	sender, _ := state.Node(from)
	for _, report := range reports {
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

// All returns the reports with their current ages, sorted by host.
func (c *ReportCache) All(now time.Time) []preflight.ProbeReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []preflight.ProbeReport
	for _, cached := range c.reports {
		cached.Age = max(now.Sub(cached.probedAt), 0)
		all = append(all, cached.ProbeReport)
	}
	slices.SortFunc(all, func(a, b preflight.ProbeReport) int { return cmp.Compare(a.Host, b.Host) })
	return all
}

// RespondedRecently reports whether a node has sent its reports within [preflight.HeardWithin].
func (c *ReportCache) RespondedRecently(node string, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return now.Sub(c.respondedAt[node]) <= preflight.HeardWithin
}
