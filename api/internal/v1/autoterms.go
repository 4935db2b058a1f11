package v1

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	defaultToleratedPercent = 5
	maxNamedInstances       = 1000
)

// autoTerms returns the terms that a request gives a policy. Its site, tolerance and consent stay unless
// the request names them, so that an older client changes none of them.
func autoTerms(state *fsm.State, name string, asked *client.AutoTerms) (fsm.AutoTerms, error) {
	after, err := spanOf("after", cmp.Or(asked.After, fsm.DefaultDetectionTimeout.String()))
	if err != nil {
		return fsm.AutoTerms{}, err
	}

	old, exists := state.AutoPolicy(name)
	t := old.Terms
	t.Clusters = asked.Clusters
	t.Target = asked.Target
	t.Mode = cmp.Or(fsm.AutoMode(asked.Mode), fsm.AutoOff)
	t.After = after
	t.Servers = asked.Servers
	t.Enable = asked.Enable

	// The stored site and consent say nothing about other clusters, or about the opposite direction.
	keepsAnyCluster := slices.ContainsFunc(t.Clusters, func(c string) bool { return slices.Contains(old.Terms.Clusters, c) })
	if !keepsAnyCluster {
		t.Site = ""
		t.AcceptedClusters = nil
	}
	if t.Target != old.Terms.Target {
		t.AcceptedClusters = nil
	}

	t.UndrilledClusters = undrilledClusters(state, &old.Terms, asked)

	// Store a site that differs from the inferred one. Store an inferred site too, because its nodes
	// may be removed during an outage, unless the first cluster is already active at the target.
	firstCluster, _ := state.Cluster(t.Clusters[0])
	inferredSite := state.SiteToFence(&t)
	site := cmp.Or(asked.Site, inferredSite)
	overridesSite := site != inferredSite
	activeAtTarget := firstCluster.ActiveBackendID == t.Target
	pinsSite := site != "" && !activeAtTarget
	if overridesSite || pinsSite {
		t.Site = site
		t.SiteBackendID = firstCluster.ActiveBackendID
	}

	// The consent covers the clusters outside the policy that its fence may stop, as of now.
	if asked.AcceptDowntime {
		t.AcceptedClusters = preflight.StoppedClusters(state, &t)
	}

	// Only a new policy gets the default tolerance.
	if !exists {
		t.ToleratePercent = defaultToleratedPercent
	}
	if asked.Tolerate != "" {
		t.TolerateVolumes, t.ToleratePercent, err = parseTolerance(asked.Tolerate)
	}
	return t, err
}

// undrilledClusters returns the clusters that may fail over without a drill. An earlier consent
// covers neither a further cluster nor another target.
func undrilledClusters(state *fsm.State, old *fsm.AutoTerms, asked *client.AutoTerms) []string {
	var clusters []string
	for _, name := range asked.Clusters {
		accepted := asked.Target == old.Target && slices.Contains(old.UndrilledClusters, name)
		if asked.AcceptNoDrill != nil {
			accepted = *asked.AcceptNoDrill
		}
		if accepted && preflight.CannotDrill(state, name) {
			clusters = append(clusters, name)
		}
	}
	return clusters
}

func parseTolerance(text string) (volumes, percent int, err error) {
	digits, isPercent := strings.CutSuffix(text, "%")
	n, err := strconv.Atoi(digits)
	switch {
	case err != nil:
		return 0, 0, web.FieldFault("tolerate", text, "the tolerance must be a whole number of volumes or a percentage")
	case isPercent:
		return 0, n, nil
	}
	return n, 0, nil
}

func formatTolerance(t *fsm.AutoTerms) string {
	if t.ToleratePercent > 0 {
		return strconv.Itoa(t.ToleratePercent) + "%"
	}
	return strconv.Itoa(t.TolerateVolumes)
}

// unacceptedDowntime names what the fence of a policy would stop without recovering it, or returns "". Tenants
// create instances all the time, so those need consent only when the policy is turned on or gets another scope.
func (h *Handlers) unacceptedDowntime(x *web.Exchange, p *fsm.AutoPolicy) string {
	t := &p.Terms
	old, _ := x.State.AutoPolicy(p.Name)
	sameScope := old.Terms.Mode == t.Mode && old.Terms.Target == t.Target && old.Terms.Servers == t.Servers &&
		slices.Equal(old.Terms.Clusters, t.Clusters) && x.State.SiteToFence(&old.Terms) == x.State.SiteToFence(t)
	clusters := preflight.UnacceptedClusters(x.State, t)
	if sameScope && len(clusters) == 0 {
		return ""
	}

	var stopped []string
	if len(clusters) > 0 {
		stopped = append(stopped, "the workloads of "+strings.Join(clusters, ", "))
	}

	affected, err := h.stoppedInstances(x, t)
	if err != nil {
		stopped = append(stopped, fmt.Sprintf("possibly instances that Nova did not list (%s)", web.Cut(err.Error())))
	}
	if count := len(affected); count > 0 {
		if count > maxNamedInstances {
			affected = append(affected[:maxNamedInstances], "...")
		}
		stopped = append(stopped, explain.Count(count, "instance")+" ("+strings.Join(affected, ", ")+")")
	}

	if len(stopped) == 0 {
		return ""
	}
	return "its fence would stop " + strings.Join(stopped, " and ") + ", which it would not recover" +
		": add replicated clusters to --clusters, use --instances, fix what `lockstep protection` lists, or consent with --accept-downtime"
}

func (h *Handlers) stoppedInstances(x *web.Exchange, t *fsm.AutoTerms) ([]string, error) {
	if h.Compute == nil && t.Servers {
		return nil, noNova()
	}
	if h.Compute == nil {
		return attachedInstances(x.State, slices.Concat(t.Clusters, preflight.StoppedClusters(x.State, t))), nil
	}

	ctx, cancel := context.WithTimeout(x.Context(), min(novaPatience, h.Timeout*2/3)) // the commit needs the rest
	defer cancel()
	survey, err := instances.Ask(ctx, h.Compute)
	if err != nil {
		return nil, err
	}

	stopped, err := survey.StoppedByFence(ctx, x.State, t)
	var names []string
	for _, s := range stopped {
		names = append(names, fmt.Sprintf("%s %.64q", s.ID, s.Name))
	}
	return names, err
}

// attachedInstances returns the IDs of the instances that use some clusters, sorted.
func attachedInstances(state *fsm.State, clusters []string) []string {
	var ids []string
	for a := range state.EveryAttachment(0) {
		v, _ := state.Volume(a.VolumeID)
		if a.Instance != "" && slices.Contains(clusters, v.ClusterName()) {
			ids = append(ids, a.Instance)
		}
	}
	for v := range state.Disks() {
		if v.Disk.Owner.Host != "" && slices.Contains(clusters, v.ClusterName()) {
			ids = append(ids, v.Disk.Owner.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
