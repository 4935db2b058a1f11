package keep

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

//nolint:gochecknoglobals // flags
var (
	first     = flag.Uint64("first", 1, "seed of the first history")
	histories = flag.Uint64("histories", 10, "number of histories")
	steps     = flag.Int("steps", 30, "steps of a history")
	forgiving = flag.Bool("forgiving", false, "count a forced failover as consent to lose what was not replicated")
)

const (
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
	full    bool // the driver has groups and retypes
	told    []string
	backups [][]byte

	writes    int
	volumes   map[string]*volume
	snapshots map[string]int // the number in each
	seen      []copyOf

	// blind says that a log was restored without a view of all sites, or beside a promotion that was
	// not committed. The operator may then have chosen a site with older data.
	blind bool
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
	return &history{T: t, deployment: d, storage: s, rng: rand.New(rand.NewPCG(seed, 0)), volumes: map[string]*volume{}, snapshots: map[string]int{}} //nolint:gosec // it must repeat
}

func (h *history) run() {
	moves := []struct {
		weight int
		make   func()
	}{
		{4, h.create}, {6, h.write}, {3, h.rest}, {1, h.extend}, {2, h.retype}, {1, h.snapshot}, {1, h.remove},
		{3, h.loseSite}, {4, h.findSite}, {5, h.move}, {2, h.save}, {2, h.restoreSome}, {1, h.refoundSome}, {3, h.reprotect},
	}
	var weighted []func()
	for _, m := range moves {
		weighted = append(weighted, slices.Repeat([]func(){m.make}, m.weight)...)
	}
	h.settle()
	for range *steps {
		step, _ := pick(h, weighted)
		before := len(h.told)
		if step(); len(h.told) > before {
			h.settle()
			h.check()
		}
	}
	for len(h.lost) > 0 {
		h.findSite()
	}
	h.settle()
	h.rest()
	h.settle()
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

// usable returns a volume that a user can work with, after the operator has enabled its cluster.
func (h *history) usable() (fsm.Volume, bool) {
	s := h.state()
	if !h.enabled(s) {
		return fsm.Volume{}, false
	}
	return pick(h, slices.DeleteFunc(slices.Collect(s.Volumes(0)), func(v fsm.Volume) bool {
		return v.Status != fsm.StatusAvailable || h.lost[v.Site] || h.volumes[v.ID].deleted
	}))
}

func (h *history) enabled(s *fsm.State) bool {
	if cl, _ := s.Cluster(cluster); h.serves(s) && cl.Disabled {
		_, err := h.do(fsm.SetClusterDisabled{Cluster: cluster})
		h.must(err)
	}
	return h.serves(s)
}

func (h *history) create() {
	s := h.state()
	if !h.enabled(s) {
		return
	}
	v := fsm.Volume{ID: h.newID(), Size: 1, VolumeType: "replicated", Replicated: true}
	switch kind := h.rng.IntN(6); {
	case kind == 0:
		v.VolumeType, v.Replicated = "plain", false
	case kind <= 2 && h.full:
		if v.GroupID = h.group(s); v.GroupID == "" {
			return
		}
	}
	id, err := h.do(fsm.CreateVolume{Volume: v})
	h.must(err)
	h.volumes[id] = &volume{}
	h.tell("create %s, %s, group %q", id, v.VolumeType, v.GroupID)
	h.settle()
	if v, _ = h.state().Volume(id); v.Status == fsm.StatusAvailable {
		h.writeTo(&v)
	}
}

// group returns a replication group that is within reach, or a new one.
func (h *history) group(s *fsm.State) string {
	groups := slices.Collect(s.Moves(cluster, ""))
	if g, ok := pick(h, groups); ok && (len(groups) > 1 || h.rng.IntN(2) == 0) {
		if h.lost[g.From] {
			return ""
		}
		return g.ID
	}
	id, err := h.do(fsm.CreateGroup{Group: fsm.Group{ID: h.newID(), Cluster: cluster}})
	h.must(err)
	_, err = h.do(fsm.SetGroupReplication{ID: id, Enabled: true})
	h.must(err)
	return id
}

func (h *history) write() {
	if v, ok := h.usable(); ok {
		h.writeTo(&v)
	}
}

func (h *history) writeTo(v *fsm.Volume) {
	h.checkShown(v)
	h.writes++
	h.must(writeNumber(v.ProviderLocation, h.writes))
	h.volumes[v.ID].wrote(h.writes)
	h.tell("write %d to %s at %s", h.writes, v.ID, v.Site)
}

func (h *history) rest() {
	h.replicate()
	h.tell("a round of replication")
}

func (h *history) extend() {
	if v, ok := h.usable(); ok {
		_, err := h.do(fsm.ExtendVolume{ID: v.ID, Size: v.Size + 1})
		h.tell("extend %s: %v", v.ID, err)
	}
}

func (h *history) retype() {
	if v, ok := h.usable(); ok && h.full && v.GroupID == "" {
		to := map[bool]string{true: "plain", false: "replicated"}[v.Replicated]
		_, err := h.do(fsm.RetypeVolume{ID: v.ID, Type: to})
		h.tell("retype %s to %s: %v", v.ID, to, err)
	}
}

func (h *history) snapshot() {
	if v, ok := h.usable(); ok {
		id, err := h.do(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: h.newID(), VolumeID: v.ID}})
		h.snapshots[id] = h.volumes[v.ID].current
		h.tell("snapshot %s of %s: %v", id, v.ID, err)
	}
}

func (h *history) remove() {
	if v, ok := h.usable(); ok {
		_, err := h.do(fsm.DeleteVolume{ID: v.ID, Cascade: true})
		if err == nil {
			*h.volumes[v.ID] = volume{deleted: true}
		}
		h.tell("delete %s: %v", v.ID, err)
	}
}

func (h *history) reachable() []string {
	return slices.DeleteFunc(sites(), func(site string) bool { return h.lost[site] })
}

func (h *history) loseSite() {
	if site, _ := pick(h, h.reachable()); len(h.lost) < 2 {
		h.must(h.lose(site))
		h.tell("lose %s", site)
	}
}

func (h *history) findSite() {
	if site, ok := pick(h, h.away()); ok {
		h.must(h.find(site))
		h.tell("find %s", site)
		if h.blind {
			h.rest() // the members learn only now what this site has seen
		}
	}
}

// move fails the cluster or a group over: by force if its site is lost or the cluster is held.
func (h *history) move() {
	before := h.state()
	cl, _ := before.Cluster(cluster)
	cmd, from := fsm.RequestFailover{ID: h.newID(), Cluster: cluster, Mode: fsm.Planned}, cl.ActiveBackendID
	if g, ok := pick(h, slices.Collect(before.Moves(cluster, ""))); ok && h.rng.IntN(3) == 0 && !cl.Held && !h.lost[from] {
		cmd.Group, from = g.ID, g.From
	}
	cmd.Target, _ = pick(h, h.reachable())
	if h.lost[from] || cl.Held || h.rng.IntN(5) == 0 {
		cmd.Mode = fsm.Forced
	}
	calm := h.calm(before)
	crash, how := h.crash(cmd.Target)
	id, err := h.failOver(cmd, crash)
	if err != nil {
		h.tell("%s failover to %s, group %q: %v", cmd.Mode, cmd.Target, cmd.Group, err)
		return
	}
	h.settle()
	after := h.state()
	f, _ := after.Failover(id)
	h.tell("%s failover to %s, group %q%s: %s %+v", cmd.Mode, cmd.Target, cmd.Group, how, f.Phase, f.Error)
	if f.Phase == fsm.Done && cmd.Mode == fsm.Forced {
		h.forced(before, after, cmd.Group)
	}
	if f.Phase != fsm.Done && calm && len(h.lost) == 0 {
		h.fail("failed: all sites work, and the failover has not succeeded")
	}
}

// calm reports whether nothing stands in the way of a failover.
func (h *history) calm(s *fsm.State) bool {
	return h.full && len(h.lost) == 0 && !h.blind && h.serves(s)
}

// crash returns what happens when the executor of a failover ends, or nil if it does not.
func (h *history) crash(target string) (crash func(), how string) {
	switch kind := h.rng.IntN(8); {
	case kind == 0 && len(h.lost) < 2:
		return func() { h.must(h.lose(target)) }, ", executor and target lost"
	case kind <= 2:
		return func() {}, ", executor lost"
	}
	return nil, ""
}

func (h *history) save() {
	var backup bytes.Buffer
	h.must(fsm.WriteBackup(&backup, fsm.Backup{Deployment: name}, h.state()))
	h.backups = append(h.backups, backup.Bytes())
	h.tell("save backup %d", len(h.backups))
}

func (h *history) restoreSome() {
	if len(h.backups) == 0 {
		return
	}
	n := h.rng.IntN(len(h.backups))
	h.save() // as the command advises
	err := h.restore(h.backups[n])
	h.blind = h.blind || len(h.lost) > 0
	h.tell("restore backup %d: %v", n+1, err)
}

func (h *history) refoundSome() {
	if len(h.backups) == 0 {
		return
	}
	n := h.rng.IntN(len(h.backups))
	cl, _ := h.state().Cluster(cluster)
	h.blind = h.blind || len(h.lost) > 0 || cl.Held
	h.refound(h.backups[n])
	h.tell("all nodes lost, found again from backup %d", n+1)
}

// reprotect follows the advice for a site that has data of its own.
func (h *history) reprotect() {
	s := h.state()
	for old := range s.OldSites(cluster) {
		if old.State == fsm.OldSiteClosed && !h.lost[old.BackendID] {
			h.giveUp(s, old.BackendID, "closed")
			_, err := h.do(fsm.ReprotectSite{Cluster: cluster, BackendID: old.BackendID})
			h.tell("reprotect %s: %v", old.BackendID, err)
			return
		}
	}
	for site := range s.Sites(cluster) {
		if site.Seen.Aside.Copies > 0 {
			h.giveUp(s, site.BackendID, "aside")
			_, err := h.do(fsm.DiscardAside{Cluster: cluster, BackendID: site.BackendID, Mark: site.Seen.Aside.Mark})
			h.tell("discard at %s: %v", site.BackendID, err)
			return
		}
	}
}
