package host_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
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
	voters    []string
	order     lease.Order
	evacuated bool // the guest "db" has its volume on another host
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
	uses      []lease.Use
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
	lastAsked            int
}

func newHistory(t *testing.T, seed int) *history {
	h := &history{T: t, machine: newMachine(), rng: rand.New(rand.NewPCG(uint64(seed), 24))}
	h.hostRate = 1 + clockError*float64(h.rng.IntN(3)-1)
	h.fenceRate = 1 + clockError*float64(h.rng.IntN(3)-1)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		h.nodes = append(h.nodes, &node{name: name})
	}
	h.log = []entry{{voters: []string{"a", "b", "c"}, order: lease.Order{Version: lease.Version{Index: 1}, Mode: lease.Enforce}}}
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
	e := h.last()
	e.order = lease.Order{Version: lease.Version{Index: uint64(len(h.log) + 1)}, Mode: mode}
	h.commit(e)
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
		e.voters = voters
		h.commit(e)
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

	// A refusal is one of the outcomes.
	if h.oneIn(10) && !h.last().evacuated {
		_ = h.startGuest("db", "replicated")
	}
	if h.oneIn(30) {
		_ = h.startGuest("web")
	}
}

// runGuard ignores errors, because the history causes them.
func (h *history) runGuard() {
	_ = h.guard.TendWatchdog()
	if h.feedOwed {
		h.hangsUntil = h.now + h.rng.IntN(25)
		return
	}
	h.reconcile(h.Context())
	for i, n := range h.nodes {
		if (h.now+i)%int(lease.RenewInterval.Seconds()) == 0 && h.now >= n.cutUntil {
			h.ask(n)
		}
	}
	h.inFlight = slices.DeleteFunc(h.inFlight, func(m message) bool {
		if m.arrivesAt <= h.now && m.to == h.guard {
			h.guard.Receive(m.answer, m.askedAt, m.uses)
		}
		return m.arrivesAt <= h.now
	})
}

func (h *history) ask(n *node) {
	if report := h.guard.Report(); report.Obeyed == h.last().order.Version {
		h.counts = report.Enforcing
	}
	logged := h.log[n.logged]
	m := message{
		to: h.guard, askedAt: h.uptime, uses: h.guard.Uses(), arrivesAt: h.now + h.rng.IntN(h.maxDelay+1),
		answer: lease.Answer{
			Node: n.name, Granted: logged.order.Mode != lease.Fenced, Voters: logged.voters, Order: &h.log[n.applied].order,
		},
	}
	if logged.evacuated {
		m.answer.Refused = []lease.Use{{Guest: "db", Volume: "replicated"}}
	}
	h.inFlight = append(h.inFlight, m)
	h.lastAsked = h.now
}

// injectGuestFault does what libvirt, QEMU, the storage and tenants may do beside a working guard and kernel.
func (h *history) injectGuestFault() {
	if len(h.guests) == 0 {
		return
	}
	v := h.guests[h.rng.IntN(len(h.guests))]
	switch h.rng.IntN(120) {
	case 0:
		v.lost = true
	case 1, 2:
		v.sleeping = !v.sleeping
	case 3, 4:
		v.paused = v.paused && !v.migrating
		v.migrating = !v.migrating
	case 5, 6:
		v.monitorHangs = h.oneIn(2)
	case 7, 8: // a stopped process begins no write
		v.writeHangs = h.oneIn(2) && !h.isStopped(v)
	case 9, 10:
		h.libvirtDown = h.oneIn(4)
		h.libvirtHangs = h.oneIn(3)
	case 11: // its owner unpauses it, or libvirt executes an old request
		v.paused = false
	case 12, 13, 14:
		h.hotPlug()
	}
}

// hotPlug gives the guest "web" its first replicated volume. The argument assumes a lease for that.
func (h *history) hotPlug() {
	volumes := []string{"hot-plugged"}
	if v := h.guest("web"); v != nil && v.stopsAt == 0 && h.Admit(host.Guest{Volumes: volumes}) == nil {
		v.volumes = volumes
	}
}

func (h *history) cutOff(seconds int) {
	for _, n := range h.nodes {
		n.cutUntil = h.now + seconds
	}
}

// evacuateIfCutOff moves the stopped guest "db" to another host, once no approval from before can count.
func (h *history) evacuateIfCutOff() {
	v := h.guest("db")
	silent := time.Duration(h.now-h.lastAsked) * time.Second
	if e := h.last(); !e.evacuated && v != nil && h.isStopped(v) && silent > lease.ApprovalAge+time.Second && h.oneIn(15) {
		e.evacuated = true
		h.commit(e)
	}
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
		if v := h.guest("db"); v != nil && !h.isStopped(v) {
			v.unkillable = h.oneIn(5)
		}
	case 16, 17:
		h.stallsFeed = true
	case 18:
		if h.revokedAt == 0 {
			h.setMode([]lease.Mode{lease.Observe, lease.Enforce, lease.Enforce}[h.rng.IntN(3)])
		}
	case 19:
		h.cutOff(h.rng.IntN(150))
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

// stepWithFailovers also lets operators and policies act, and fails if a volume has two writers.
func (h *history) stepWithFailovers(seed int) {
	if h.counts && h.revokedAt == 0 && h.oneIn(150) {
		h.revoke()
	}
	h.evacuateIfCutOff()
	h.step()

	web := h.guest("web")
	writes := h.writes("db") || (h.writes("web") && len(web.volumes) > 0)
	if h.targetWrites() && writes {
		h.Fatalf("seed %d: a guest writes %d s after the revocation", seed, h.now-h.revokedAt)
	}
	if h.last().evacuated && h.writes("db") {
		h.Fatalf("seed %d: the evacuated guest writes at %d s", seed, h.now)
	}
}

// outcomes counts the histories in which something has happened.
type outcomes map[string]int

func (o outcomes) add(h *history) {
	for name, happened := range map[string]bool{
		"promotions": h.targetWrites(), "evacuations": h.last().evacuated, "stops": h.stops > 0, "kills": h.kills > 0, "resets": h.resets > 0,
	} {
		if happened {
			o[name]++
		}
	}
}

func (o outcomes) wantOften(t *testing.T, names ...string) {
	t.Helper()
	t.Log(o)
	for _, name := range names {
		if o[name] < historyCount()/10 {
			t.Errorf("the histories are too harmless: %d have %s", o[name], name)
		}
	}
}

// simulate runs in a bubble, where the timeout that a hanging libvirt spends does not depend on the real clock.
func simulate(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

func TestG24_NoHistoryHasTwoWriters(t *testing.T) {
	simulate(t, func(t *testing.T) {
		seen := outcomes{}
		for seed := range historyCount() {
			h := newHistory(t, seed)
			h.maxDelay = []int{0, 2, 10, 120}[h.rng.IntN(4)]
			for h.now < historySeconds {
				h.injectAnyFault()
				h.injectGuestFault()
				h.stepWithFailovers(seed)
			}
			seen.add(h)
		}
		seen.wantOften(t, "promotions", "evacuations", "stops", "kills", "resets")
	})
}

func TestG24_NoHistoryResetsAHostWhoseGuardAndKernelWork(t *testing.T) {
	simulate(t, func(t *testing.T) {
		seen := outcomes{}
		for seed := range historyCount() {
			h := newHistory(t, seed)
			h.maxDelay = []int{0, 2, 10, 120}[h.rng.IntN(4)]
			for h.now < historySeconds && h.resets == 0 {
				if h.oneIn(100) {
					h.cutOff(h.rng.IntN(150))
				}
				if h.now%40 == 39 && h.oneIn(3) {
					h.killGuard()
					h.startsAt = h.now + h.rng.IntN(5)
				}
				h.injectGuestFault()
				h.stepWithFailovers(seed)
			}
			if h.resets > 0 {
				t.Fatalf("seed %d: the host is reset at %d s", seed, h.now)
			}
			seen.add(h)
		}
		seen.wantOften(t, "promotions", "evacuations", "stops", "kills")
	})
}

func TestG24_AGuardThatReachesAMajorityPausesNothing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for seed := range historyCount() {
			h := newHistory(t, seed)
			h.maxDelay = h.rng.IntN(11) // voters stall
			for h.now < historySeconds {
				if h.now%40 == 39 {
					h.injectTolerableFault()
				}
				h.step()
			}
			if h.stops+h.resets > 0 || !h.writes("db") || !h.counts {
				t.Fatalf("seed %d: %d stops, %d resets, counts: %t", seed, h.stops, h.resets, h.counts)
			}
		}
	})
}

func (h *history) injectTolerableFault() {
	h.libvirtDown = h.oneIn(4) && h.counts
	h.libvirtHangs = h.oneIn(4) && h.counts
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
