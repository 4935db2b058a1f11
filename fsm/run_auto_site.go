package fsm

import (
	"cmp"
	"slices"
)

// A backend ID names storage within one cluster: every cluster calls its primary "default", wherever
// that is. A fence stops a physical site, which has the name that its nodes give in [Node].Site.

// PhysicalSite returns the physical site of a cluster's storage, or "" if that is ambiguous.
func (s *State) PhysicalSite(cluster, backendID string) string {
	if p, ok := s.AutoPolicyOf(cluster); ok && p.Terms.SiteBackendID == backendID && p.Terms.Site != "" {
		return p.Terms.Site
	}
	if backendID == DefaultBackendID {
		return s.inferPrimarySite(cluster)
	}
	if s.hasNodeAt(backendID) {
		return backendID
	}
	return ""
}

// inferPrimarySite looks for the one site that has a member of the cluster, apart from its targets.
func (s *State) inferPrimarySite(cluster string) string {
	targets := s.Targets(cluster)
	if len(targets) > 0 && !slices.ContainsFunc(targets, s.hasNodeAt) { //mutant:site-guessed-from-unrelated-names
		return "" // nodes and storage use different names, so any member may be at a target
	}

	var candidates []string
	for svc := range s.Members(cluster) {
		node, _ := s.Node(svc.Node)
		if !slices.Contains(targets, node.Site) && !slices.Contains(candidates, node.Site) {
			candidates = append(candidates, node.Site)
		}
	}

	// The site "default" wins if a member runs there. If only other nodes do, it is one more candidate.
	if slices.Contains(candidates, DefaultBackendID) {
		return DefaultBackendID
	}
	if len(targets) > 0 && s.hasNodeAt(DefaultBackendID) {
		candidates = append(candidates, DefaultBackendID)
	}
	if len(candidates) != 1 {
		return ""
	}
	return candidates[0]
}

func (s *State) hasNodeAt(site string) bool { return slices.Contains(s.nodeSites(), site) }

// nodeSites returns the physical sites that have a node, sorted.
func (s *State) nodeSites() []string {
	var sites []string
	for node := range s.Nodes() {
		if node.Site != "" {
			sites = append(sites, node.Site)
		}
	}
	slices.Sort(sites)
	return slices.Compact(sites)
}

// SiteToFence returns the physical site at which the clusters of a policy are active, or "" if that is
// ambiguous. The terms need not be committed.
func (s *State) SiteToFence(t *AutoTerms) string {
	site := ""
	for _, name := range t.Clusters {
		cl, _ := s.Cluster(name)
		if t.Site != "" && t.SiteBackendID == cl.ActiveBackendID {
			return t.Site
		}
		found := s.PhysicalSite(name, cl.ActiveBackendID)
		if site != "" && found != "" && found != site {
			return ""
		}
		site = cmp.Or(site, found)
	}
	return site
}

// checkSite rejects a new physical site that has no node, or is the target.
func (c SetAuto) checkSite(s *State) error {
	old, _ := s.AutoPolicy(c.Name)
	unchanged := c.Terms.Site == old.Terms.Site && c.Terms.SiteBackendID == old.Terms.SiteBackendID
	allowed := allBut(s.nodeSites(), c.Terms.Target)
	if c.Terms.Site == "" || unchanged || slices.Contains(allowed, c.Terms.Site) {
		return nil
	}
	return refuseField(ErrInvalid, RuleInvalid, "site", c.Terms.Site).allowing(allowed...)
}

// OpposingFence returns a run that is fencing another site than a policy would, or that has done so since
// the policy was armed. The policy must not fence then, because no site might be left (G22).
func (s *State) OpposingFence(p *AutoPolicy) (Run, bool) {
	site := s.SiteToFence(&p.Terms)
	for r := range s.Runs(0) {
		if slices.Contains(p.Terms.Clusters, r.Cluster) || !r.fencesSince(cmp.Or(p.ArmedIn, p.Version)) {
			continue
		}
		fenced := s.PhysicalSite(r.Cluster, r.From)
		opposes := fenced != site
		if fenced == "" || site == "" {
			// Another policy gets no benefit of the doubt. An operator knows which site is lost.
			opposes = r.Auto != nil //mutant:unknown-sites-both-fenced
		}
		if opposes {
			return r, true
		}
	}
	return Run{}, false
}

// fencesSince reports whether a run may still fence, or has begun to and has changed after a log index.
func (r *Run) fencesSince(index uint64) bool {
	if r.From == r.Target {
		return false // it only repeats the steps of an earlier failover
	}
	if !r.State.Terminal() && r.anyFence(func(st Step) bool { return !st.State.passed() }) {
		return true
	}
	return r.Index > index && r.anyFence(func(st Step) bool { return st.lastBegunAt() != 0 })
}
