package fsm_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func inPool(pool string, limit, weight int64) fsm.Choice {
	return fsm.Choice{Host: n1, Room: fsm.Room{Pool: pool, Limit: limit}, Weight: weight, Cost: 1}
}

func among(id string, choices ...fsm.Choice) fsm.CreateVolume {
	return fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 10, ProjectID: "p", Replicated: true}, Choices: choices}
}

// places applies every command about pools.
func (l *log) places() {
	l.done(fsm.SetClusterDisabled{Cluster: dev},
		fsm.ReportAbilities{Host: n2, Abilities: fsm.Abilities{Pools: []fsm.Pool{{Name: "a", Reserved: 5, Ratio: "auto", Filter: "1", Goodness: "2"}}}},
		fsm.ReportSpace{Host: n2, Epoch: l.cluster(dev).Epoch, Pools: []fsm.PoolSpace{{Pool: "a", Total: 900, Free: fsm.AmountInfinite, Provisioned: 1, Thin: true, Settled: 2}}},
		among("pooled", inPool("a", 11, 5), inPool("b", 0, 1)), among("too-late", inPool("a", 11, 5)),
		fsm.ExtendVolume{ID: "pooled", Size: 11, Room: fsm.Room{Pool: "a", Limit: 11}},
		fsm.SetClusterDisabled{Cluster: dev, Disabled: true, Reason: "failed-over"})
}

func TestRequestsThatSawOneStateSpreadAndStopAtTheLimits(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	got := ""
	for i := range 7 {
		l.do(among(fmt.Sprint(i), inPool("a", 30, 15), inPool("b", 39, 0)))
		got += l.vol(fmt.Sprint(i)).Pool
	}
	equal(t, "pools", got, "aababb")
	equal(t, "the last one", l.s.VolumeProblem("6").Cause.Reason, fsm.PoolsFilled)
	equal(t, "allocated", l.s.Allocation(dev, ""), fsm.Allocation{Volumes: 6, GiB: 60, Pending: 60})

	l.finishOps(n1)
	clone := among("clone", inPool("a", 30, 0))
	clone.Volume.SourceVolumeID = "0"
	l.conflict(clone, fsm.PoolsFilled)
	room := fsm.Room{Pool: "b", Limit: 39}
	l.do(fsm.ExtendVolume{ID: "2", Size: 15, Room: room})
	l.conflict(fsm.ExtendVolume{ID: "4", Size: 15, Room: room}, fsm.PoolsFilled)
	equal(t, "after a restart", restored(t, l.s).Allocation(dev, "b"), fsm.Allocation{Volumes: 3, GiB: 35, Pending: 5})
}

func TestPoolOfAVolumeThatWasNotPlacedInOne(t *testing.T) {
	t.Parallel()
	for want, v := range map[string]fsm.Volume{
		"192.0.2.1:/share": {Origin: fsm.VolumeOrigin{Host: "old@nfs#192.0.2.1:/share"}},
		"fast":             {ProviderData: `{"metadata": {"pool": "slow"}, "pool": "fast"}`},
		"":                 {ProviderData: `another driver's "pool"`},
	} {
		equal(t, "pool", v.PoolName(), want)
	}
}

func TestSpaceIsThatOfTheSiteInUse(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	free := func() fsm.Amount { p, _ := l.s.Space(dev).Of(""); return p.With(3).Free }
	report := func(host string, epoch uint64, free fsm.Amount) {
		l.do(fsm.ReportSpace{Host: host, Epoch: epoch, Pools: []fsm.PoolSpace{{Free: free, Settled: 1}}})
	}
	report(n2, 1, 900)
	report(n1, 1, 500)
	equal(t, "the newest, less what came since", free(), 300)
	l.failsOver("f1", "site-b")
	equal(t, "after the switch", free(), fsm.AmountUnknown)
	report(n2, 2, 700)
	report(n1, 1, 100)
	equal(t, "after a late report of the old site", free(), 500)
}

// checkAllocation compares the running sums with the volumes and operations.
func (h *history) checkAllocation() {
	h.Helper()
	growth, want := map[string]int64{}, map[[2]string]fsm.Allocation{}
	for svc := range h.s.Services() {
		for op := range h.s.OwedBy(svc.Host) {
			if op.Kind == fsm.OpExtendVolume {
				growth[op.VolumeID] += op.Reserved.Gigabytes
			}
		}
	}
	for cl := range h.s.Clusters() {
		for _, pool := range []string{"", "a"} {
			want[[2]string{cl.Name, pool}] = fsm.Allocation{}
		}
	}
	for _, v := range everyVolume(h.s) {
		for key, sum := range want {
			if !v.Uncreated && key[0] == v.ClusterName() && (key[1] == "" || key[1] == v.PoolName()) {
				want[key] = fsm.Allocation{Volumes: sum.Volumes + 1, GiB: sum.GiB + v.Size + growth[v.ID]}
			}
		}
	}
	for key, sum := range want {
		if got := h.s.Allocation(key[0], key[1]); got.Volumes != sum.Volumes || got.GiB != sum.GiB || got.Pending < 0 || got.Pending > got.GiB {
			h.Errorf("%v: counted %+v, want %+v", key, got, sum)
		}
	}
}
