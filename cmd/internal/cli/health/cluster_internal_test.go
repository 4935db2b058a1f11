package health

import (
	"bytes"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/doctor"
)

// What a cluster needs next is said where its state is shown.
func TestPrintNext(t *testing.T) {
	t.Parallel()
	members := func(state string) []client.ClusterMember {
		return []client.ClusterMember{{Host: "n1@files", State: state, Up: new(true)}, {Host: "n2@files", State: client.StateDown, Up: new(false)}}
	}
	for name, tt := range map[string]struct {
		is   client.Cluster
		want string
	}{
		"works":                   {client.Cluster{Members: members(client.StateCurrent)}, ""},
		"down":                    {client.Cluster{Members: members(client.StateError)}, "c is down: none of its 2 members works at default\nnext: fix what the members report or, if default is lost: lockstep failover c site-b\n"},
		"down, without a way out": {client.Cluster{Members: members(client.StateError), NotReady: []string{"site-b"}}, "c is down: none of its 2 members works at default\n"},
		"down, the target is left behind": {
			client.Cluster{Members: members(client.StateError), NotReady: []string{"site-b"}, Replication: []client.Replication{{BackendID: "site-b", Reachable: true}}},
			"c is down: none of its 2 members works at default\nnext: fix what the members report or, if default is lost: lockstep failover c site-b\n",
		},
		"disabled by a failed failover": {
			client.Cluster{Members: members(client.StateCurrent), Disabled: true, DisabledReason: "failover-error"},
			"next: lockstep cluster enable c, to let it take new volumes at default\n",
		},
		"held by a group": {
			client.Cluster{Members: members(client.StateCurrent), Held: true, HeldGroup: client.GroupSite{ID: "g", Site: "site-b"}},
			"held: a failed failover of a group may have promoted another site, so no member serves\n" +
				"next: lockstep failover c SITE --group g, with the site whose data you want to keep, such as site-b\n",
		},
		"switching":              {client.Cluster{Members: members(client.StateError), Failover: "f1"}, ""},
		"no leader has answered": {client.Cluster{Members: []client.ClusterMember{{Host: "n1@files", State: client.StateUnknown}}}, ""},
		"volumes elsewhere":      {client.Cluster{Members: members(client.StateCurrent), OutOfReach: 2}, "2 volumes stayed at another site, out of reach; to see why, type: lockstep failovers show ID, with an ID of: lockstep failovers list --cluster c\n"},
	} {
		tt.is.Name, tt.is.ActiveBackendID, tt.is.Targets = "c", "default", []string{"site-b"}
		var out bytes.Buffer
		if PrintNext(term.NewScreen(&out), tt.is); out.String() != tt.want {
			t.Errorf("%s: got %q, want %q", name, out.String(), tt.want)
		}
	}
}

func TestDoctorFindsAHeldCluster(t *testing.T) {
	t.Parallel()
	held := client.Cluster{Name: "c", Held: true, Members: []client.ClusterMember{{Host: "n1@files", Node: "n1", State: client.StateCurrent}}}
	if found := servicesOn("n1", []client.Cluster{held}); doctor.Failed(found) == "" {
		t.Errorf("it finds %v", found)
	}
}
