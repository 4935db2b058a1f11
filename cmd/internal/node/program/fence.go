package program

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listHostsTimeout is short, because Nova may have failed with the site, and a hook may not need its answer.
const listHostsTimeout = 5 * time.Second

// fenceScope tells a fence hook what to stop. An unknown field is left out and never empty, so that a hook
// which depends on it fails, instead of stopping nothing.
type fenceScope struct {
	Site     string   `json:"site,omitempty"` // physical, unlike the backend ID in "from"
	Clusters []string `json:"clusters,omitempty"`
	Hosts    []string `json:"hosts,omitempty"`
}

func (s Steps) scopeOfFence(ctx context.Context, task fsm.StepTask) fenceScope {
	state := s.State()
	run, exists := state.Run(task.Run)
	if !exists || task.Kind != fsm.StepFence {
		return fenceScope{}
	}

	from := run.From
	if from == run.Target { // the volumes have switched in an earlier run
		from = state.PreviousSite(run.Cluster)
	}

	scope := fenceScope{Site: state.PhysicalSite(run.Cluster, from), Clusters: []string{run.Cluster}} //mutant:fence-told-a-backend-id
	if run.Auto != nil {
		scope.Clusters = run.Auto.Clusters
	}

	if s.Compute == nil || !slices.ContainsFunc(scope.Clusters, state.SitesHaveHosts) {
		return scope
	}
	ctx, cancel := context.WithTimeout(ctx, listHostsTimeout)
	defer cancel()
	if survey, err := instances.AskHosts(ctx, s.Compute); err == nil {
		scope.Hosts = survey.HostsToFence(state, scope.Clusters, from, run.Target)
	}
	return scope
}
