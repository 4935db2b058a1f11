package keep_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/fsm"
)

// enoughHistories is how many histories must reach every situation between them.
const enoughHistories = 10

func TestSimulatedLag(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var ran int
	reached := map[situation]int{}
	t.Cleanup(func() {
		t.Logf("%d histories have reached %v", ran, reached)
		for _, s := range situations() {
			if reached[s] == 0 && ran >= enoughHistories {
				t.Errorf("no history has reached the situation %q", s)
			}
		}
	})

	count := *histories
	if testing.Short() {
		count = min(count, 3)
	}
	for seed := *first; seed < *first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			sites := storageIn(t, "/dev/shm")
			var found []situation
			synctest.Test(t, func(t *testing.T) {
				d := simulate(t, sites, 1+int(seed%4)/3)
				defer func() { d.stop() }()
				h := &lagHistory{
					history: newHistory(t, seed, d, sites), sim: d, reached: func(s situation) { found = append(found, s) },
					watched: map[string]*watched{}, sights: map[sight]bool{}, saved: map[string]content{}, halves: map[content]bool{},
				}
				defer h.endLag()
				h.setUp()
				for range max(1, *steps/stepsPerEpisode) {
					h.runEpisode()
				}
			})

			mu.Lock()
			defer mu.Unlock()
			ran++
			for _, s := range found {
				reached[s]++
			}
		})
	}
}

// stepsPerEpisode is about how many steps one lag and its failover take.
const stepsPerEpisode = 9

// lagHistory lets a replica lag by a random number of operations, and then fails over to it.
type lagHistory struct {
	*history

	sim     *simulation
	reached func(situation)

	watched map[string]*watched // by volume
	sights  map[sight]bool
	saved   map[string]content // in each snapshot and backup
	halves  map[content]bool   // what volumes have held in the middle of a restore

	target string     // the site whose replicas lag; empty if none does
	locks  []*os.File // keep replication from that site
	pause  atomic.Pointer[writePause]
}

func projects() []string { return []string{"shop", "farm", "mill"} }

func (h *lagHistory) setUp() {
	h.images = h.sim.images
	h.sim.reboot(func() { h.sim.flaw = h.pauseWrite })
	h.settle()

	// Members do not format a volume of the provider "plain", so the oracle can read its numbers.
	replicated := []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}
	h.mustAsk(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "e", Name: "encrypted", ExtraSpecs: replicated}})
	h.mustAsk(fsm.SetEncryption{TypeID: "e", Encryption: fsm.Encryption{ID: "e", Provider: "plain"}})

	plain := fsm.Volume{VolumeType: "replicated"}
	grouped := fsm.Volume{VolumeType: "replicated", GroupID: h.group(h.state())}
	encrypted := fsm.Volume{VolumeType: "encrypted"}
	for _, v := range []fsm.Volume{plain, grouped, encrypted, encrypted} {
		h.createWatched(v)
	}
}

func (h *lagHistory) mustAsk(cmd fsm.Command) {
	if _, accepted := h.ask(cmd); !accepted {
		h.fail("refused: %T", cmd)
	}
}

// runEpisode makes one failover, with operations before and during a lag.
func (h *lagHistory) runEpisode() {
	h.enabled(h.state())
	if len(h.openVolumes()) < 3 {
		h.createWatched(fsm.Volume{VolumeType: "replicated"})
	}
	h.operate(h.rng.IntN(3))
	h.catchUp(1 + h.rng.IntN(2))

	cl, _ := h.state().Cluster(cluster)
	target, _ := pick(h.history, slices.DeleteFunc(sites(), func(site string) bool { return site == cl.ActiveBackendID }))
	h.save()
	h.beginLag(target)
	h.operate(1 + h.rng.IntN(6))
	h.sometimesRestoreState()

	switch h.rng.IntN(12) {
	case 0:
		h.failOverUnchanged(target, fsm.Planned)
	case 1:
		h.failOverUnchanged(target, fsm.Forced)
	case 2:
		h.forceGroup(target)
	case 3: // the site still works, but the last copy times out
		h.force(fsm.RequestFailover{Target: target})
	case 4:
		h.loseDuringRestore(cl.ActiveBackendID)
		h.force(fsm.RequestFailover{Target: target})
	default:
		h.loseNow(cl.ActiveBackendID)
		h.force(fsm.RequestFailover{Target: target})
	}
	h.endEpisode()
}

// endEpisode handles the closed volumes. Sometimes the next site fails before any has caught up.
func (h *lagHistory) endEpisode() {
	h.sometimesRestoreState()
	h.handleClosed()
	if h.rng.IntN(3) == 0 {
		h.operate(h.rng.IntN(3))
		cl, _ := h.state().Cluster(cluster)
		h.loseNow(cl.ActiveBackendID)
		for _, site := range h.away() {
			if site != cl.ActiveBackendID {
				h.must(h.find(site))
			}
		}
		next, _ := pick(h.history, h.reachable())
		h.force(fsm.RequestFailover{Target: next})
		h.handleClosed()
	}

	h.endLag()
	for len(h.lost) > 0 {
		h.findSite()
	}
	h.catchUp(1)
}

// sometimesRestoreState restores the state backup from before the lag, which knows nothing of the lagging operations.
func (h *lagHistory) sometimesRestoreState() {
	if h.rng.IntN(8) > 0 {
		return
	}
	h.tell("restore the state from before the lag: %v", h.restore(h.backups[len(h.backups)-1].data))
	h.observe()
	h.enabled(h.state())
}

func (h *lagHistory) catchUp(rounds int) {
	for range rounds {
		h.rest()
	}
	h.observe()
}

// beginLag takes the locks that a round of replication to a site needs. The members take that for a
// slow round of another, so the link looks healthy for some intervals.
func (h *lagHistory) beginLag(target string) {
	synctest.Wait()
	ofGroups, err := filepath.Glob(filepath.Join(h.path(target), "groups", "*", "replication"))
	h.must(err)
	for _, path := range append(ofGroups, filepath.Join(h.path(target), "replication")) {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		h.must(err)
		h.locks = append(h.locks, f)
		h.must(unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB))
	}
	h.target = target
	h.tell("%s begins to lag", target)
}

func (h *lagHistory) endLag() {
	for _, f := range h.locks {
		h.must(f.Close())
	}
	h.locks = nil
	h.target = ""
	h.tell("no site lags")
}

func (h *lagHistory) loseNow(site string) {
	synctest.Wait()
	h.must(h.lose(site))
	h.tell("lose %s", site)
}

// request makes a failover, whose executor is sometimes lost. It reports whether the failover is done.
func (h *lagHistory) request(cmd fsm.RequestFailover) bool {
	cmd.ID = h.newID()
	cmd.Cluster = cluster
	var crash func()
	if h.rng.IntN(5) == 0 {
		crash = func() {}
	}
	_, err := h.failOver(cmd, crash)
	h.settle()
	f, _ := h.state().Failover(cmd.ID)
	h.tell("%s failover to %s, group %q, crash %t: %v %s %+v", cmd.Mode, cmd.Target, cmd.Group, crash != nil, err, f.Phase, f.Error)
	return f.Phase == fsm.Done
}

func (h *lagHistory) force(cmd fsm.RequestFailover) {
	before := h.state()
	cmd.Mode = fsm.Forced
	if h.request(cmd) {
		h.countPromoted(before, cmd.Target)
	} else if cmd.Group == "" {
		h.fail("failed: the forced failover has not succeeded")
	}
	h.observe()
	h.enabled(h.state())
}

func (h *lagHistory) forceGroup(target string) {
	if g, ok := pick(h.history, slices.Collect(h.state().Moves(cluster, ""))); ok {
		h.force(fsm.RequestFailover{Target: target, Group: g.ID})
	}
}

// failOverUnchanged ends the lag first, so the failover must neither change nor close a volume. Otherwise,
// closing every volume would satisfy the oracle.
func (h *lagHistory) failOverUnchanged(target string, mode fsm.Mode) {
	h.endLag()
	cl, _ := h.state().Cluster(cluster)
	if mode == fsm.Forced {
		h.catchUp(4)
	}
	want := map[string]content{}
	for _, v := range h.openVolumes() {
		if v.Replicated && v.Site == cl.ActiveBackendID && (mode == fsm.Planned || !h.watched[v.ID].damaged) {
			want[v.ID] = h.read(&v)
		}
	}
	if mode == fsm.Forced {
		h.loseNow(cl.ActiveBackendID)
	}
	if !h.request(fsm.RequestFailover{Target: target, Mode: mode}) {
		h.fail("failed: the replicas can catch up, and the failover has not succeeded")
	}
	h.observe()

	for v := range h.state().Volumes(0) {
		if c, wanted := want[v.ID]; wanted && (!h.isOpen(&v) || h.read(&v) != c) {
			h.fail("changed: volume %s had %v, and is %s with %v", v.ID, c, v.Status, h.watched[v.ID].current)
		}
	}
	h.enabled(h.state())
}
