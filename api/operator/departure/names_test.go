package departure_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
)

func TestANameMovesOnlyTheClustersAtThatPlace(t *testing.T) {
	t.Parallel()
	cluster := func(name, primary, target, active string) client.Cluster {
		return client.Cluster{PrimaryName: primary, Name: name, Targets: []string{target}, ActiveBackendID: active}
	}
	clusters := []client.Cluster{
		cluster("a", "fra1", "ams2", "default"),
		cluster("b", "ams2", "fra1", "default"),
		cluster("c", "ams2", "fra1", "fra1"),
		cluster("unnamed", "", "ams2", "default"),
	}
	for _, c := range []struct {
		order departure.Order
		want  string
	}{
		{departure.Order{Site: "fra1"}, "a default>ams2, c fra1>default, unnamed default>"},
		{departure.Order{Site: "fra1", Target: "ams2", Except: []string{"unnamed"}}, "a default>ams2, c fra1>default"},
		{departure.Order{Site: "ams2"}, "b default>fra1"},
		{departure.Order{Site: "fra1", Target: "default"}, "c fra1>default"}, // a failback
		{departure.Order{Site: "fra1", Target: "default", Mode: client.Forced}, "a default>, c fra1>default, unnamed default>"},
		{departure.Order{Site: "default", Except: []string{"b"}}, "a default>ams2, unnamed default>ams2"},
		{departure.Order{Site: "default"}, `site "default": must be a name, because the clusters that are not excepted have different primary sites, one of ams2, fra1`},
	} {
		moves, err := c.order.Moves(t.Context(), nil, clusters)
		var got []string
		for _, m := range moves {
			got = append(got, fmt.Sprintf("%s %s>%s", m.Cluster, m.From, m.To))
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if text := strings.Join(got, ", "); text != c.want {
			t.Errorf("from %s to %q: got %s, want %s", c.order.Site, c.order.Target, text, c.want)
		}
	}
}
