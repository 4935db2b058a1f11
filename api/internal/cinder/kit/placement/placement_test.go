package placement_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

type obj = map[string]any

const (
	aa, bb = apitest.ClusterAA, "solo@bb"
	nobody = "00000000-0000-0000-0000-000000000001"
)

type cloud struct {
	*apitest.Client

	node *apitest.Node
}

func newCloud(t *testing.T, options ...func(*api.Config)) cloud {
	t.Helper()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	return cloud{apitest.NewClient(t, apitest.NewServer(t, n, append(options, apitest.OnlyAdmin)...)), n}
}

func using(filters ...string) func(*api.Config) {
	return func(cfg *api.Config) {
		cfg.Placement = new(scheduler.DefaultRules())
		cfg.Placement.Filters = append(cfg.Placement.Filters, filters...)
	}
}

// measure reports the pools of a cluster, and their figures.
func (c cloud) measure(cluster string, able fsm.Abilities, spaces ...fsm.PoolSpace) {
	c.node.Report(c.T, cluster, able)
	cl, _ := c.node.Known().Cluster(cluster)
	c.node.Do(c.T, fsm.ReportSpace{Host: slices.Collect(c.node.Known().Members(cluster))[0].Host, Epoch: cl.Epoch, Pools: spaces})
}

// thick gives a cluster empty pools of one size.
func (c cloud) thick(cluster string, gib fsm.Amount, pools ...fsm.Pool) {
	var spaces []fsm.PoolSpace
	for i := range pools {
		pools[i].Ratio = "20"
		spaces = append(spaces, fsm.PoolSpace{Pool: pools[i].Name, Total: gib * fsm.OneGiB, Free: gib * fsm.OneGiB})
	}
	c.measure(cluster, fsm.Abilities{Pools: pools}, spaces...)
}

// threePools has 100 GiB in each of aa#x and aa#y, and 50 GiB in bb.
func threePools(t *testing.T, options ...func(*api.Config)) cloud {
	t.Helper()
	c := newCloud(t, options...)
	c.thick(aa, 100, fsm.Pool{Name: "x", Capabilities: []fsm.KeyValue{{Key: "disks", Value: "ssd"}}}, fsm.Pool{Name: "y", Capabilities: []fsm.KeyValue{{Key: "disks", Value: "hdd"}}})
	c.thick(bb, 50, fsm.Pool{})
	return c
}

func (c cloud) ask(volume, hints obj) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/volumes", obj{"volume": volume, "OS-SCH-HNT:scheduler_hints": hints})
}

// create returns the id of a new volume, and its pool or why it was not placed.
func (c cloud) create(volume, hints obj) (id, where string) {
	c.T.Helper()
	a := c.ask(volume, hints)
	apitest.WantStatus(c.T, a, http.StatusAccepted)
	id, _ = a.At(c.T, "volume", "id").(string)
	if host, placed := c.Do(http.MethodGet, "/v3/volumes/"+id, nil).At(c.T, "volume", "os-vol-host-attr:host").(string); placed {
		return id, host[strings.Index(host, "#")+1:]
	}
	return id, fmt.Sprint(c.Do(http.MethodGet, "/v1/volumes/"+id, nil).At(c.T, "reason"))
}

func (c cloud) goes(volume, hints obj, want string) (id string) {
	c.T.Helper()
	id, got := c.create(volume, hints)
	if got != want && (len(want) < 3 || !strings.HasSuffix(got, want)) {
		c.T.Errorf("%v with %v: got %q, want %q", volume, hints, got, want)
	}
	return id
}

func (c cloud) act(id, action string, args obj) apitest.Answer {
	return c.Do(http.MethodPost, "/v3/volumes/"+id+"/action", obj{action: args})
}

func (c cloud) typed(name string, specs ...fsm.KeyValue) string {
	c.node.Do(c.T, fsm.CreateVolumeType{Type: fsm.VolumeType{ID: name, Name: name, ExtraSpecs: specs}})
	return name
}

func TestVolumesSpreadUntilEveryPoolIsFull(t *testing.T) {
	t.Parallel()
	c := threePools(t)
	for _, want := range []string{"x", "y", "x", "y", "bb"} {
		c.goes(obj{"size": 40}, nil, want)
	}
	c.goes(obj{"size": 40}, nil, "mycluster@aa#x has capacity for 20 of 40 GiB; mycluster@aa#y has capacity for 20 of 40 GiB; solo@bb has capacity for 10 of 40 GiB")
	user := cloud{c.With("X-Auth-Token", "user:"+apitest.Project), c.node}
	id, _ := user.ask(obj{"size": 40}, nil).At(t, "volume", "id").(string)
	apitest.WantAnswers(t, []apitest.Answered{
		{"a user learns no figures", user.Do(http.MethodGet, "/v1/volumes/"+id, nil), 200, "solo@bb has no capacity for 40 GiB"},
		{"message", user.Do(http.MethodGet, "/v3/messages", nil), 200, "Could not find any available weighted backend"},
		{"pools", c.Do(http.MethodGet, "/v3/scheduler-stats/get_pools", nil), 200, `[{"name":"mycluster@aa#x"},{"name":"mycluster@aa#y"},{"name":"solo@bb#bb"}]`},
		{"one pool", c.Do(http.MethodGet, "/v3/scheduler-stats/get_pools?detail=1&name=mycluster@aa%23y", nil), 200, `{"allocated_capacity_gb":80,"backend_state":"up","disks":"hdd"`},
		{"its volumes", c.Do(http.MethodGet, "/v3/volumes?with_count=1&host=vol2@aa%23y", nil), 200, `"count":2`},
	})
}

func TestARequestThatIsOvertakenTakesTheNextPoolOrNone(t *testing.T) {
	t.Parallel()
	c := threePools(t)
	overtake := func(size int, want string) { c.node.BeforePropose = func() { c.goes(obj{"size": size}, nil, want) } }
	overtake(10, "x")
	c.goes(obj{"size": 10}, nil, "y")
	c.goes(obj{"size": 60}, nil, "x")
	overtake(60, "y")
	c.goes(obj{"size": 60}, nil, "other requests have just taken the free space of mycluster@aa")
}

func TestWhatAddsToAPoolNeedsRoomThere(t *testing.T) {
	t.Parallel()
	c := threePools(t)
	ssd, hdd := c.typed("ssd", fsm.KeyValue{Key: "disks", Value: "ssd"}), c.typed("hdd", fsm.KeyValue{Key: "disks", Value: "hdd"})
	id := c.goes(obj{"size": 30, "volume_type": hdd}, nil, "y")
	c.node.Work(t)
	clone := c.goes(obj{"source_volid": id, "size": 50}, nil, "y")
	c.node.Work(t)
	manage := func(host string) apitest.Answer {
		return c.Do(http.MethodPost, "/v3/manageable_volumes", obj{"volume": obj{"host": host, "ref": "lun", "volume_type": ssd}})
	}
	const full = "mycluster@aa#y has capacity for 20 of 30 GiB"
	apitest.WantAnswers(t, []apitest.Answered{
		{"clone", c.ask(obj{"source_volid": id}, nil), 400, full},
		{"snapshot", c.Do(http.MethodPost, "/v3/snapshots", obj{"snapshot": obj{"volume_id": id}}), 400, full},
		{"extension", c.act(id, "os-extend", obj{"new_size": 60}), 400, full},
		{"type of another pool", c.act(id, "os-retype", obj{"new_type": ssd}), 400, "#y does not satisfy the extra spec disks"},
		{"adoption in the wrong pool", manage("vol1@aa#y"), 400, "#y does not satisfy"},
		{"adoption in no pool", manage("vol1@aa#z"), 400, "only x, y"},
		{"adoption", manage("vol1@aa#x"), 202, ""},
	})
	c.node.BeforePropose = func() { apitest.WantStatus(t, c.act(clone, "os-extend", obj{"new_size": 70}), 202) }
	apitest.WantAnswers(t, []apitest.Answered{
		{"extension that is overtaken", c.act(id, "os-extend", obj{"new_size": 31}), 400, "have just taken"},
		{"retype in a full pool", c.act(id, "os-retype", obj{"new_type": c.typed("plain")}), 202, ""},
	})
}

func TestSpaceLimitsOnlyABackendThatHasARatio(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	small := fsm.PoolSpace{Total: 10 * fsm.OneGiB, Free: 10 * fsm.OneGiB, Thin: true}
	c.measure(aa, fsm.Abilities{}, small)
	c.measure(bb, fsm.Abilities{Pools: []fsm.Pool{{Ratio: "30", Reserved: 10}}}, small)
	c.goes(obj{"size": 10, "volume_type": c.typed("thick", fsm.KeyValue{Key: "provisioning:type", Value: "thick"})}, nil, "aa")
	c.goes(obj{"size": 271}, nil, "aa")
	c.goes(obj{"size": 270}, nil, "bb")
	c.goes(obj{"size": 1}, nil, "aa")
}

func TestFiguresOfTheOldSiteDoNotCountAfterAFailover(t *testing.T) {
	t.Parallel()
	c := newCloud(t, using(scheduler.DriverFilter))
	c.thick(aa, 10, fsm.Pool{Filter: "stats.free_capacity_gb > 5"})
	c.thick(bb, 100, fsm.Pool{Filter: "volume.size <"})
	c.goes(obj{"size": 6}, nil, "aa")
	c.goes(obj{"size": 1}, nil, "aa is ruled out by its filter_function; solo@bb has a filter_function that fails at character 14: a number, a name, a text or '(' is needed at the end")
	c.node.Work(t)
	c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": aa, "backend_id": "site-b"})
	c.node.Finish(t, "")
	c.node.Do(t, fsm.SetClusterDisabled{Cluster: aa})
	c.goes(obj{"size": 50}, nil, "aa")
}

type nova struct{ instances.Compute }

func (nova) Server(context.Context, string) (instances.Server, error) {
	return instances.Server{Host: "solo", Project: apitest.Project}, nil
}

func TestHints(t *testing.T) {
	t.Parallel()
	one := obj{"size": 1}
	threePools(t).goes(one, obj{"same_host": nobody}, "x") // without its filter
	c := threePools(t, using(scheduler.SameFilter, scheduler.DifferentFilter, scheduler.LocalityFilter, scheduler.QueryFilter), func(cfg *api.Config) { cfg.Compute = nova{} })
	x := c.goes(one, nil, "x")
	c.goes(one, obj{"same_host": x}, "x")
	y := c.goes(one, obj{"query": `["=", "$capabilities.disks", "hdd"]`}, "y")
	c.goes(one, obj{"different_host": []string{x, y, nobody}}, "bb")
	c.goes(one, obj{"local_to_instance": nobody}, "bb")
	stranger := cloud{c.With("X-Auth-Token", "user:other"), c.node}
	id, _ := stranger.ask(one, obj{"same_host": x}).At(t, "volume", "id").(string)
	apitest.WantAnswers(t, []apitest.Answered{
		{"volume of another project", stranger.Do(http.MethodGet, "/v1/volumes/"+id, nil), 200, "#x has no volume of the hint same_host"},
		{"server of another project", stranger.ask(one, obj{"local_to_instance": nobody}), 400, "no host has the server"},
		{"no id", c.ask(one, obj{"different_host": 7}), 400, "must be the ID of a volume"},
		{"no query", c.ask(one, obj{"query": obj{}}), 400, "must be a list"},
	})
}

func TestAnUnknownZoneFallsBackOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	for allowed, want := range map[bool]int{false: 400, true: 202} {
		c := newCloud(t, func(cfg *api.Config) { cfg.DefaultZone, cfg.ZoneFallback = "east", allowed })
		c.node.Report(t, bb, fsm.Abilities{Zones: []fsm.KeyValue{{Key: "default", Value: "east"}}})
		apitest.WantStatus(t, c.ask(obj{"size": 1, "availability_zone": "mars"}, nil), want)
		if got := c.node.Known().Allocation(bb, "").Volumes; allowed && got != 1 {
			t.Errorf("the default zone has %d volumes", got)
		}
	}
}
