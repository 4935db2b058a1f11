// Package protection makes the report of GET /v1/protection from a state that no node serves.
package protection

import (
	"context"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Input is what a report is made from.
type Input struct {
	State    *fsm.State                    // no other goroutine may use it
	Evidence map[string]preflight.Evidence // by cluster
	Nova     instances.Compute             // may be nil; it is only read

	// ServerCauses returns further reasons why a server is not known to be protected. It may be nil.
	ServerCauses func(*instances.Server) []client.Cause
}

// Report lists all volumes and servers with their verdicts. Nova has until ctx ends to answer.
func Report(ctx context.Context, in Input) client.Protection {
	census := cover.Census{
		State:          in.State,
		Covers:         map[string]*preflight.Cover{},
		Query:          client.ProtectionQuery{All: true},
		Sees:           func(string) bool { return true },
		Led:            true,
		Unpaged:        true,
		WithoutDrivers: true,
		ServerCauses:   in.ServerCauses,
	}
	for cl := range in.State.Clusters() {
		census.Covers[cl.Name] = preflight.NewCover(in.State, in.State, &cl, in.Evidence[cl.Name])
	}
	return census.Take(ctx, cover.Cloud{Nova: in.Nova})
}
