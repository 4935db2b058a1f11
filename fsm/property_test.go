package fsm_test

import (
	"errors"
	"flag"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

var (
	seedFlag  = flag.Uint64("seed", 0, "replay this one seed of the property test")
	seedsFlag = flag.Uint64("seeds", 150, "seeds of the property test")
)

// TestAnyHistory applies random histories, and checks the invariants of the state after
// every command.
func TestAnyHistory(t *testing.T) {
	t.Parallel()
	if *seedFlag != 0 {
		runHistory(t, *seedFlag)
		return
	}
	seeds := *seedsFlag
	if testing.Short() {
		seeds = min(seeds, kindsOfHistory)
	}
	for seed := uint64(1); seed <= seeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			runHistory(t, seed)
			if t.Failed() {
				t.Logf("replay with: go test ./fsm -run TestAnyHistory -seed %d", seed)
			}
		})
	}
}

const historyLength = 400

// kindsOfHistory is the number of seeds after which the beginnings of [runHistory] repeat.
const kindsOfHistory = 12

// history is one run. It holds replicas that must stay equal, and values from before the
// current command.
type history struct {
	*testing.T
	s, wire, resumed *fsm.State // applies commands; applies decoded commands; restored half-way from a snapshot
	earlier          *fsm.State // applies what the previous release decodes; nil once the newest format is finalized
	clone            *fsm.State // taken half-way and then left alone
	cloned           string     // its digest
	m                fsm.Meta
	before           map[string]fsm.Cluster
	volumes          map[string]fsm.Volume // before
	claims           map[string]uint64
	ended            map[string]string // what the record of each ended failover must keep
}

// firstFormat returns the log format in which a history begins.
func firstFormat(seed uint64) uint8 { return []uint8{1, fsm.Format}[seed%2] }

func runHistory(t *testing.T, seed uint64) {
	t.Helper()
	g := newGenerator(seed)
	l := deploymentIn(t, firstFormat(seed))
	if seed%6 == 5 {
		l = importedAt(t, "default")
	}
	l.replicationGroup("g0", "v0", "v1")
	if seed%4 == 3 && l.s.Supports(retainAll()) == nil {
		l.do(retainAll())
	}
	if seed%12 == 1 {
		l.keepsGroups()
	}
	h := &history{
		T: t, s: l.s, wire: l.s.Clone(), m: fsm.Meta{Index: l.index},
		before: map[string]fsm.Cluster{}, claims: map[string]uint64{}, ended: map[string]string{},
	}
	if l.s.Format() != fsm.Format {
		h.earlier = l.s.Clone()
	}
	half := g.rng.IntN(historyLength)
	for step := range historyLength {
		if step == half {
			h.clone, h.resumed = h.s.Clone(), restored(t, h.s)
			h.cloned = digest(t, h.clone)
		}
		if seed%4 == 0 && step == half/2 {
			h.recover(g.now)
		}
		cmd := h.next(g)
		h.m = fsm.Meta{Index: h.m.Index + 1 + uint64(g.rng.IntN(2)), Term: g.term, At: g.now}
		if g.odds(4) {
			h.m.Request = fmt.Sprint("r", h.m.Index)
		}
		if h.m.Request == "" && g.odds(16) {
			h.compare(cmd)
		}
		h.apply(cmd)
		if h.m.Request != "" && g.odds(8) {
			h.repeat(h.next(g))
		}
		if step%20 == 0 {
			indexesAgree(t, h.s)
		}
		if t.Failed() {
			t.Fatalf("step %d, index %d: %T%+v", step, h.m.Index, cmd, cmd)
		}
	}
	want := digest(t, h.s)
	equal(t, "digest of a replica", digest(t, h.wire), want)
	equal(t, "digest after a snapshot half-way", digest(t, h.resumed), want)
	equal(t, "digest after a snapshot at the end", digest(t, restored(t, h.s)), want)
	equal(t, "digest of the clone", digest(t, h.clone), h.cloned)
	h.equalsEarlier()
	read := restored(t, h.s) // its indexes are built anew
	indexesAgree(t, read)
	for cl := range h.s.Clusters() {
		equal(t, "volumes to promote", promoted(h.s, cl.Name), promoted(read, cl.Name))
	}
}

// promoted describes the replicated volumes of a cluster, without any address.
func promoted(s *fsm.State, cluster string) string {
	var all []any
	for v := range s.ReplicatedVolumes(cluster) {
		disk := v.Disk
		v.Disk = nil
		all = append(all, v, disk)
	}
	return fmt.Sprint(all...)
}

// next returns the next command that a leader would commit.
func (h *history) next(g *generator) fsm.Command {
	if h.s.Move().Imported && g.odds(20) || h.s.Moving() != nil && g.odds(2) {
		return pick[fsm.Command](g, fsm.BeginExport{}, fsm.EndExport{}, fsm.CancelExport{})
	}
	for {
		cmd := g.next(h.s)
		err := h.s.Supports(cmd)
		if err == nil {
			return cmd
		}
		if h.earlier == nil || !errors.Is(err, fsm.ErrNotFinalized) {
			h.Fatalf("format %d does not support %T%+v: %v", h.s.Format(), cmd, cmd, err)
		}
	}
}

// recover continues the history as a new incarnation on every replica. That must change no
// cluster, and must raise every fencing token.
func (h *history) recover(at fsm.Time) {
	h.Helper()
	fromBackup := h.m.Index%2 == 0
	h.m.Index++
	before := h.s
	for _, s := range []**fsm.State{&h.s, &h.wire, &h.earlier, &h.resumed} {
		if *s != nil {
			*s, _ = fsm.Recover(*s, fsm.Recovery{Node: "node1", Index: h.m.Index, At: at, Backup: fromBackup}, fsm.Directory{ID: "recovered"})
		}
	}
	equal(h, "the incarnation grows", h.s.Incarnation() > before.Incarnation(), true)
	for was := range before.Clusters() {
		is, _ := h.s.Cluster(was.Name)
		is.Survey, is.Index = was.Survey, was.Index // a survey becomes due
		is.Unadopted = was.Unadopted
		is.SiteUnknown = was.SiteUnknown
		equal(h, "the cluster stays as it was", reflect.DeepEqual(is, was), true)
		equal(h, "its token grows", h.s.Fence(is.Claim) > before.Fence(was.Claim), true)
	}
}

// equalsEarlier checks that the previous release has reached the same state.
func (h *history) equalsEarlier() {
	h.Helper()
	if h.earlier != nil {
		equal(h, "digest of the previous release", digest(h, h.earlier), digest(h, h.s))
	}
}

// apply applies a command to every replica, and checks its changes.
func (h *history) apply(cmd fsm.Command) {
	h.Helper()
	h.remember()
	if _, ends := cmd.(fsm.FinalizeFormat); ends {
		h.equalsEarlier()
	}
	cluster, only := h.s.Concerns(cmd)
	var others []any
	if only {
		others = h.duties(cluster)
	}
	err := h.s.Apply(h.m, cmd)
	h.onReplicas(cmd, err)
	h.check(cmd)
	h.checkRuns()
	if now := h.duties(cluster); only && !reflect.DeepEqual(now, others) {
		h.Errorf("a command that concerns only %s has changed the duties of other clusters:\n%+v\n%+v", cluster, others, now)
	}
}

// duties returns all that the members outside a cluster wait for. Without a cluster, that includes the
// leader's plans for when all members are live, and for when they are lost.
func (h *history) duties(except string) (all []any) {
	members := map[string]bool{}
	for svc := range h.s.Services() {
		members[svc.Host] = true
		cl, _ := h.s.Cluster(svc.ClusterName())
		if cl.Name == except {
			continue
		}
		task, _ := h.s.Todo(svc.Host, cl.Epoch)
		f, _ := h.s.Unfinished(cl.Name)
		svc.Disabled, svc.DisabledReason, svc.UpdatedAt, svc.Index = false, "", 0, 0 // only the API reads these
		cl.Disabled, cl.DisabledReason, cl.UpdatedAt, cl.Index = false, "", 0, 0
		all = append(all, svc, cl, task, f, h.s.Admit(svc.Host, cl.Epoch, fsm.CallVolume), h.s.Foreign(svc.Host),
			h.s.Owed(svc.Host, 100), h.s.OwedSites(svc.Host), h.s.LocksOf(svc.Host), h.s.StepsOf(svc.Host))
	}
	if except == "" {
		all = append(all, h.s.Plan(fsm.Observation{Live: members}), h.s.Plan(fsm.Observation{LeaseExpired: members}))
	}
	return all
}

// compare applies a command to a clone. A refusal must leave the clone unchanged, and no
// change to the clone may show in the state.
func (h *history) compare(cmd fsm.Command) {
	h.Helper()
	clone, before := h.s.Clone(), digest(h, h.s)
	if err := clone.Apply(h.m, cmd); err != nil {
		h.same(clone, h.s.Clone(), "a refused command")
	}
	equal(h, "digest after a change to a clone", digest(h, h.s), before)
}

func (h *history) onReplicas(cmd fsm.Command, want error) {
	h.Helper()
	if want != nil {
		_ = facts(h, want)
	}
	entry, err := fsm.Encode(h.m, cmd)
	if err != nil {
		h.Fatal(err)
	}
	m, decoded, err := fsm.Decode(entry)
	if err != nil {
		h.Fatal(err)
	}
	m.Index, m.Term = h.m.Index, h.m.Term
	h.onEarlier(m, entry, want)
	for _, replica := range []*fsm.State{h.wire, h.resumed} {
		if replica == nil {
			continue
		}
		if got := replica.Apply(m, decoded); fmt.Sprint(got) != fmt.Sprint(want) {
			h.Errorf("a replica answers %v, not %v", got, want)
		}
	}
}

// onEarlier applies an entry like the previous release. It must be able to read every
// entry before the one that finalizes the newest format, and must stop at that one.
func (h *history) onEarlier(m fsm.Meta, entry []byte, want error) {
	h.Helper()
	if h.earlier == nil {
		return
	}
	_, cmd, err := fsm.DecodeEarlier(entry)
	if h.s.Format() == fsm.Format {
		if _, newer := errors.AsType[*fsm.FormatError](err); !newer {
			h.Errorf("the previous release reads beyond the end of its format: %T, %v", cmd, err)
		}
		h.earlier = nil
		return
	}
	if err != nil {
		h.Fatalf("the previous release cannot read %x: %v", entry, err)
	}
	if got := h.earlier.Apply(m, cmd); fmt.Sprint(got) != fmt.Sprint(want) {
		h.Errorf("the previous release answers %v, not %v", got, want)
	}
}

// repeat applies another command with the request id of the last one.
func (h *history) repeat(cmd fsm.Command) {
	h.Helper()
	if _, ofLeader := cmd.(fsm.FinalizeFormat); ofLeader {
		return // comes without a request id
	}
	untouched := h.s.Clone()
	h.m.Index++
	err := h.s.Apply(h.m, cmd)
	h.onReplicas(cmd, err)
	h.same(h.s, untouched, "a repeated request")
}

// same checks that a state differs from a clone only in its index.
func (h *history) same(s, untouched *fsm.State, after string) {
	h.Helper()
	if err := untouched.Apply(fsm.Meta{Index: h.m.Index}, fsm.AbortFailover{}); err == nil {
		h.Fatal("an unknown failover was aborted")
	}
	equal(h, "digest after "+after, digest(h, s), digest(h, untouched))
}

func (h *history) remember() {
	clear(h.before)
	for cl := range h.s.Clusters() {
		h.before[cl.Name] = cl
	}
	h.volumes = map[string]fsm.Volume{}
	for v := range h.s.Volumes(0) {
		h.volumes[v.ID] = v
	}
}

// TestHistoriesReachEverything checks that random histories reach the states that the
// property test is meant to cover.
func TestHistoriesReachEverything(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("the rarest states need many histories")
	}
	wanted := []string{
		"draining", "promoting", "switching", "held true", "epoch 3",
		"group with a site of its own", "group enabled", "group failed-over", "group failing-over", "group error",
	}
	for _, cmd := range commands() {
		wanted = append(wanted, fmt.Sprintf("%T", cmd))
	}
	reached := map[string]bool{}
	moved := newLog(t) // a history can only begin with an import
	moved.seen = func(_ fsm.Meta, cmd fsm.Command) { reached[fmt.Sprintf("%T", cmd)] = true }
	moved.movesInAndOut()
	scheduled := backedUp(t) // a history is too short for a backup to expire, and has no encrypted volumes
	scheduled.seen = moved.seen
	scheduled.schedulesBackups()
	scheduled.locksRetention()
	guarded := settled(t) // a history has no compute hosts
	guarded.seen = moved.seen
	guarded.fencesByGuards(fsm.Format)
	blocked := settled(t) // a history seldom transfers a volume just before a forced failover
	blocked.seen = moved.seen
	blocked.blocksVolumes()
	blocked.keepsPoints()
	blocked.claimsRollback()
	blocked.replicatesDefault()
	followed := settled(t)
	followed.seen = moved.seen
	followed.followsATransfer()
	retaining := settled(t) // a history is too short for a disk of Nova to get a point, and then be deleted
	retaining.seen = moved.seen
	retaining.outlivesDisks()
	unreached := func() []string {
		return slices.DeleteFunc(slices.Clone(wanted), func(want string) bool { return reached[want] })
	}
	for seed := uint64(0); seed < 600 && len(unreached()) > 0; seed++ {
		g, l := newGenerator(seed+1000), deploymentIn(t, firstFormat(seed))
		l.replicationGroup("g0", "v0", "v1")
		for range historyLength {
			cmd := g.next(l.s)
			l.index++
			if l.s.Apply(fsm.Meta{Index: l.index, Term: g.term, At: g.now}, cmd) == nil {
				reached[fmt.Sprintf("%T", cmd)] = true
			}
			if f, ok := l.s.Unfinished(dev); ok {
				reached[string(f.Phase)] = true
			}
			cl, _ := l.s.Cluster(dev)
			reached[fmt.Sprint("held ", cl.Held)] = true
			for g := range l.s.Groups(0) {
				reached["group with a site of its own"] = reached["group with a site of its own"] || g.Switch.Epoch > cl.SiteEpoch
				reached["group "+string(g.ReplicationStatus)] = true
			}
			reached[fmt.Sprint("epoch ", min(cl.Epoch, 3))] = true
		}
	}
	if wanted = unreached(); len(wanted) > 0 {
		t.Errorf("no history reaches %q: add each to a generator, as in property_generator_cloud_test.go", wanted)
	}
}
