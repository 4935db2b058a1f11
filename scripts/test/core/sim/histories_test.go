package sim

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

var (
	seeds    = flag.Int("seeds", 3, "how many random histories to run")
	first    = flag.Int64("first", 1, "seed of the first history")
	seed     = flag.Int64("seed", -1, "run only the history of this seed, -seeds times")
	lasting  = flag.Duration("for", 0, "run as many histories as fit into this time, instead of -seeds")
	events   = flag.Int("events", 60, "faults and requests in a history")
	verbose  = flag.Bool("history", false, "print every event of a history, and the log of the nodes")
	evidence = flag.String("evidence", "", "directory for the evidence of a failed history; default: the one for temporary files")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // otherwise, a third of the time goes into collecting a few megabytes
	os.Exit(m.Run())
}

// TestHistories injects random faults while clients request failovers and volumes. It then
// repairs everything and checks that every guarantee held throughout. A seed identifies a
// history; docs/testing.md says what it does not determine.
//
//race:run It has whole deployments, which no other test under the detector has.
func TestHistories(t *testing.T) {
	t.Parallel()
	r := &runner{t: t, stats: NewCoverage(), began: time.Now(), count: *seeds, needed: needed, enough: 300}
	r.begin = func(t *testing.T, seed int64) (*story, func()) {
		s := newStory(t, seed, r.stats, func(*Options) {})
		return s, s.run
	}
	r.all()
}

// shortHistory is the number of events in a history with -short.
const shortHistory = 10

// all runs the histories that the flags ask for.
func (r *runner) all() {
	r.events = *events
	if testing.Short() {
		r.count = 1
		r.events = shortHistory
	}
	if *seed >= 0 {
		for range max(1, min(*seeds, 1000)) {
			r.one(*seed)
			if r.t.Failed() || !flagSet("seeds") {
				break
			}
		}
	} else {
		r.many()
	}
	r.report()
}

func flagSet(name string) (set bool) {
	flag.Visit(func(f *flag.Flag) { set = set || f.Name == name })
	return set
}

// runner runs several histories at a time.
type runner struct {
	begin  func(t *testing.T, seed int64) (s *story, run func())
	prefix string // of the files with evidence
	count  int
	events int      // in each history
	needed []string // events that must occur in enough histories
	enough int64

	t     *testing.T
	stats *Coverage
	began time.Time
	next  atomic.Int64
	done  atomic.Int64
	bad   atomic.Int64
}

func (r *runner) many() {
	progress := time.NewTicker(10 * time.Second)
	defer progress.Stop()
	stop := make(chan struct{})
	var workers, talker sync.WaitGroup
	if *lasting > 0 {
		talker.Go(func() {
			for {
				select {
				case <-progress.C:
					r.progress()
				case <-stop:
					return
				}
			}
		})
	}
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for n := r.next.Add(1) - 1; r.wanted(n); n = r.next.Add(1) - 1 {
				r.one(*first + n)
			}
		})
	}
	workers.Wait()
	close(stop)
	talker.Wait()
}

func (r *runner) wanted(n int64) bool {
	if r.bad.Load() >= 5 {
		return false
	}
	if *lasting > 0 {
		return time.Since(r.began) < *lasting
	}
	return n < int64(r.count)
}

func (r *runner) progress() {
	took := time.Since(r.began)
	fmt.Fprintf(os.Stderr, "%5.0fs %d histories, %.0f a minute, %d failed\n", took.Seconds(), r.done.Load(), float64(r.done.Load())/took.Minutes(), r.bad.Load())
}

// one runs the history of a seed.
func (r *runner) one(seed int64) {
	r.t.Run(fmt.Sprint(seed), func(t *testing.T) {
		var running atomic.Pointer[story]
		hung := time.AfterFunc(realTime, func() { giveUp(seed, running.Load()) })
		defer hung.Stop()
		defer func() { r.judge(t, seed, running.Load()) }() // runs even if the history was abandoned
		synctest.Test(t, func(t *testing.T) {
			s, run := r.begin(t, seed)
			s.events = r.events
			running.Store(s)
			run()
		})
	})
}

// realTime is a hundred times what the slowest history needs.
const realTime = 2 * time.Minute

// giveUp ends a run in which a history does not end. Either a goroutine loops without
// waiting, or one waits for something outside its bubble, such as a mutex, which stops the
// fake time. giveUp prints what each goroutine waits for. The most useful part comes last,
// because tools keep the end of a long output.
func giveUp(seed int64, s *story) {
	if s != nil {
		fmt.Fprintln(os.Stderr, s.text())
	}
	_ = pprof.Lookup("goroutine").WriteTo(os.Stderr, 2)
	fmt.Fprintf(os.Stderr, "the history of seed %d stands still: after %v it has not ended\n", seed, realTime)
	os.Exit(1)
}

// judge checks the clients' answers in a history, and saves the details of a failed one.
func (r *runner) judge(t *testing.T, seed int64, s *story) {
	r.done.Add(1)
	var result history.Result
	if s != nil {
		result = r.linearizable(t, s.c.incarnations())
	}
	if !t.Failed() {
		return
	}
	r.bad.Add(1)
	if s != nil {
		r.keep(t, seed, s, result)
	}
}

// linearizable checks the clients' answers. Each incarnation continues with the copy that
// it began with. It returns the first result that is not linearizable, if there is one.
func (r *runner) linearizable(t *testing.T, all []*incarnation) (result history.Result) {
	for _, in := range all {
		operations := append(in.History.Operations(), in.oracle.expiries()...)
		r.stats.Add("checked: client operations", len(operations))
		result = history.CheckFrom(in.from, operations, 20*time.Second)
		if result.Verdict != history.Linearizable {
			t.Errorf("G8: the history of %s in incarnation %d is %s", result.Object, in.number, result.Verdict)
			break
		}
	}
	return result
}

// keep saves the details of a failed history.
func (r *runner) keep(t *testing.T, seed int64, s *story, result history.Result) {
	dir := *evidence
	if dir == "" {
		dir = os.TempDir()
	}
	path := filepath.Join(dir, fmt.Sprintf("%shistory-%d", r.prefix, seed))
	t.Logf("replay until it fails: go test ./scripts/test/core/sim -run %s -seed %d -seeds 500 -events %d -history", r.t.Name(), seed, r.events)
	if err := os.WriteFile(path+".txt", []byte(s.text()), 0o600); err != nil {
		t.Logf("cannot write the evidence: %v", err)
		return
	}
	t.Logf("evidence: %s.txt", path)
	if result.Verdict != history.Violated {
		return
	}
	page, err := os.Create(path + ".html") //nolint:gosec // the caller chooses the path
	if err != nil {
		t.Logf("cannot write the evidence: %v", err)
		return
	}
	defer page.Close()
	if err := result.Visualize(page); err != nil {
		t.Logf("cannot write the evidence: %v", err)
	}
}

// report prints the coverage of the run. It fails if the run missed an event that every
// run of its length includes.
func (r *runner) report() {
	took := time.Since(r.began)
	text := fmt.Sprintf("%d histories of %d events from seed %d in %.0f s, %.0f a minute\n%s",
		r.done.Load(), r.events, *first, took.Seconds(), float64(r.done.Load())/took.Minutes(), r.stats)
	if *lasting > 0 {
		fmt.Fprint(os.Stderr, text)
	} else {
		r.t.Log(text)
	}
	if r.done.Load() < r.enough || r.t.Failed() || r.events < 60 || *seed >= 0 {
		return
	}
	for _, what := range r.needed {
		if r.stats.Count(what) == 0 {
			r.t.Errorf("%d histories never had: %s", r.done.Load(), what)
		}
	}
}

// needed lists the events that every long enough run must include.
var needed = []string{
	"failover: done", "failover: failed", "failover: aborted", "failover: failed with the gates closed",
	"failover: needed more than one attempt", "failover: planned mode", "failover: forced mode",
	"fault: cut", "fault: cut one way", "fault: split", "fault: kill", "fault: kill the agent, not the driver", "fault: stop the process",
	"fault: stop the machine", "fault: the disk hangs", "fault: the disk fails", "fault: blackout", "fault: power cut", "fault: wall clock stepped", "disk: a failed write ends the process", "fault: hand over",
	"fault: replicated with refused answers", "message: refused",
	"fault: a member is misplaced", "fault: storage ahead of the log", "cluster: adopted", "driver: fenced",
	"fault: old sites are lost", "committed: fsm.SiteClosed", "committed: fsm.SiteResynced", "driver: call for an old site",
	"fault: a driver cannot be opened", "driver: not opened", "promotion: not begin",
	"failover: requested while the previous one is draining", "failover: requested while the previous one is promoting",
	"failover: requested while the previous one is switching",
	"message: lost", "message: late", "message: twice",
	"promotion: refuse", "promotion: break", "promotion: hang", "promotion: succeed late", "promotion: some fail", "promotion: volumes failed",
	"member: joins", "member: removed", "member: comes back with its old disk", "member: comes back with an empty disk",
	"fault: the kernel holds a driver", "driver: stuck", "failover: failed for a stuck driver",
	"driver: volume call fails", "driver: volume call hangs", "driver: waits for an orphan",
	"recovery: from a copy", "recovery: from a backup", "recovery: beside a running majority", "recovery: old nodes are refused",
	"recovery: all nodes are back", "upgrade: a member is upgraded", "upgrade: a new command is refused", "upgrade: finalized amid faults",
	"checked: requests committed twice", "disk: snapshot installed", "operation: moved from a lost member",
	"member: to be removed without a stop", "member: removed among the last", "member: kept for the majority",
	"server: attached", "server: attachment refused", "server: detached", "checked: attachments",
	"server: volume retyped", "server: volume released", "server: volume adopted", "checked: data of volumes",
	"autopilot: rules set", "autopilot: node promoted", "autopilot: node demoted", "autopilot: leader chosen",
	"server: volume in a group created", "group: failover done", "driver: holds a lock", "committed: fsm.FreeLocks",
}

func nodeLog(t testing.TB) hclog.Logger {
	if !*verbose {
		return hclog.NewNullLogger()
	}
	return hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: testWriter{t}})
}

type testWriter struct{ t testing.TB }

func (w testWriter) Write(p []byte) (int, error) {
	w.t.Logf("%s", p)
	return len(p), nil
}
