package room_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// cloud has its servers on the host old. They may go to big and small.
func cloud() room.Cloud {
	stock := func(memory int64, traits ...string) room.Stock {
		return room.Stock{Free: room.Amounts{32, 0, memory, 10}, Largest: room.Amounts{8, 0, memory, 10}, Traits: traits}
	}
	return room.Cloud{
		Hosts: []string{"old", "big", "small"}, HostOf: func(string) string { return "old" },
		Capacity: &room.Capacity{Hosts: map[string]room.Stock{"big": stock(30), "small": stock(15, "AVX")}},
	}
}

func wish(server string, f room.Flavor) room.Wish {
	f.MemoryMB = 10
	return room.Wish{Server: server, Project: "p", Flavor: f, From: "old", Holds: "old", Rank: func(host string) int { return -strings.Count(host, "old") }}
}

func TestHostsAreGivenOutByNovasRules(t *testing.T) {
	t.Parallel()
	spec := func(key, value string) room.Flavor { return room.Flavor{Specs: map[string]string{key: value}} }
	marked := func(key, value string, hosts ...string) room.Aggregate {
		return room.Aggregate{Hosts: hosts, Metadata: map[string]string{key: value}}
	}
	const all, ssd = "big big small big", "aggregate_instance_extra_specs:ssd"
	for name, tt := range map[string]struct {
		flavor    room.Flavor
		aggregate room.Aggregate
		group     room.Group
		want      string
		then      room.Lack
	}{
		"most memory first":      {want: all, then: room.NoRoom},
		"more CPUs than a host":  {flavor: room.Flavor{CPUs: 9}, then: room.NoRoom},
		"swap is rounded up":     {flavor: room.Flavor{RootGB: 5, SwapMB: 1}, want: "big small", then: room.NoRoom},
		"a spec sets the need":   {flavor: spec("resources:MEMORY_MB", "20"), want: "big", then: room.NoRoom},
		"required trait":         {flavor: spec("trait:AVX", "required"), want: "small", then: room.NoMatch},
		"forbidden trait":        {flavor: spec("trait:AVX", "forbidden"), want: "big big big", then: room.NoMatch},
		"aggregate":              {flavor: spec(ssd, "yes"), aggregate: marked("ssd", "no, yes", "old", "small"), want: "small", then: room.NoMatch},
		"its filter is not used": {flavor: spec(ssd, "yes"), aggregate: marked("ssd", "yes", "small"), want: all, then: room.NoRoom},
		"another project's host": {aggregate: marked("filter_tenant_id2", "q", "big"), want: "small", then: room.NoMatch},
		"its project's host":     {aggregate: marked("filter_tenant_id", "q,p", "small"), want: "small big big big", then: room.NoRoom},
		"isolated aggregate":     {aggregate: marked("trait:GPU", "required", "big"), want: "small", then: room.NoMatch},
		"anti-affinity":          {group: room.Group{Policy: room.AntiAffinity}, want: "big small", then: room.NoPlace},
		"two for each host":      {group: room.Group{Policy: room.AntiAffinity, PerHost: 2}, want: "big small big", then: room.NoPlace},
		"soft anti-affinity":     {group: room.Group{Policy: room.SoftAntiAffinity}, want: "big small big big", then: room.NoRoom},
		"soft affinity":          {group: room.Group{Policy: room.SoftAffinity}, want: "big big big small", then: room.NoRoom},
	} {
		c, servers := cloud(), strings.Fields("a b c d e")
		if tt.group.Policy != "" {
			tt.group.Members = servers
		}
		c.Aggregates, c.Groups = []room.Aggregate{tt.aggregate}, []room.Group{tt.group}
		l, hosts, lack := room.New(c), make([]string, len(servers)), room.Nothing
		for i, server := range servers {
			hosts[i], lack = l.Give(wish(server, tt.flavor))
		}
		if got := strings.Join(hosts, " "); strings.TrimSpace(got) != tt.want || lack != tt.then {
			t.Errorf("%s: got %q and then %d, want %q and %d", name, got, lack, tt.want, tt.then)
		}
	}
}

func TestAServerKeepsItsHostUntilThatHasFailed(t *testing.T) {
	t.Parallel()
	l := room.New(cloud())
	for _, want := range []string{"big", "small", "big", "small"} {
		for range 4 {
			if got, _ := l.Give(wish("s", room.Flavor{})); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
		l.Shun("s")
	}
}

func TestSpecsThatOnlyNovaCanJudgeAreNamed(t *testing.T) {
	t.Parallel()
	got := room.Unjudged(map[string]string{
		"hw:cpu_policy": "shared", "hw_rng:allowed": "true", "quota:cpu_shares": "1", "trait:AVX": "required", "resources:VCPU": "1", "hw_disk_bus": "scsi",
		"hw_numa_nodes": "2", "resources:VGPU": "1", "trait1:X": "required", "pci_passthrough:alias": "a:1", "aggregate_instance_extra_specs:n": ">= 2",
	})
	if want := "[aggregate_instance_extra_specs:n hw_numa_nodes pci_passthrough:alias resources:VGPU trait1:X]"; fmt.Sprint(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
