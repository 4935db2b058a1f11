package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// novaWait bounds the login at Keystone and the request to Nova together.
const novaWait = 15 * time.Second

// Nova checks that the service account may list Nova's compute hosts, as instance recovery must.
// A failure is only a warning, because volumes work without Nova.
func Nova(ctx context.Context, cfg config.Config) []Finding {
	if cfg.OpenStack.Nova == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, novaWait)
	defer cancel()
	hosts, err := agent.ComputeHosts(ctx, cfg)
	if err != nil {
		err = fmt.Errorf("instance recovery cannot work: %w; check openstack.nova, and that the account of auth.keystone has the role admin", err)
	}
	return []Finding{Found("nova", err, Warning, "Nova lists "+explain.Count(len(hosts), "compute host"))}
}
