package host_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

var histories = flag.Int("histories", 1000, "how many random histories each simulation runs")

func historyCount() int {
	if testing.Short() {
		return min(*histories, 100)
	}
	return *histories
}

const (
	historySeconds = 600
	clockError     = 0.01
)

// entry is the state after one entry of a simulated Raft log.
type entry struct {
	voters []string
	order  lease.Order
}

// node has a prefix of the log, and has applied a prefix of that.
type node struct {
	name            string
	logged, applied int
	cutUntil        int // from the guard
	lagsUntil       int // cut from the leader
}

type message struct {
	to        *host.Guard
	answer    lease.Answer
	askedAt   time.Duration
	arrivesAt int
}

// history runs the real guard against a model of the voters, in steps of one second.
type history struct {
	*testing.T
	*machine

	rng                 *rand.Rand
	now                 int
	hostRate, fenceRate float64
	log                 []entry
	nodes               []*node
	inFlight            []message
	maxDelay            int

	counts               bool // the log says that the guard enforces
	revokedAt            int  // 0: not fenced
	hangsUntil, startsAt int
}

func newHistory(t *testing.T, seed int) *history {
	h := &history{T: t, machine: newMachine(), rng: rand.New(rand.NewPCG(uint64(seed), 24))}
	h.hostRate = 1 + clockError*float64(h.rng.IntN(3)-1)
	h.fenceRate = 1 + clockError*float64(h.rng.IntN(3)-1)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		h.nodes = append(h.nodes, &node{name: name})
	}
	h.log = []entry{{[]string{"a", "b", "c"}, lease.Order{Version: lease.Version{Index: 1}, Mode: lease.Enforce}}}
	return h
}

func (h *history) oneIn(n int) bool { return h.rng.IntN(n) == 0 }

func (h *history) last() entry { return h.log[len(h.log)-1] }

// commit stores an entry on a bare majority of its voters, which apply it later.
func (h *history) commit(e entry) {
	h.log = append(h.log, e)
	missing := len(e.voters)/2 + 1
	for _, i := range h.rng.Perm(len(h.nodes)) {
		if n := h.nodes[i]; missing > 0 && slices.Contains(e.voters, n.name) {
			n.logged = len(h.log) - 1
			missing--
		}
	}
}

func (h *history) setMode(mode lease.Mode) {
	h.counts = h.counts && mode != lease.Observe
	h.commit(entry{h.last().voters, lease.Order{Version: lease.Version{Index: uint64(len(h.log) + 1)}, Mode: mode}})
}

// changeVoters adds or removes one voter, as Raft does.
func (h *history) changeVoters() {
	e := h.last()
	name := h.nodes[h.rng.IntN(len(h.nodes))].name
	voters := slices.DeleteFunc(slices.Clone(e.voters), func(v string) bool { return v == name })
	if len(voters) == len(e.voters) {
		voters = append(voters, name)
		slices.Sort(voters)
	}
	if len(voters) >= 3 {
		h.commit(entry{voters, e.order})
	}
}

func (h *history) step() {
	h.now++
	h.advance(time.Duration(h.hostRate * float64(time.Second)))
	for _, n := range h.nodes {
		if h.now >= n.lagsUntil {
			n.applied = n.logged
			n.logged = len(h.log) - 1
		}
	}
	if h.guard == nil && h.now >= h.startsAt {
		h.startGuard()
	}
	switch {
	case h.guard == nil || h.now < h.hangsUntil:
	case h.feedOwed:
		_ = h.Feed()
	default:
		h.runGuard()
	}
	if h.oneIn(10) {
		_ = h.startGuest("db", "replicated") // a refusal is one of the outcomes
	}
}

// runGuard ignores errors, because the history causes them.
func (h *history) runGuard() {
	_ = h.guard.TendWatchdog()
	if h.feedOwed {
		h.hangsUntil = h.now + h.rng.IntN(25)
		return
	}
	_ = h.guard.Reconcile(h.Context())
	for i, n := range h.nodes {
		if (h.now+i)%int(lease.RenewInterval.Seconds()) == 0 && h.now >= n.cutUntil {
			h.ask(n)
		}
	}
	h.inFlight = slices.DeleteFunc(h.inFlight, func(m message) bool {
		if m.arrivesAt <= h.now && m.to == h.guard {
			h.guard.Receive(m.answer, m.askedAt)
		}
		return m.arrivesAt <= h.now
	})
}

func (h *history) ask(n *node) {
	if report := h.guard.Report(); report.Obeyed == h.last().order.Version {
		h.counts = report.Enforcing
	}
	logged := h.log[n.logged]
	h.inFlight = append(h.inFlight, message{
		to: h.guard, askedAt: h.uptime, arrivesAt: h.now + h.rng.IntN(h.maxDelay+1),
		answer: lease.Answer{
			Node: n.name, Granted: logged.order.Mode != lease.Fenced, Voters: logged.voters, Order: &h.log[n.applied].order,
		},
	})
}

func (h *history) injectAnyFault() {
	n := h.nodes[h.rng.IntN(len(h.nodes))]
	switch h.rng.IntN(200) {
	case 0, 1:
		n.cutUntil = h.now + h.rng.IntN(100)
	case 2, 3, 4:
		n.lagsUntil = h.now + h.rng.IntN(400)
	case 5: // a restarted voter has its log, and an old snapshot
		n.applied = h.rng.IntN(n.applied + 1)
	case 6, 7, 8, 9:
		h.changeVoters()
	case 10:
		h.hangsUntil = h.now + h.rng.IntN(200)/(1+9*h.rng.IntN(2))
	case 11, 12:
		h.killGuard()
		h.startsAt = h.now + h.rng.IntN(25)
	case 13:
		if h.guard != nil && h.oneIn(3) {
			_ = h.guard.Stop(h.Context())
			h.killGuard()
			h.startsAt = h.now + h.rng.IntN(300)
		}
	case 14:
		if h.oneIn(3) {
			h.reboot()
			h.noWatchdog = h.oneIn(4)
		}
	case 15:
		h.libvirtDown = h.oneIn(3)
		h.pauseHangs = h.oneIn(3)
	case 16, 17:
		h.stallsFeed = true
	case 18:
		if h.revokedAt == 0 {
			h.setMode([]lease.Mode{lease.Observe, lease.Enforce, lease.Enforce}[h.rng.IntN(3)])
		}
	}
}

// revoke fences the host. Mostly the guard then hears only of nodes that have not applied the fence.
func (h *history) revoke() {
	h.setMode(lease.Fenced)
	h.revokedAt = h.now
	for _, n := range h.nodes {
		if h.oneIn(2) {
			n.cutUntil = h.now + h.rng.IntN(600)
		} else {
			n.lagsUntil = h.now + h.rng.IntN(600)
		}
	}
}

func (h *history) targetWrites() bool {
	return h.revokedAt != 0 && float64(h.now-h.revokedAt)*h.fenceRate >= lease.FenceWait.Seconds()
}

func TestG24_NoHistoryHasTwoWriters(t *testing.T) {
	t.Parallel()
	var promotions, pauses, resets int
	for seed := range historyCount() {
		h := newHistory(t, seed)
		h.maxDelay = []int{0, 2, 10, 120}[h.rng.IntN(4)]
		for h.now < historySeconds {
			h.injectAnyFault()
			if h.counts && h.revokedAt == 0 && h.oneIn(100) {
				h.revoke()
			}
			h.step()
			if h.targetWrites() && h.writes("db") {
				t.Fatalf("seed %d: the guest writes %d s after the revocation", seed, h.now-h.revokedAt)
			}
		}
		if h.targetWrites() {
			promotions++
		}
		pauses += h.pauses
		resets += h.resets
	}
	t.Logf("%d promotions, %d pauses, %d resets", promotions, pauses, resets)
	if min(promotions, pauses, resets) < historyCount()/10 {
		t.Error("the histories are too harmless")
	}
}

func TestG24_AGuardThatReachesAMajorityPausesNothing(t *testing.T) {
	t.Parallel()
	for seed := range historyCount() {
		h := newHistory(t, seed)
		h.maxDelay = h.rng.IntN(11) // voters stall
		for h.now < historySeconds {
			if h.now%40 == 39 {
				h.injectTolerableFault()
			}
			h.step()
		}
		if h.pauses+h.resets > 0 || !h.writes("db") || !h.counts {
			t.Fatalf("seed %d: %d pauses, %d resets, counts: %t", seed, h.pauses, h.resets, h.counts)
		}
	}
}

func (h *history) injectTolerableFault() {
	h.libvirtDown = h.oneIn(4) && h.counts
	switch h.rng.IntN(5) {
	case 0: // one voter is lost, and the last one returns
		for _, n := range h.nodes {
			n.cutUntil = 0
		}
		h.nodes[h.rng.IntN(len(h.nodes))].cutUntil = historySeconds
	case 1: // all voters restart, and elect no leader
		for _, n := range h.nodes {
			n.applied = 0
			n.lagsUntil = h.now + 40
		}
	case 2:
		h.changeVoters()
	case 3:
		h.killGuard()
		h.startsAt = h.now + h.rng.IntN(5)
	case 4:
		h.hangsUntil = h.now + h.rng.IntN(11)
	}
}
