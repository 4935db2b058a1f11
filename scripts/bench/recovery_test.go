package bench_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/raftnode"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var (
	recoveryRuns   = flag.Int("recovery", 0, "number of measurements of each recovery; 0 skips them")
	recoveryLeases = flag.String("recovery-leases", "", "lease settings to compare with the default, each as DURATION/KILL/GRACE")
	recoveryJSON   = flag.String("recovery-json", "", "file for the measured times")
)

// TestRecovery measures the time from kill -9 of a process until the deployment works
// again, first with the default configuration. See make recovery.
func TestRecovery(t *testing.T) {
	if *recoveryRuns == 0 {
		t.Skip("runs only with -recovery")
	}
	lease := raftnode.DefaultLeaseTiming()
	var all []recoveries
	for setting := range strings.FieldsSeq(fmt.Sprintf("%v/%v/%v %s", lease.Duration, lease.Kill, lease.Grace, *recoveryLeases)) {
		times := strings.Split(setting, "/")
		if len(times) != 3 {
			t.Fatalf("lease setting %q must be DURATION/KILL/GRACE", setting)
		}
		out := recoveries{Lease: times[0], Kill: times[1], Grace: times[2], Runs: *recoveryRuns}
		t.Run(strings.Join(times, "-"), out.measure)
		out.print()
		all = append(all, out)
	}
	raw, err := json.MarshalIndent(all, "", "  ")
	if err == nil && *recoveryJSON != "" {
		err = os.WriteFile(*recoveryJSON, append(raw, '\n'), 0o600)
	}
	if err != nil {
		t.Error(err)
	}
}

// beyondGrace is how much longer than the lease's grace a failover may take with a dead member.
const beyondGrace = 3 * time.Second

// recovery is one way to lose a node.
type recovery struct {
	name     string
	measure  func(*deployment, *testing.T, int) time.Duration
	failover bool // it ends with a failover, and so has a limit
}

func allRecoveries() []recovery {
	return []recovery{
		{"leader killed: next commit", (*deployment).nextCommit, false},
		{"leader and executor killed right after the request: done", finish("", "", nil), true},
		{"leader and executor killed while draining: done", finish(holdCreate, client.PhaseDraining, nil), true},
		{"leader and executor killed in the driver's call: done", finish(holdFailover, client.PhasePromoting, nil), true},
		{"the same, and systemd restarts the agent: done", finish(holdFailover, client.PhasePromoting, (*deployment).restart), true},
		{"leader killed while switching: done", finish(holdCompleted, client.PhaseSwitching, nil), true},
		{"member killed right before the request: done", (*deployment).withoutMember, true},
	}
}

// measure fills in the results for r's lease setting. The recoveries mostly wait, so each has its
// own deployment, and they run side by side.
func (r *recoveries) measure(t *testing.T) {
	grace, err := time.ParseDuration(r.Grace)
	if err != nil {
		t.Fatal(err)
	}
	r.Recoveries = make([]distribution, len(allRecoveries()))
	for i, of := range allRecoveries() {
		t.Run(of.name, func(t *testing.T) {
			t.Parallel()
			d := start(t, setup{logs: t.ArtifactDir(), settings: fmt.Sprintf("log_level: debug\nlease: {duration: %s, kill: %s, grace: %s}", r.Lease, r.Kill, r.Grace)})
			if i == 0 {
				r.Baseline.FsyncMS, r.Baseline.RoundTripMS = ms(d.fsync(t)), ms(d.roundTrip(t))
			}
			r.Recoveries[i] = d.repeat(t, of)
			if got, limit := r.Recoveries[i].Max, ms(grace+beyondGrace); of.failover && got > limit {
				t.Errorf("got up to %.0f ms, want at most %.0f ms: the grace plus %v", got, limit, beyondGrace)
			}
		})
	}
}

// repeat measures a recovery several times.
func (d *deployment) repeat(t *testing.T, of recovery) distribution {
	t.Helper()
	disk := d.watchDisk(t)
	d.Must(d.client.SetDefaultQuota(t.Context(), map[string]int64{"volumes": -1, "gigabytes": -1})) // every run may create a volume
	var runs []run
	for i := range *recoveryRuns {
		d.revive(t)
		disk.slowest()
		began := time.Now()
		took := of.measure(d, t, i)
		runs = append(runs, run{Began: began, MS: ms(took), FsyncMS: ms(disk.slowest())})
		fmt.Fprintf(os.Stderr, "%s  %s: %d of %d: %.0f ms\n", began.Format(time.TimeOnly), of.name, i+1, *recoveryRuns, ms(took))
	}
	all := distributionOf(of.name, runs)
	for _, n := range d.Nodes {
		log, err := os.ReadFile(n.Log)
		d.Must(err)
		all.LostLeases += strings.Count(string(log), "lease expired, service stopped")
	}
	return all
}

// recoveries is the result, printed as text and written as JSON.
type recoveries struct {
	Runs     int    `json:"runs"`
	Lease    string `json:"lease_duration"`
	Grace    string `json:"lease_grace"`
	Kill     string `json:"lease_kill"`
	Baseline struct {
		FsyncMS     float64 `json:"fsync_p50_ms"`
		RoundTripMS float64 `json:"loopback_http_p50_ms"`
	} `json:"baseline"`
	Recoveries []distribution `json:"recoveries"`
}

// run is one measurement. It includes the slowest fsync in that time, which the machine
// may have added.
type run struct {
	Began   time.Time `json:"began"`
	MS      float64   `json:"ms"`
	FsyncMS float64   `json:"slowest_fsync_ms"`
}

// distribution summarises times in milliseconds.
type distribution struct {
	Name   string  `json:"name"`
	Min    float64 `json:"min_ms"`
	Median float64 `json:"median_ms"`
	P90    float64 `json:"p90_ms"`
	Max    float64 `json:"max_ms"`
	Fsync  float64 `json:"slowest_fsync_ms"` // slowest of all runs
	Runs   []run   `json:"runs"`

	LostLeases int `json:"lost_leases"` // of members that were not killed
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func distributionOf(name string, runs []run) distribution {
	d := distribution{Name: name, Runs: runs}
	took := make([]float64, len(runs))
	for i, r := range runs {
		took[i] = r.MS
		d.Fsync = max(d.Fsync, r.FsyncMS)
	}
	slices.Sort(took)
	n := len(took)
	d.Min, d.Median, d.P90, d.Max = took[0], took[n/2], took[(9*n+9)/10-1], took[n-1]
	return d
}

func (r *recoveries) print() {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "ms, from the kill\tmin\tmedian\tp90\tmax\tslowest fsync\t")
	lost := 0
	for _, d := range r.Recoveries {
		if d.Runs == nil { // it has failed, or -run has left it out
			continue
		}
		lost += d.LostLeases
		fmt.Fprintf(w, "%s\t%.0f\t%.0f\t%.0f\t%.0f\t%.1f\t\n", d.Name, d.Min, d.Median, d.P90, d.Max, d.Fsync)
	}
	_ = w.Flush() // tabwriter writes to memory
	fmt.Printf("%d runs, lease %s, kill %s, grace %s; fsync %.2f ms, round trip over HTTP %.2f ms (medians)\n%sleases that healthy members lost: %d\n",
		r.Runs, r.Lease, r.Kill, r.Grace, r.Baseline.FsyncMS, r.Baseline.RoundTripMS, text.String(), lost)
}

// revive restarts the dead nodes and waits until all members serve at the primary site.
func (d *deployment) revive(t *testing.T) {
	t.Helper()
	for _, n := range d.Nodes {
		if !n.Running() {
			d.Start(n)
		}
	}
	d.settle()
	if cl, err := d.client.Cluster(t.Context(), clusterName); err != nil || cl.ActiveBackendID != "default" {
		d.failOver(t, "default", "", nil)
		d.settle()
	}
}

// nextCommit kills the leader, then measures until another node commits.
func (d *deployment) nextCommit(t *testing.T, run int) time.Duration {
	t.Helper()
	d.Kill(d.leader())
	killed := time.Now()
	if err := d.client.DisableService(t.Context(), d.Nodes[0].Name+"@instant", fmt.Sprint("run ", run)); err != nil {
		t.Fatal(err)
	}
	took := time.Since(killed)
	if err := d.client.EnableService(t.Context(), d.Nodes[0].Name+"@instant"); err != nil {
		t.Fatal(err)
	}
	return took
}

// finish returns a measurement of a failover. It kills the leader as soon as the failover
// reaches phase, and holds the drivers in that phase until then. Then, if
// not nil, is called with the killed node.
func finish(held, phase string, then func(*deployment, *devcluster.Agent)) func(*deployment, *testing.T, int) time.Duration {
	return func(d *deployment, t *testing.T, run int) time.Duration {
		t.Helper()
		release := d.holding(t, held)
		defer release()
		leader := d.leader()
		if held == holdCreate { // a running call that the leader's own member must wait for
			d.create(t, leader, run)
		}
		var killed time.Time
		d.failOver(t, "site-b", phase, func() {
			d.Kill(leader)
			killed = time.Now()
			release()
			if then != nil {
				then(d, leader)
			}
		})
		return time.Since(killed)
	}
}

// restart starts an agent again, after the time that the package's unit waits (RestartSec).
func (d *deployment) restart(node *devcluster.Agent) {
	d.Helper()
	<-time.After(time.Second)
	d.Start(node)
}

// withoutMember kills a follower and requests a failover at once. It measures until that is done.
func (d *deployment) withoutMember(t *testing.T, _ int) time.Duration {
	t.Helper()
	d.Kill(d.follower())
	killed := time.Now()
	d.failOver(t, "site-b", "", nil)
	return time.Since(killed)
}

// holding makes the drivers hold a call until the caller calls release.
func (d *deployment) holding(t *testing.T, name string) (release func()) {
	t.Helper()
	if name == "" {
		return func() {}
	}
	path := d.Path(name)
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return func() { _ = os.Remove(path) } // release may run twice
}

// create makes the member on a node call its driver.
func (d *deployment) create(t *testing.T, node *devcluster.Agent, run int) {
	t.Helper()
	_, err := d.Client(client.Options{}, node).CreateVolume(t.Context(), client.VolumeRequest{Name: fmt.Sprint("held", run), Size: 1})
	d.Must(err)
}

// failOver requests a failover and waits until it is done. It calls then when the failover
// reaches phase, or on acceptance if phase is empty.
func (d *deployment) failOver(t *testing.T, target, phase string, then func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d.Pace.For)
	defer cancel()
	f, err := d.client.RequestFailover(ctx, client.FailoverRequest{Cluster: clusterName, BackendID: target, Mode: client.Forced, AllowWorkingSite: true}, "")
	for err == nil && phase != "" && f.Phase != phase && !f.Finished() {
		f, err = d.client.WaitFailover(ctx, f.ID, f.Index, 30*time.Second)
	}
	if err == nil && then != nil {
		then()
	}
	for err == nil && !f.Finished() {
		f, err = d.client.WaitFailover(ctx, f.ID, f.Index, 30*time.Second)
	}
	if err != nil || f.Phase != client.PhaseDone {
		t.Fatalf("failover to %s: %+v, %v", target, f, err)
	}
}

// roundTrip measures the network baseline: a request that a node answers alone.
func (d *deployment) roundTrip(t *testing.T) time.Duration {
	t.Helper()
	var took []time.Duration
	for range 200 {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+d.Nodes[0].API+"/livez", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if err := resp.Body.Close(); err != nil {
			t.Fatal(err)
		}
		took = append(took, time.Since(began))
	}
	return median(took)
}
