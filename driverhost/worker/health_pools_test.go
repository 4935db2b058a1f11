package worker_test

import (
	"context"
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// gauged is a driver whose measurement a test makes up.
type gauged struct {
	*driver

	stats func() driverhost.Stats
}

func (d gauged) Stats(context.Context) (driverhost.Stats, error) { return d.stats(), nil }

func withGauge(t *testing.T, set driverhost.PoolSettings, stats func() driverhost.Stats) *node {
	t.Helper()
	d := gauged{newDriver(), stats}
	n := start(newWorld(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery, svc.Open, svc.Pools, svc.Functions = 2*time.Second, opener(d.driver, d), set, true
	})
	n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}})
	n.lease.grant()
	synctest.Wait()
	n.must(fsm.FinalizeFormat{Format: fsm.Format})
	time.Sleep(5 * time.Second)
	return n
}

func TestSpaceIsReportedOnlyWhenTheLogExpectsOtherFigures(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var used, calls atomic.Int64
		n := withGauge(t, driverhost.PoolSettings{}, func() driverhost.Stats {
			return driverhost.Stats{TotalCapacityGiB: 100, FreeCapacityGiB: float64(100-used.Load()) - float64(calls.Add(1)%4)/10}
		})
		after := func(what string, reports int, free fsm.Amount) {
			time.Sleep(10 * time.Minute)
			p, _ := n.Applied().Space(clusterName).Of("")
			if p = p.With(n.Applied().Allocation(clusterName, "").GiB); n.proposed("ReportSpace") != reports || (p.Free+50)/fsm.OneGiB != free {
				t.Errorf("%s: got %+v after %d reports, want %d GiB after %d", what, p, n.proposed("ReportSpace"), free, reports)
			}
		}
		after("idle", 1, 100)
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "thick", Size: 10, Host: hostName}})
		used.Add(10)
		after("a volume that takes its size", 1, 90)
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "thin", Size: 10, Host: hostName}})
		after("one that takes nothing", 2, 90)
		used.Add(5)
		after("writes", 3, 85)
		n.promote(fsm.Forced)
		after("a failover", 4, 85)
	})
}

func TestTheLogKnowsTheJournalsOfTheActiveSiteUntilReplicationCatchesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isSizeUnknown, hasCaughtUp atomic.Bool
		n := withGauge(t, driverhost.PoolSettings{}, func() driverhost.Stats {
			stats := driverhost.Stats{TotalCapacityGiB: 100, FreeCapacityGiB: 5}
			stats.Targets = []driverhost.TargetStats{{BackendID: "site-b", Healthy: hasCaughtUp.Load()}}
			if !isSizeUnknown.Load() {
				stats.Journals = []driverhost.JournalStats{{BackendID: "site-b", Bytes: 1 << 30}, {BackendID: "default", Bytes: 40 << 30}}
			}
			return stats
		})
		want := func(when string, gib fsm.Amount) {
			time.Sleep(time.Minute)
			if p, _ := n.Applied().Space(clusterName).Of(""); p.Journals != gib*fsm.OneGiB {
				t.Errorf("%s: got %+v, want journals of %d GiB", when, p, gib)
			}
		}
		want("measured", 40)
		isSizeUnknown.Store(true)
		want("after a restart of the driver", 40)
		hasCaughtUp.Store(true)
		want("without journals", 0)
	})
}

func TestARepeatedMeasurementDoesNotHideNewVolumes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := withGauge(t, driverhost.PoolSettings{}, func() driverhost.Stats {
			return driverhost.Stats{At: time.Now().Truncate(time.Minute).Add(min(3*time.Second, time.Duration(time.Now().Second())*time.Second)), TotalCapacityGiB: 100, FreeCapacityGiB: 100}
		})
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 10, Host: hostName}})
		time.Sleep(30 * time.Second)
		if p, _ := n.Applied().Space(clusterName).Of(""); p.With(10).Free != 90*fsm.OneGiB {
			t.Errorf("got %+v, want a measurement without the volume", p)
		}
	})
}

func TestConfiguredSettingsReplaceThoseOfEachPool(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		n := withGauge(t, driverhost.PoolSettings{Goodness: "100 - capabilities.load"}, func() driverhost.Stats {
			figures := map[string]string{"load": fmt.Sprint(calls.Add(1)), "unread": "1"}
			return driverhost.Stats{Pools: []driverhost.Pool{
				{Name: "b", TotalCapacityGiB: math.NaN(), FreeCapacityGiB: math.Inf(1), Figures: figures, Goodness: "1", Ratio: "auto"},
				{Name: "a", Offers: map[string][]string{"disks": {"ssd"}}, Reserved: 5},
			}}
		})
		want := []fsm.Pool{
			{Name: "a", Capabilities: []fsm.KeyValue{{Key: "disks", Value: "ssd"}}, Reserved: 5, Ratio: "20", Goodness: "100 - capabilities.load"},
			{Name: "b", Ratio: "auto", Goodness: "100 - capabilities.load"},
		}
		time.Sleep(10 * time.Minute)
		if got := n.self().Abilities.Pools; !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		b, _ := n.Applied().Space(clusterName).Of("b")
		if reports := n.proposed("ReportSpace"); b.Total != fsm.AmountUnknown || b.Free != fsm.AmountInfinite || len(b.Figures) != 1 || reports < 9 || reports > 11 {
			t.Errorf("got %+v after %d reports, want one a minute", b, reports)
		}
	})
}

func TestPoolsBeyondALogEntryAreLeftOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := withGauge(t, driverhost.PoolSettings{Filter: strings.Repeat("1", 5000)}, func() (s driverhost.Stats) {
			for i := range 300 {
				s.Pools = append(s.Pools, driverhost.Pool{Name: fmt.Sprint(i)})
			}
			return s
		})
		if got := len(n.Applied().Space(clusterName).Pools); got < 100 || got != len(n.self().Abilities.Pools) || fsm.Check(fsm.Meta{}, fsm.ReportAbilities{Abilities: *n.self().Abilities}) != nil {
			t.Errorf("got %d measured pools of %d", got, len(n.self().Abilities.Pools))
		}
	})
}
