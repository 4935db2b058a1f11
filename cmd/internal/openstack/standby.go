package openstack

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// standbyCheckInterval is how soon the leader notices that the active site has changed.
	standbyCheckInterval = time.Second
	// standbySyncInterval is how soon it notices a change in Nova, or repeats a failed request.
	standbySyncInterval = 15 * time.Second
)

// SetAggregateProperty implements [instances.AggregateEditor].
func (n *Nova) SetAggregateProperty(ctx context.Context, id int64, key, value string) error {
	metadata := map[string]any{key: value}
	if value == "" {
		metadata[key] = nil
	}
	return classify(n.service.ask(ctx, request{
		method:       http.MethodPost,
		path:         fmt.Sprintf("/os-aggregates/%d/action", id),
		microversion: computeVersion,
		json:         map[string]any{"set_metadata": map[string]any{"metadata": metadata}},
	}, nil))
}

// StandbyIsolator keeps Nova's scheduler at the active site. It derives that from the state each time, so it
// also covers failovers without instance recovery, state restores and a change of leader.
type StandbyIsolator struct {
	Nova   instances.AggregateEditor
	Leads  func() bool
	State  func() *fsm.State
	Logger hclog.Logger
}

// Run updates the aggregates while this node leads, until ctx ends.
func (s *StandbyIsolator) Run(ctx context.Context) error {
	var lastStandby map[string]bool
	var lastAttempt time.Time
	for ticks.Sleep(ctx, standbyCheckInterval) == nil {
		if !s.Leads() {
			continue
		}
		standby := instances.StandbyAggregates(s.State())
		due := !maps.Equal(standby, lastStandby) || time.Since(lastAttempt) >= standbySyncInterval
		if len(standby) == 0 || !due {
			continue
		}

		changed, err := instances.IsolateStandbyAggregates(ctx, s.Nova, s.State)
		if len(changed) > 0 {
			s.Logger.Info("host aggregates updated for the active site", "aggregates", changed)
		}
		if err != nil && ctx.Err() == nil {
			s.Logger.Warn("host aggregates not updated, Nova may put instances at the standby site", "error", err)
		}
		lastStandby = standby
		lastAttempt = time.Now()
	}
	return nil
}
