package bench_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var scaleVolumes = flag.Int("volumes", 1_000_000, "number of volumes in BenchmarkSiteLoss; more than 1,000")

// BenchmarkSiteLoss measures a large deployment as a whole: the failover of all its clusters
// at once, the slowest other commit in that time, the leader's memory, a restart, and both
// ends of the list of volumes.
func BenchmarkSiteLoss(b *testing.B) {
	for _, clusters := range []int{1, 100} {
		b.Run(fmt.Sprintf("clusters=%d", clusters), func(b *testing.B) {
			d := start(b, setup{logs: b.ArtifactDir(), clusters: clusters})
			marker := d.restore(b, *scaleVolumes)
			first, last := d.page(b, "", 1000), d.page(b, "?marker="+marker, 1000)
			from, to, slowest, disk := "default", "site-b", d.commitMeanwhile(b), d.watchDisk(b)
			var took []time.Duration
			for b.Loop() {
				took = append(took, d.loseSite(b, from, to))
				from, to = to, from
			}
			report(b, "ms-failover", median(took))
			report(b, "ms-slowest-commit", slowest())
			report(b, "ms-slowest-fsync-baseline", disk.slowest())
			report(b, "ms-first-page", first)
			report(b, "ms-last-page", last)
			leader := strconv.Itoa(d.leader().PID())
			b.ReportMetric(float64(sum(b, []string{leader}, "smaps_rollup", `Rss: +(\d+)`))/1024, "MiB-leader")
			report(b, "ms-restart", d.restartFollower(b))
			report(b, "ms-fsync-baseline", d.fsync(b))
		})
	}
}

// restore fills the deployment from a backup, which is far quicker than a request for each
// volume. It returns the volume after which the oldest thousand are listed.
func (d *deployment) restore(b *testing.B, volumes int) (marker string) {
	b.Helper()
	backup, marker := d.backupWith(b, volumes, 0)
	d.restoreBackup(b, backup)
	return marker
}

// backupWith returns a backup of the deployment with further volumes, of which some have an instance each.
func (d *deployment) backupWith(b *testing.B, volumes, attached int) (content []byte, marker string) {
	b.Helper()
	d.fill(b, 0)
	var backup bytes.Buffer
	must(b, d.client.SaveSnapshot(b.Context(), &backup))
	about, state, err := fsm.ReadBackup(&backup)
	must(b, err)
	clusters := d.clusterNames()
	for i := range volumes {
		cl, _ := state.Cluster(clusters[i%len(clusters)])
		v := fsm.Volume{
			ID: uuid.NewString(), ProjectID: "admin", Name: fmt.Sprint("v", i), Size: 1, VolumeType: "replicated", Replicated: true,
			Host: strings.Replace(cl.Name, "bench", d.Nodes[0].Name, 1),
		}
		if i == 1000 {
			marker = v.ID
		}
		index := state.Index() + 1
		must(b, state.Apply(fsm.Meta{Index: index}, fsm.CreateVolume{Volume: v}))
		must(b, state.Apply(fsm.Meta{Index: index + 1}, fsm.EndOperation{Operation: index, Host: v.Host, Epoch: cl.Epoch}))
		if i < attached {
			attachment := fsm.Attachment{ID: uuid.NewString(), VolumeID: v.ID, ProjectID: v.ProjectID, Instance: uuid.NewString()}
			must(b, state.Apply(fsm.Meta{Index: index + 2}, fsm.CreateAttachment{Attachment: attachment}))
		}
	}
	backup.Reset()
	must(b, fsm.WriteBackup(&backup, about, state))
	return backup.Bytes(), marker
}

func (d *deployment) restoreBackup(b *testing.B, backup []byte) {
	b.Helper()
	path := d.Path("backup")
	must(b, os.WriteFile(path, backup, 0o600))
	d.Lose(d.Nodes...)
	d.Run(d.Nodes[0], "state", "restore", path, d.Nodes[0].Config, "--yes", "--reason", "benchmark")
	d.Start(d.Nodes...)
	for _, n := range d.Nodes {
		d.awaitStatus(n, func(s client.Status) bool { return s.FailureTolerance > 0 }) // all three vote
	}

	// The driver that answers at once can confirm neither the active site nor a volume.
	// The baseline, 0.6.0, asks for neither.
	if d.program == "" {
		for _, name := range d.clusterNames() {
			d.Run(d.Nodes[0], "cluster", "adopt", name, "--site", "default", "--yes")
		}
		d.settle()
		d.Run(d.Nodes[0], "state", "confirm", "--all", "--yes")
	}
	d.settle()
	for _, n := range d.Nodes {
		d.awaitStatus(n, func(s client.Status) bool { return s.Ready })
	}
}

// loseSite fails over all clusters as an operator does.
func (d *deployment) loseSite(b *testing.B, from, to string) time.Duration {
	b.Helper()
	began := time.Now()
	d.Run(d.Nodes[0], "failover", "--site", from, "--to", to, "--mode", "forced", "--allow-working-site", "--yes", "--wait")
	return time.Since(began)
}

// commitMeanwhile commits a change every 20 ms, until the caller asks for the slowest one.
func (d *deployment) commitMeanwhile(b *testing.B) func() time.Duration {
	b.Helper()
	ctx, stop := context.WithCancel(b.Context())
	var slowest time.Duration
	var commits sync.WaitGroup
	b.Cleanup(commits.Wait)
	commits.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
			began := time.Now()
			if err := d.client.SetDefaultQuota(ctx, map[string]int64{"volumes": -1}); err != nil && ctx.Err() == nil {
				b.Error(err)
			}
			slowest = max(slowest, time.Since(began))
		}
	})
	return func() time.Duration {
		stop()
		commits.Wait()
		return slowest
	}
}

// restartFollower kills a follower, and measures from its start until it is ready.
func (d *deployment) restartFollower(b *testing.B) time.Duration {
	b.Helper()
	node := d.follower()
	d.Kill(node)
	began := time.Now()
	d.Start(node)
	d.awaitStatus(node, func(s client.Status) bool { return s.Ready })
	return time.Since(began)
}

func (d *deployment) awaitStatus(n *devcluster.Agent, wanted func(client.Status) bool) {
	d.Helper()
	c := d.Client(client.Options{}, n)
	d.Await(n.Name+" is ready", func() error {
		status, err := c.Status(d.Context())
		if err == nil && !wanted(status) {
			return fmt.Errorf("%+v", status)
		}
		return err
	})
}

// page returns the median time for a page of volumes in detail.
func (d *deployment) page(b *testing.B, query string, want int) time.Duration {
	b.Helper()
	var took []time.Duration
	for range 9 {
		req, err := http.NewRequestWithContext(b.Context(), http.MethodGet, "http://"+d.Nodes[0].API+"/v3/admin/volumes/detail"+query, http.NoBody)
		must(b, err)
		req.Header.Set("X-Auth-Token", "admin:admin")
		began := time.Now()
		resp, err := http.DefaultClient.Do(req)
		must(b, err)
		body, err := io.ReadAll(resp.Body)
		took = append(took, time.Since(began))
		must(b, errors.Join(err, resp.Body.Close()))
		if rows := bytes.Count(body, []byte(`"availability_zone"`)); rows != want {
			b.Fatalf("%s, with %d volumes", resp.Status, rows)
		}
	}
	return median(took)
}

func must(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}
