package openstack_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/protection"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/fsm"
)

// slowCloud adds Neutron, single servers and the delays of a real cloud to a [standIn], in which nothing changes.
type slowCloud struct {
	*standIn

	sleep func(time.Duration)
}

func (c slowCloud) RoundTrip(r *http.Request) (*http.Response, error) {
	const perRequest, perRow = 100 * time.Millisecond, 12 * time.Millisecond
	answer, rows := c.answer(r)
	c.sleep(perRequest + time.Duration(rows)*perRow)
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

// answer also returns how many rows of it are slow.
func (c slowCloud) answer(r *http.Request) (object, int) {
	var rows []object
	path := r.URL.Path
	switch {
	case r.URL.Query().Has("changes-since"), strings.HasSuffix(path, "/shares"):
		return object{}, 0
	case path == "/v2.0/agents":
		for _, service := range c.lists["services"] {
			rows = append(rows, object{"host": service["host"], "agent_type": "Open vSwitch agent", "alive": true})
		}
		return object{"agents": rows}, 0
	case path == "/v2.0/ports":
		for _, id := range r.URL.Query()["device_id"] {
			rows = append(rows, object{"id": id, "device_id": id, "network_id": id[:len(id)-1], "status": "ACTIVE", "admin_state_up": true})
		}
		return object{"ports": rows}, len(rows) / 2
	case strings.HasPrefix(path, "/v2.1/servers/0"):
		n, _ := strconv.Atoi(path[strings.LastIndex(path, "-")+1:])
		return object{"server": c.lists["servers"][n]}, 1
	case strings.HasPrefix(path, "/v2.1/"):
		key := strings.NewReplacer("/v2.1/", "", "os-", "", "/detail", "", "-", "_").Replace(path)
		page := c.page(key, r)
		if slices.Contains([]string{"servers", "server_groups"}, key) {
			rows, _ = page[key].([]object)
		}
		return page, len(rows)
	}
	return object{"provider_summaries": c.providers}, len(c.providers) / 2
}

type inventoriedNova struct {
	*openstack.Nova

	inventory *instances.Inventory
}

func (n inventoriedNova) Inventory() *instances.Inventory { return n.inventory }

// warmNode returns a function that makes the report of a node after its first periodic check.
func warmNode(tb testing.TB, count int, sleep func(time.Duration)) (report, stop func()) {
	tb.Helper()
	state := stateWithServers(tb, count)
	shared := state.Clone()
	cloud := cloudOf(slowCloud{standIn: newStandIn(count), sleep: sleep})
	cloud.Placement = somewhere
	cloud.Neutron = somewhere
	nova := inventoriedNova{Nova: openstack.NewNova(cloud, somewhere)}
	nova.inventory = instances.NewInventory(nova.Nova, func() *fsm.State { return shared })
	ctx, cancel := context.WithCancel(tb.Context())
	var running sync.WaitGroup
	running.Go(func() { nova.inventory.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}

	survey, err := instances.AskAndRenew(ctx, nova)
	if err == nil {
		_, err = survey.Look(ctx, state, instances.Question{Cluster: "prod@files", Target: "site-b", Forced: true, SiteLost: true})
	}
	if err != nil {
		tb.Error(err)
	}
	return func() {
		p := protection.Report(ctx, protection.Input{State: state, Nova: nova})
		if !p.NovaAnswered || len(p.Servers) != count || p.Inventory == nil || p.Inventory.Instances != count {
			tb.Errorf("got %d instances, inventory %v, and the causes %v", len(p.Servers), p.Inventory, p.Causes)
		}
	}, stop
}

func TestProtectionWaitsLittleForALargeCloud(t *testing.T) {
	t.Parallel()
	counts := []int{1000, 10_000}
	if testing.Short() {
		counts = counts[:1]
	}
	for _, count := range counts {
		synctest.Test(t, func(t *testing.T) {
			report, stop := warmNode(t, count, time.Sleep)
			defer stop()
			began := time.Now()
			report()
			if waited := time.Since(began); waited > time.Second {
				t.Errorf("%d instances: waited %s for the cloud", count, waited)
			}
		})
	}
}

// BenchmarkProtection measures the node's own work. [TestProtectionWaitsLittleForALargeCloud] bounds the rest.
func BenchmarkProtection(b *testing.B) {
	for _, count := range []int{1000, 10_000} {
		b.Run(strconv.Itoa(count), func(b *testing.B) {
			report, stop := warmNode(b, count, func(time.Duration) {})
			defer stop()
			for b.Loop() {
				report()
			}
		})
	}
}
