package agent_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
)

// The first node of a new deployment says how many agents are still missing.
func TestTheFirstNodeSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	host := loopback.Host(t)
	at := func(port string) string { return net.JoinHostPort(host, port) }
	cfg := must[config.Config](t)(config.Parse("test.yaml", fmt.Appendf(nil, `
node: node1
deployment: east
data_dir: %q
bootstrap_expect: 3
api: {listen: %q}
raft: {listen: %q}
gossip: {listen: %q, join: [%q]}
`, t.TempDir(), at("7000"), at("7001"), at("7002"), at("7012"))))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- agent.Run(ctx, cfg, "v1", agent.Processes("lockstep"), hclog.NewNullLogger()) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	c := must[*client.Client](t)(client.New([]string{"http://" + at("7000")}, client.Options{Patience: time.Minute}))
	until(t, "the node counts the others", func() bool {
		s, err := c.Status(ctx)
		return err == nil && s.NotStarted == "1 of 3 expected nodes are here, start 2 more agents" && *s.AwaitedNodes == 2
	})
}
