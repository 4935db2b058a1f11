package worker_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/cephcost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The simulated storage. Its work is that of the Ceph driver: TestAQuickPassCostsWhatHasChanged checks it on Ceph.
const (
	objectSize  = 4 * mebibyte
	cloudSize   = 100 << 40
	dailyChange = 0.01 // of the objects
	day         = 24 * time.Hour

	callTime   = 500 * time.Millisecond // the round trips of one call, half of them to the other site
	workPerSec = 200 * mebibyte         // within one call
)

// costModel is how a simulated driver finds changes.
type costModel int

const (
	mirrorSnapshots costModel = iota // by object maps, in a quick pass
	journals                         // by the version of every object, since each volume is written all the time
	release060                       // likewise, but with snapshot mirroring, and with a rate of 32 MiB/s
)

// largeCloud is a driver whose volumes are fully allocated, and change evenly.
type largeCloud struct {
	*driver

	model   costModel
	objects int64 // of each volume

	guard   sync.Mutex
	volumes map[string]*simulatedVolume
	since   time.Time // when the measurement began
	figures cloudFigures
}

type simulatedVolume struct {
	hasBaseline bool
	beganAt     time.Time // of the pass over the changes that is in progress
	comparedAt  time.Time // when the last one began
	endedAt     time.Time
	sweeps      bool  // that pass asks about every object
	changed     int64 // objects that it must read
}

// cloudFigures are about the time since the warm-up.
type cloudFigures struct {
	longestGap time.Duration // between the ends of two passes over the changes of one volume
	passes     int
	stats      int64 // objects that those passes have asked about
	fullBytes  int64
	span       time.Duration
	entries    int
}

func (f cloudFigures) fullPassTime() time.Duration {
	return time.Duration(float64(f.span) * cloudSize / float64(max(f.fullBytes, 1)))
}

func (d *largeCloud) VerifyReplica(ctx context.Context, req driverhost.VerifyRequest) (driverhost.VerifyResult, error) {
	result := d.compare(req)
	return result, sleep.For(ctx, callTime+time.Duration(result.Work)*time.Second/workPerSec)
}

func (d *largeCloud) compare(req driverhost.VerifyRequest) driverhost.VerifyResult {
	d.guard.Lock()
	defer d.guard.Unlock()
	result := driverhost.VerifyResult{Allocated: d.objects * objectSize, AtRisk: d.model != journals}
	v := d.volumes[req.Volume.ID]
	if req.Offset == 0 && !req.Full {
		v.beganAt = time.Now()
		v.sweeps = d.model != mirrorSnapshots || !req.Quick || !v.hasBaseline
		v.changed = int64(dailyChange*float64(d.objects)*float64(time.Since(v.comparedAt))/float64(day)) + 1
	}

	// The offset counts the objects that the pass asks about. Those that it reads are spread among them.
	asked := d.objects
	read := d.objects
	if !req.Full {
		read = min(v.changed, d.objects)
	}
	if !req.Full && !v.sweeps {
		asked = read + cephcost.SweptObjects
	}
	workPerObject := cephcost.Stat + read*objectSize/asked
	count := min(req.MaxBytes/workPerObject+1, asked-req.Offset)
	result.Next = req.Offset + count
	result.Done = result.Next == asked
	result.Work = count * workPerObject
	if d.model != release060 {
		result.Work += cephcost.Call
	}

	if req.Full {
		d.figures.fullBytes += count * objectSize
		return result
	}
	d.figures.stats += count
	if result.Done {
		d.noteGap(v)
		d.figures.passes++
		*v = simulatedVolume{hasBaseline: true, comparedAt: v.beganAt, endedAt: time.Now()}
	}
	return result
}

func (d *largeCloud) noteGap(v *simulatedVolume) {
	d.figures.longestGap = max(d.figures.longestGap, min(time.Since(v.endedAt), time.Since(d.since)))
}

// simulateCloud runs the real verifier with its default settings. No volume has had a full pass at the start.
func simulateCloud(t *testing.T, model costModel, volumes int, warmUp, span time.Duration) (figures cloudFigures, n *node) {
	t.Helper()
	d := &largeCloud{driver: newDriver(), model: model, objects: cloudSize / objectSize / int64(volumes), volumes: map[string]*simulatedVolume{}}
	d.can.Verify = true
	for i := range volumes {
		d.volumes[fmt.Sprint("v", i)] = &simulatedVolume{comparedAt: time.Now()}
	}
	n = start(newWorld(t), d.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery = time.Hour
		svc.Open = opener(d.driver, d)
		svc.Targets = []string{"site-b"}
	})
	n.lease.grant()
	synctest.Wait()
	n.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b"}}, fsm.FinalizeFormat{Format: fsm.Format})
	if model == release060 {
		n.must(fsm.SetVerification{Cluster: clusterName, Rate: defaultRate})
	}
	for i := range volumes {
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprint("v", i), Size: d.objects * objectSize / gibibyte, Host: hostName, Replicated: true}})
	}

	time.Sleep(warmUp)
	entries := func() int { return n.proposed("ReportComparedChanges") + n.proposed("ReportVerification") }
	d.guard.Lock()
	d.since = time.Now()
	d.figures = cloudFigures{span: span, entries: -entries()}
	d.guard.Unlock()

	time.Sleep(span)
	d.guard.Lock()
	defer d.guard.Unlock()
	for _, v := range d.volumes {
		d.noteGap(v)
	}
	d.figures.entries += entries()
	return d.figures, n
}

// With -short, the cloud has fewer and larger volumes. With -v, the test prints its figures.
//
//race:skip It makes very many calls, and other tests have overlapping ones.
func TestTheChangesOf100TiBAreComparedAsOftenAsTheManualSays(t *testing.T) {
	t.Parallel()
	volumes := 2048
	if testing.Short() {
		volumes = 100
	}
	for _, c := range []struct {
		name         string
		model        costModel
		warmUp, span time.Duration
		interval     time.Duration
	}{
		{"snapshot mirroring", mirrorSnapshots, 3 * time.Hour, 2 * time.Hour, 3 * time.Minute},
		{"journal mirroring", journals, 6 * time.Hour, 11 * time.Hour, 6 * time.Hour},
		{"costs and rate of 0.6.0", release060, 12 * time.Hour, 24 * time.Hour, 0},
	} {
		bubble(t, c.name, func(t *testing.T) {
			got, n := simulateCloud(t, c.model, volumes, c.warmUp, c.span)
			t.Logf("%d volumes: changes at least every %v, with %.0f objects asked about per second; a full pass in %.1f days; %.1f log entries per minute",
				volumes, got.longestGap.Round(time.Second), float64(got.stats)/c.span.Seconds(), got.fullPassTime().Hours()/24, float64(got.entries)/c.span.Minutes())
			if c.model == release060 {
				if got.longestGap < time.Hour {
					t.Error("the simulation does not show the cost of asking about every object")
				}
				return
			}
			if got.longestGap > c.interval || got.fullPassTime() > 6*day || float64(got.entries) > 4*c.span.Minutes() {
				t.Errorf("want changes every %v, a full pass within 6 days, and few entries", c.interval)
			}

			// The log has the same picture, although it learns it only once a minute.
			s := n.Applied()
			for v, statuses := range s.ClusterVerifications(clusterName) {
				if age := time.Since(s.ChangesComparedAt(v, statuses[0]).Time()); age > 3*c.interval/2 {
					t.Fatalf("the log says that the changes of %s were compared %v ago", v.ID, age)
				}
			}
		})
	}
}
