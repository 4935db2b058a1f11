package keep_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

var (
	first     = flag.Uint64("first", 1, "seed of the first history")
	histories = flag.Uint64("histories", defaultHistories, "number of histories")
	steps     = flag.Int("steps", 36, "steps of a history")
	forgiving = flag.Bool("forgiving", false, "count a forced failover as consent to lose what was not replicated")
)

const (
	defaultHistories = 10

	cluster = "prod@files"
	name    = "east" // of the deployment
)

// deployment is a running Lockstep with one cluster, and its types "replicated" and "plain".
type deployment interface {
	state() *fsm.State
	// do makes the request of a user. It returns the id of what it creates.
	do(cmd fsm.Command) (id string, err error)
	// await reports whether a condition comes true in time.
	await(holds func(*fsm.State) bool) bool
	// replicate lets a round of replication pass.
	replicate()
	// failOver makes a request. If crash is not nil, it ends the executor once the target may be
	// open, and calls crash before another takes over.
	failOver(cmd fsm.RequestFailover, crash func()) (id string, err error)
	// reboot crashes all nodes, and calls meanwhile before they start again.
	reboot(meanwhile func())
	// restore restores a backup through the log, and refound after the loss of all nodes.
	restore(backup []byte) error
	refound(backup []byte)
}

// history is one random story of users, an operator and faults.
type history struct {
	*testing.T
	deployment
	*storage

	rng     *rand.Rand
	drills  *rand.Rand // decides when a drill comes between two steps
	full    bool       // the driver has groups and ancestry, clones, retypes and adopts snapshots
	images  *images    // nil without an image service
	told    []string
	backups []backup
	stalled bool // the calls of the driver wait
	retains bool // deleted volumes are retained

	writes    int
	volumes   map[string]*volume
	snapshots map[string]int // the number in each
	backedUp  map[string]int // likewise for the backups of volumes; nil without a store
	seen      []copyOf

	before     []copyOf // at the last check
	lostBefore map[string]bool
	late       map[int]int // the number that each write at an old site has replaced

	takers  []string       // projects that have accepted a transfer, in that order
	logged  []string       // those whose transfer was not lost with a log
	authors map[int]string // the project that wrote each number

	// blind says that a log was restored without a view of all sites, or beside a promotion that was
	// not committed. The operator may then have chosen a site with older data.
	blind     bool
	refounded bool
}

func (h *history) tell(format string, args ...any) {
	h.told = append(h.told, fmt.Sprintf(format, args...))
}

func (h *history) fail(format string, args ...any) {
	h.Fatalf("%s\n  %s\nfiles: %+v", fmt.Sprintf(format, args...), strings.Join(h.told, "\n  "), h.copies())
}

func (h *history) must(err error) {
	if err != nil {
		h.fail("%v", err)
	}
}

func (h *history) newID() string {
	var id uuid.UUID
	for i := range id {
		id[i] = byte(h.rng.UintN(256)) //nolint:gosec // it fits
	}
	return id.String()
}

func pick[T any](h *history, from []T) (one T, ok bool) {
	if len(from) == 0 {
		return one, false
	}
	return from[h.rng.IntN(len(from))], true
}

func newHistory(t *testing.T, seed uint64, d deployment, s *storage) *history {
	t.Helper()
	chance := func(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, stream)) } //nolint:gosec // it must repeat
	return &history{
		T: t, deployment: d, storage: s, rng: chance(0), drills: chance(1),
		volumes: map[string]*volume{}, snapshots: map[string]int{}, authors: map[int]string{}, late: map[int]int{},
	}
}

// moves returns the steps of a history, each as often as its weight says.
func (h *history) moves() (weighted []func()) {
	moves := []struct {
		weight int
		make   func()
	}{
		{4, func() { h.create() }},
		{6, h.write},
		{3, h.rest},
		{1, h.extend},
		{2, h.retype},
		{2, h.snapshot},
		{1, h.reimage},
		{1, h.upload},
		{2, h.revert},
		{1, h.readopt},
		{1, h.transfer},
		{1, h.snapshotGroup},
		{1, h.copyGroup},
		{1, h.remove},
		{3, h.loseSite},
		{4, h.findSite},
		{5, h.move},
		{2, h.save},
		{2, h.restoreSome},
		{1, h.refoundSome},
		{3, h.reprotect},
		{3, h.clone},
		{2, h.damage},
		{2, h.writeLate},
		{2, h.fleeToOlder},
		{1, h.undoTransfer},
		{3, h.backUp},
		{3, h.restoreVolume},
	}
	for _, m := range moves {
		weighted = append(weighted, slices.Repeat([]func(){m.make}, m.weight)...)
	}
	return append(weighted, h.retentionMoves()...)
}

func (h *history) settleAndCheck() {
	h.settle()
	h.check()
}

func (h *history) run() {
	weighted := h.moves()
	h.settle()
	for range *steps {
		step, _ := pick(h, weighted)
		before := len(h.told)
		if h.drills.IntN(6) == 0 {
			h.drill()
		}
		if step(); len(h.told) > before {
			h.settleAndCheck()
		}
	}
	for len(h.lost) > 0 {
		h.findSite()
	}
	h.settle()
	h.rest()
	h.settle()
	h.endDrills()
	h.check()
}

// serves reports whether the cluster works, as far as its members say.
func (h *history) serves(s *fsm.State) bool {
	cl, ok := s.Cluster(cluster)
	members := slices.Collect(s.Members(cluster))
	return ok && len(members) > 0 && !h.lost[cl.ActiveBackendID] && !slices.ContainsFunc(members, func(m fsm.Service) bool {
		return s.Admit(m.Host, m.Reported.Epoch, fsm.CallVolume) != nil || m.CannotWork(&cl) != nil || len(s.Owed(m.Host, 1)) > 0
	})
}

// settle waits until the cluster works or needs an operator, and adopts a storage that is ahead.
func (h *history) settle() {
	var s *fsm.State
	for range 10 {
		ahead := false
		if !h.await(func(now *fsm.State) bool {
			s = now
			cl, ok := s.Cluster(cluster)
			_, moving := s.Unfinished(cluster)
			_, ahead = s.Ahead(cluster)
			return ok && !moving && (ahead || cl.Held || h.lost[cl.ActiveBackendID] || h.serves(s))
		}) {
			h.fail("stuck: the cluster does not work, and asks for nothing: %+v", slices.Collect(s.Services()))
		}
		if !ahead {
			return
		}
		most, _ := s.Ahead(cluster)
		active, _ := s.InUse(cluster)
		_, err := h.do(fsm.AdoptCluster{Cluster: cluster, ActiveBackendID: active.BackendID, Epoch: most.Seen.Epoch, Claim: most.Seen.Claim})
		h.tell("adopt %q: %v", active.BackendID, err)
	}
	h.fail("stuck: the storage stays ahead")
}
