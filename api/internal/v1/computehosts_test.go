package v1_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

// novaWithEvacuations refuses to mark one host as up.
type novaWithEvacuations struct{ *novatest.Nova }

func (n novaWithEvacuations) MarkUp(ctx context.Context, host instances.Host) error {
	if host.Name == "unclean" {
		return fmt.Errorf("%w: evacuation records remain", instances.ErrRefused)
	}
	return n.Nova.MarkUp(ctx, host)
}

func TestOnlyAHostThatIsBackIsMarkedUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nova := novatest.New(nil, "unclean", "dead", "back", "healthy")
		nova.Kill("dead")
		for _, name := range []string{"unclean", "dead", "back"} {
			if err := nova.ForceDown(t.Context(), instances.Host{Name: name}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Minute)
		c := goClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) { cfg.Compute = novaWithEvacuations{nova} }))

		want := []client.ForcedDownHost{{Name: "back", Reporting: true}, {Name: "dead"}, {Name: "unclean", Reporting: true}}
		if got := must(c.ForcedDownHosts(t.Context())); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		for host, says := range map[string]string{"back": "<nil>", "healthy": "<nil>", "dead": "no heartbeats", "unclean": "restart nova-compute"} {
			if err := c.MarkHostUp(t.Context(), host); !strings.Contains(fmt.Sprint(err), says) {
				t.Errorf("%s: got %v, want %q", host, err, says)
			}
		}
		if got := must(c.ForcedDownHosts(t.Context())); !slices.Equal(got, want[1:]) {
			t.Errorf("afterwards: got %v, want %v", got, want[1:])
		}

		var states []string
		for _, h := range must(c.ComputeHosts(t.Context(), apitest.ClusterAA)) {
			states = append(states, fmt.Sprint(h.Name, " ", h.Up, h.ForcedDown, h.Reporting))
		}
		if !slices.Equal(states, []string{"back true false true", "dead false true false", "healthy true false true", "unclean false true true"}) {
			t.Errorf("the hosts are %q", states)
		}
	})
}
