//go:build ceph

package rbd_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/api/client"
)

var (
	idleWindow = flag.Duration("busy.window", 2*time.Minute, "how long the benchmarks count idle requests")
	smallPool  = flag.Int("busy.small", 100, "number of images in the baseline of BenchmarkSiteLossScaling")
	largePool  = flag.Int("busy.large", 1000, "number of images that BenchmarkSiteLossScaling compares with the baseline")
)

// BenchmarkIdleRequests counts the requests that an idle deployment sends to the OSDs: first with
// the programs of an earlier release, then on the same images after an upgrade.
func BenchmarkIdleRequests(b *testing.B) {
	const goal = 0.1
	if *busyDriver != "ours" {
		b.Fatalf("-busy.driver=%s: only ours has a baseline", *busyDriver)
	}
	for _, members := range []int{1, 3} {
		b.Run(fmt.Sprint("members=", members), func(b *testing.B) {
			previous := busyProgram(b)
			previous.path += "-previous"
			l := newBusyLab(b, "lockstep-previous", previous, members)
			l.createTracked(*busyImages)
			l.awaitFirstCopies()
			baseline := l.idleRequestRate()

			l.upgradeNodes(previous.path)
			current := l.idleRequestRate()

			b.ReportMetric(0, "ns/op")
			b.ReportMetric(baseline, "previous-requests/s")
			b.ReportMetric(current, "requests/s")
			if current > goal*baseline {
				b.Errorf("got %.1f requests a second, want at most %v of the previous release's %.1f", current, goal, baseline)
			}
		})
	}
}

// BenchmarkSiteLossScaling times a forced failover after a site loss, from the request to its end,
// for two pool sizes. Each size gets new clusters.
func BenchmarkSiteLossScaling(b *testing.B) {
	const goal = 1.5
	var perImage []time.Duration
	for _, images := range []int{*smallPool, *largePool} {
		b.Run(fmt.Sprint("images=", images), func(b *testing.B) {
			cost := timeSiteLoss(b, images) / time.Duration(images)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(cost.Seconds()*1000, "ms/image")
			perImage = append(perImage, cost)
		})
	}
	if len(perImage) != 2 {
		b.Fatalf("got %d measurements, want one for each size", len(perImage))
	}
	if float64(perImage[1]) > goal*float64(perImage[0]) {
		b.Errorf("an image costs %v among %d, want at most %v times the %v among %d", perImage[1], *largePool, goal, perImage[0], *smallPool)
	}
}

func timeSiteLoss(b *testing.B, images int) time.Duration {
	l := newBusyLab(b, "lockstep", busyProgram(b), 3)
	l.createTracked(images)
	l.writeTracked()
	hasAllWrites := func(v *trackedVolume) error {
		got, err := v.read(l.pools[target])
		if err != nil {
			return err
		}
		return v.history().checkRecovery(got, time.Now())
	}
	l.awaitFirstCopies()
	l.awaitEach("writes replicated", l.tracked, hasAllWrites)

	l.control("kill a")
	f := l.switchSites(client.Forced)

	// The time counts only if every volume has its data and accepts writes.
	if f.Partial() {
		b.Fatalf("the failover has left volumes or members behind: %+v", f.Results)
	}
	l.check(l.forEach(l.tracked, hasAllWrites))
	l.writeTracked()
	return f.FinishedAt.Sub(f.RequestedAt)
}

func (b *busyLab) awaitFirstCopies() {
	b.awaitEach("first copies complete", b.tracked, func(v *trackedVolume) error {
		image, err := ceph.OpenImageReadOnly(b.pools[b.standby], v.imageName(), ceph.NoSnapshot)
		if err != nil {
			return err
		}
		defer image.Close()
		_, err = image.GetMetadata(wholeKey)
		return err
	})
}

// upgradeNodes restarts all nodes with the current programs, and finalizes the upgrade.
func (b *busyLab) upgradeNodes(previousDriver string) {
	for _, one := range b.all {
		one.end(b.lab)
	}
	for _, one := range b.all {
		config, err := os.ReadFile(one.path + ".yaml")
		b.check(err)
		config = bytes.ReplaceAll(config, []byte(previousDriver), []byte(ours.path))
		b.check(os.WriteFile(one.path+".yaml", config, 0o600))
		one.program = b.path("lockstep")
		one.start(b.lab)
	}
	b.settled(b.active)
	b.eventually(stallLimit, "upgrade finalized", func() error {
		_, err := b.command("upgrade", "finalize", "--yes") // refused until every node has answered
		return err
	})
}

// idleRequestRate returns how many requests a second all drivers together send to the OSDs of both sites.
func (b *busyLab) idleRequestRate() float64 {
	// A driver that monitors nothing would be cheap, too.
	b.await("replication reported healthy", func() (int, string) {
		cluster, err := b.api.Cluster(b.Context(), clusterName)
		b.check(err)
		if len(cluster.Replication) == 1 && cluster.Replication[0].Healthy && cluster.Replication[0].Lag != "" {
			return 0, ""
		}
		return 1, fmt.Sprintf("%+v", cluster.Replication)
	})
	return b.requestRate(filepath.Base(b.all[0].program))
}

// requestRate counts the requests of all drivers during one window.
func (b *busyLab) requestRate(what string) float64 {
	time.Sleep(*idleWindow / 4) // the work after a start is not idle work

	before := b.requestCounters()
	began := time.Now()
	time.Sleep(*idleWindow)
	after := b.requestCounters()
	elapsed := time.Since(began)

	total := 0
	for _, requests := range after {
		total += requests
	}
	for socket, requests := range before {
		if after[socket] < requests {
			b.Fatalf("the connection %s has ended, so its requests cannot be counted", socket)
		}
		total -= requests
	}
	if total == 0 {
		b.Fatal("counted no request")
	}
	rate := float64(total) / elapsed.Seconds()
	b.progressf("%s: %.1f requests a second on %d connections", what, rate, len(after))
	return rate
}

// requestCounters returns librados's count of OSD requests for each admin socket of the drivers.
func (l *lab) requestCounters() map[string]int {
	sockets, err := filepath.Glob(filepath.Join(l.dir, "?", "run", "client.lockstep.*.asok"))
	l.check(err)
	counters := map[string]int{}
	for _, socket := range sockets {
		conn, err := (&net.Dialer{}).DialContext(l.Context(), "unix", socket)
		if errors.Is(err, syscall.ECONNREFUSED) { // left by a driver that has ended
			continue
		}
		l.check(err)
		_, err = conn.Write([]byte(`{"prefix": "perf dump", "logger": "objecter"}` + "\x00"))
		l.check(err)
		var length uint32
		l.check(binary.Read(conn, binary.BigEndian, &length))
		var dump struct{ Objecter struct{ Op int } }
		l.check(json.NewDecoder(conn).Decode(&dump))
		l.check(conn.Close())
		counters[socket] = dump.Objecter.Op
	}
	return counters
}

// separateAdminSockets gives each later connection of a driver its own socket, so that requestCounters misses none.
func (l *lab) separateAdminSockets() {
	for _, site := range poolsOf {
		path := filepath.Join(l.dir, site, "ceph.conf")
		conf, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
		l.check(err)
		_, err = conf.WriteString("[client.lockstep]\nadmin_socket = $run_dir/$name.$pid.$cctid.asok\n")
		l.check(errors.Join(err, conf.Close()))
	}
}
