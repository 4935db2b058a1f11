package preflight

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The checks of this file are about the physical site that a policy fences, and not about its storage.

// mayBeAtSite reports whether the fence may concern a node. Where a site is not configured or has been
// renamed, each member outside the target may be at the fenced one.
func (c *policyCluster) mayBeAtSite(node fsm.Node) bool {
	if node.Site != "" && slices.Contains(SitesOf(c.Nodes), c.site) {
		return node.Site == c.site
	}
	return node.Site != c.policy.Terms.Target && c.hasMemberOn(node.ID)
}

func (c *policyCluster) hasMemberOn(node string) bool {
	for svc := range c.state.Members(c.cluster.Name) {
		if svc.Node == node {
			return true
		}
	}
	return false
}

// respondingNodes returns the node reports of the site that are younger than the detection timeout.
func (c *policyCluster) respondingNodes() []ProbeReport {
	var found []ProbeReport
	for _, report := range c.Reports {
		node, known := c.state.Node(report.Node)
		if known && report.Age < c.policy.Terms.After && c.mayBeAtSite(node) {
			found = append(found, report)
		}
	}
	return found
}

// checkNodesConfirmLoss passes if each node at the site is unreachable, or reports the storage lost. A node
// that has restarted without a leader may not know the policy, so the lack of a report proves nothing.
func (c *policyCluster) checkNodesConfirmLoss() CheckResult {
	for _, response := range c.respondingNodes() {
		if !c.confirmsLoss(response.Node, response.Age) { //mutant:responding-site-fenced
			return CheckResult{Fault: NodeResponds, Who: response.Node}
		}
	}

	// A voter that has just returned may be the only one to reach the site, and may not have tried yet.
	nodes := slices.Clone(c.Nodes)
	returned := ""
	for i, node := range nodes {
		if node.Voter && node.Alive && slices.Contains(c.JustReturned, node.ID) {
			nodes[i].Alive = false
			returned = node.ID
		}
	}
	if returned != "" && !CountVotes(nodes).Quorum() { //mutant:returned-voter-counts-at-once
		return CheckResult{Fault: VoterJustReturned, Who: returned}
	}
	return CheckResult{}
}

// confirmsLoss reports whether a node found the storage unreachable at the time of its last response. A
// node without a member cannot probe, so any member at its site speaks for it.
func (c *policyCluster) confirmsLoss(node string, responseAge time.Duration) bool {
	return slices.ContainsFunc(c.reports, func(report ProbeReport) bool {
		svc, _ := c.state.Service(report.Host)
		reporter, _ := c.state.Node(svc.Node)
		speaksForNode := svc.Node == node || (!c.hasMemberOn(node) && reporter.Site == c.site)
		current := report.Age-responseAge <= maxReportAge //mutant:old-report-confirms-the-loss
		return speaksForNode && current && report.UnreachableFor > 0
	})
}

// checkNoOpposingFence keeps two sites from fencing each other.
func (c *policyCluster) checkNoOpposingFence() CheckResult {
	if run, found := c.state.OpposingFence(c.policy); found { //mutant:opposing-fence-ignored
		return CheckResult{Fault: OtherSiteFenced, Who: run.ID}
	}
	return CheckResult{}
}

// checkFenceScope passes if an operator has accepted what the fence stops. If the whole site is
// unreachable, it passes too: a cluster that was added later must not prevent the recovery of the others.
func (c *policyCluster) checkFenceScope() CheckResult {
	if c.policy.Terms.Mode != fsm.AutoOn || len(c.respondingNodes()) == 0 {
		return CheckResult{}
	}
	for other := range c.state.AutoPolicies() {
		if c.site == "" && other.Name != c.policy.Name && other.Terms.Mode == fsm.AutoOn {
			return CheckResult{Fault: SiteAmbiguous} // only one of the two could act, even at the same site
		}
	}
	if unaccepted := UnacceptedClusters(c.state, &c.policy.Terms); len(unaccepted) > 0 { //mutant:fence-without-consent
		return CheckResult{Fault: StopsOtherClusters, Who: strings.Join(unaccepted, ", ")}
	}
	return CheckResult{}
}

// StoppedClusters returns the clusters outside a policy whose instances its fence may stop, by name.
func StoppedClusters(state *fsm.State, t *fsm.AutoTerms) []string {
	site := state.SiteToFence(t)
	var stopped []string
	for other := range state.Clusters() {
		sharesHosts := func(name string) bool {
			own, _ := state.Cluster(name)
			return mayShareHosts(state, &own, &other, site)
		}
		if !slices.Contains(t.Clusters, other.Name) && slices.ContainsFunc(t.Clusters, sharesHosts) {
			stopped = append(stopped, other.Name)
		}
	}
	return stopped
}

// UnacceptedClusters returns those of [StoppedClusters] whose downtime no operator has accepted.
func UnacceptedClusters(state *fsm.State, t *fsm.AutoTerms) []string {
	return slices.DeleteFunc(StoppedClusters(state, t), func(name string) bool {
		return slices.Contains(t.AcceptedClusters, name)
	})
}

// mayShareHosts compares the compute_hosts of two clusters if both have them, and else their physical sites.
func mayShareHosts(state *fsm.State, own, other *fsm.Cluster, ownSite string) bool {
	ownHosts := state.ComputeHosts(own.Name, own.ActiveBackendID)
	otherHosts := state.ComputeHosts(other.Name, other.ActiveBackendID)
	if len(ownHosts) > 0 && len(otherHosts) > 0 {
		return slices.ContainsFunc(ownHosts, func(name string) bool { return slices.Contains(otherHosts, name) })
	}
	otherSite := state.PhysicalSite(other.Name, other.ActiveBackendID)
	return ownSite == "" || otherSite == "" || ownSite == otherSite
}
