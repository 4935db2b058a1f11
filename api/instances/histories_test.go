package instances_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// history is the loss of a site and the return of its hosts, while tenants act at random.
type history struct {
	*tenantCloud

	random    *rand.Rand
	siteHosts []string // where Nova's scheduler places servers
	nextActAt time.Time

	storageIsLost bool
	contested     map[string]bool // the owner has acted in the middle of the run's move
	named         map[string]bool // the run has left work to the operator or the owner
}

func TestTenantsWhoWorkThroughASiteLossComeToNoHarm(t *testing.T) {
	seeds := uint64(200)
	if testing.Short() {
		seeds = 10
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			atTwoSites(t, func(_ *testing.T, s *twoSites) {
				h := newHistory(s, seed)
				defer h.printIfFailed()
				h.work(time.Minute)
				h.loseSite()
				h.work(time.Duration(h.random.IntN(80)) * time.Second)
				h.recover()
				h.checkAccounts()
				h.work(time.Minute)
				h.returnHosts()
				h.work(time.Minute)
				h.rest()
				h.checkWishes()
			})
		})
	}
}

func newHistory(s *twoSites, seed uint64) *history {
	h := &history{
		tenantCloud: newTenantCloud(s, 24), random: rand.New(rand.NewPCG(seed, 0)), siteHosts: []string{"a1", "a2"},
		contested: map[string]bool{}, named: map[string]bool{},
	}
	s.Finished = h.followPower
	for range 8 {
		h.create(h.freeVolume(), pickOne(h, h.siteHosts))
	}
	return h
}

func pickOne[T any](h *history, all []T) (one T) {
	if len(all) == 0 {
		return one
	}
	return all[h.random.IntN(len(all))]
}

func (h *history) printIfFailed() {
	if h.log.t.Failed() {
		h.log.t.Log("\n" + strings.Join(h.events, "\n"))
	}
}

// freeVolume returns a volume that the volume service would give to any server, or "".
func (h *history) freeVolume() string {
	return pickOne(h, slices.DeleteFunc(slices.Clone(h.volumes), func(id string) bool {
		v, _ := h.log.Applied().Volume(id)
		return v.Status != fsm.StatusAvailable
	}))
}

// act is one request of a tenant. Nova refuses many of them.
func (h *history) act() {
	id := pickOne(h, slices.Sorted(maps.Keys(h.wishes)))
	g := h.guest(id)
	h.contested[id] = h.contested[id] || h.isContested(id)
	switch n := h.random.IntN(100); {
	case n < 45:
		possible := slices.DeleteFunc(powerRequests(), func(r powerRequest) bool { return r.from != g.State })
		if len(possible) > 0 {
			h.changePower(id, pickOne(h, possible))
		}
	case n < 65:
		h.attach(id, h.freeVolume())
	case n < 82 && len(g.Volumes) > 1: // the first one is the root disk
		h.detach(id, pickOne(h, g.Volumes[1:]))
	case n < 82:
	case n < 85 && len(g.Volumes) > 0:
		h.extend(pickOne(h, g.Volumes))
	case n < 88:
		h.shelve(id)
	case n < 95:
		h.unshelve(id, h.schedule())
	case n < 97:
		h.remove(id)
	case n < 99:
		h.create(h.freeVolume(), h.schedule())
	default:
		h.create("", h.schedule())
	}
}

// schedule returns a host as Nova's scheduler would, which takes a dead host for alive for a minute.
func (h *history) schedule() string {
	if !h.isUp(h.siteHosts[0]) {
		h.siteHosts = []string{"b1", "b2"}
	}
	return pickOne(h, h.siteHosts)
}

// tick lets hosts and members take their turn, while all runs wait.
func (h *history) tick() {
	synctest.Wait()
	h.deliver()
	if !h.storageIsLost && h.random.IntN(5) == 0 {
		h.endOperations()
	}
	h.checkGuests()
}

// tickWithTenants also lets a tenant act, if one is due.
func (h *history) tickWithTenants() {
	h.tick()
	if !time.Now().Before(h.nextActAt) {
		h.nextActAt = time.Now().Add(time.Duration(h.random.IntN(1500)) * time.Millisecond)
		h.act()
	}
	h.checkGuests()
}

func (h *history) work(duration time.Duration) {
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		h.tickWithTenants()
	}
}

// rest lets all hosts finish their work.
func (h *history) rest() {
	time.Sleep(time.Minute)
	h.endOperations()
	h.tick()
}

// loseSite kills the hosts of the primary site. Each has taken some of its messages, which are then lost half done.
func (h *history) loseSite() {
	h.note("the site is lost")
	h.lose()
	h.storageIsLost = true
	clear(h.writes)
	for _, host := range []string{"a1", "a2"} {
		h.dead[host] = true
		taken := h.random.IntN(len(h.queues[host]) + 1)
		for _, m := range h.queues[host][:taken] {
			h.note("%s: %s had taken %s", m.server, host, m.name)
			if m.begin != nil {
				m.begin()
			}
		}
		h.queues[host] = h.queues[host][taken:]
	}
}

// recover fails the site over. The member that moves the servers crashes at times.
func (h *history) recover() {
	h.note("the failover begins")
	crashes := h.random.IntN(3)
	h.before = func(id string, action instances.Action) {
		h.log.t.Logf("%s %s: %s", time.Now().Format("04:05.0"), id, action)
	}
	h.crashesLeft(crashes)
	h.request(cluster, "site-b", fsm.Forced, second)
	h.request(second, "site-b", fsm.Forced, cluster)
	h.lead()
	h.storageIsLost = false
	h.siteHosts = []string{"b1", "b2"}
	h.play(func(time.Duration) { h.tickWithTenants() })
	h.note("the runs rest")
}

// crashesLeft lets the member die after each of its next moves.
func (h *history) crashesLeft(n int) {
	left := make(chan bool, n)
	for range n {
		left <- true
	}
	close(left)
	h.crashes = func() bool { return <-left }
}

// returnHosts starts the lost hosts again. The operator first empties the queues that the runs tell them to.
func (h *history) returnHosts() {
	for _, host := range []string{"a1", "a2"} {
		isToldToPurge := func(r fsm.RunServer) bool {
			return strings.Contains(r.Problem, "purge_queue compute."+host) || strings.Contains(r.Problem, "purge_queue compute.HOST")
		}

		// To show that no other request needs that, only those of the named servers go.
		h.queues[host] = slices.DeleteFunc(h.queues[host], func(m message) bool {
			isRefused := strings.HasPrefix(m.name, "detach") || (m.name == "shelve" && h.guest(m.server).Task == "")
			return slices.ContainsFunc(h.recordsOf(m.server), isToldToPurge) && !isRefused
		})
		h.note("%s returns", host)
		h.Revive(host)
		h.dead[host] = false
	}
}

// checkGuests holds at every moment: a volume has one writer, which holds its attachment, and no deleted server runs.
func (h *history) checkGuests() {
	h.Edit("", func(*novatest.Guest) { h.checkWriters() }) // after the actions that are due
}

func (h *history) checkWriters() {
	writers := map[string]guestOn{}
	for guest, volumes := range h.writes {
		isDeletionQueued := slices.ContainsFunc(h.queues[guest.host], func(m message) bool { return m.server == guest.server && m.name == "delete" })
		if h.wishes[guest.server].state == instances.Deleted && !isDeletionQueued {
			h.log.t.Fatalf("the deleted server %s runs on %s", guest.server, guest.host)
		}
		for _, volume := range volumes {
			if other, taken := writers[volume]; taken {
				h.log.t.Fatalf("volume %s has two writers: %v and %v", volume, other, guest)
			}
			writers[volume] = guest
			isItsOwn := func(a fsm.Attachment) bool { return a.Instance == guest.server && a.Connected }
			if !slices.ContainsFunc(h.log.Applied().Attachments(volume), isItsOwn) {
				h.log.t.Fatalf("%v writes to volume %s without an attachment", guest, volume)
			}
		}
	}
}

// checkAccounts holds when the runs rest: a server that still depends on a lost host has stopped a run, which
// names a command for it.
func (h *history) checkAccounts() {
	for id := range h.wishes {
		g := h.guest(id)
		isQueued := slices.ContainsFunc(slices.Concat(h.queues["a1"], h.queues["a2"]), func(m message) bool {
			return m.server == id && (m.name == "build" || m.name == "unshelve")
		}) && (g.State == "building" || g.Task == "unshelving")
		isLost := h.dead[g.Host] || (g.Host == "" && isQueued && len(g.Volumes) > 0)
		isBlocked := false
		for _, r := range h.recordsOf(id) {
			h.note("%s: %s %s: %s", id, r.State, r.Tasks, r.Problem)
			isBlocked = isBlocked || r.State == fsm.ServerBlocked
			h.named[id] = h.named[id] || r.State == fsm.ServerBlocked || strings.Contains(r.Problem, "`openstack server ")
			if r.State == fsm.ServerFailed || (r.State == fsm.ServerBlocked && !strings.Contains(r.Problem, "`")) {
				h.log.t.Errorf("%s is %s: %s", id, r.State, r.Problem)
			}
		}

		// Only these need an operator.
		isBeyondRecovery := g.LocalDisk || g.State == "building" || g.Task == "unshelving"
		if isLost && (!isBlocked || !isBeyondRecovery) {
			h.log.t.Errorf("%s is %s on the lost host %q, with the records %+v", id, g.State, g.Host, h.recordsOf(id))
		}
		if isBlocked && !h.hasStoppedRun() {
			h.log.t.Errorf("%s is blocked, but both runs are done", id)
		}
		if wish := h.wishes[id]; wish.task != "" && wish.state != instances.Deleted && g.Task != wish.task && !h.named[id] {
			h.log.t.Errorf("%s: nothing tells that its %s was dropped", id, wish.task)
		}
	}
}

func (h *history) hasStoppedRun() bool {
	return slices.ContainsFunc(slices.Collect(h.log.Applied().Runs(0)), func(r fsm.Run) bool { return r.State == fsm.RunStopped })
}

// checkWishes holds at the end: each server is as its owner has last asked, unless a run has named it.
func (h *history) checkWishes() {
	for id, wish := range h.wishes {
		g := h.guest(id)
		if len(g.Harm) > 0 {
			h.log.t.Errorf("%s: %v", id, g.Harm)
		}
		if h.contested[id] || (h.named[id] && wish.state != instances.Deleted) {
			continue
		}

		// A guest that has lost its memory stays off.
		hasLostMemory := slices.Contains([]string{instances.Paused, instances.Suspended, instances.Rescued}, wish.state) && g.State == instances.Stopped
		if g.State != wish.state && !hasLostMemory {
			h.log.t.Errorf("%s is %s, want %s", id, g.State, wish.state)
		}
		if wish.state != instances.Deleted && !slices.Equal(g.Volumes, wish.volumes) {
			h.log.t.Errorf("%s has the volumes %v, want %v", id, g.Volumes, wish.volumes)
		}
	}
}
