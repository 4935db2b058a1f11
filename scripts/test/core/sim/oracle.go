package sim

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

// oracle checks everything that is committed. It applies each committed entry to its own
// state, and checks the states before and after. It compares what every node shows with
// its own state at the same index. It also remembers what clients were promised.
type oracle struct {
	arrays  map[string]*Array
	moments *moments
	stats   *Coverage
	now     func() time.Duration
	earlier func(o *oracle, format uint8) string // see Cluster.earlier

	mu         sync.Mutex
	state      *fsm.State
	origin     *fsm.State               // with which the deployment began
	log        []*raft.Log              // from index 1
	shown      uint64                   // the greatest index that a process has shown
	requests   map[string]effect        // by request id
	was        map[string][]fsm.Cluster // by cluster: every version, ordered by index
	promised   []promise                // requests that clients were told are committed
	ended      map[string]fsm.Phase     // failovers that have ended
	expired    []history.Operation      // the leader's aborts of requests that came late
	violations []string
	continued  bool // it began with a copy of an earlier deployment
	left       bool // a recovery has left this deployment behind
	contested  bool // the nodes that the recovery left behind may still work with the storage
}

// effect is the committed outcome of a request.
type effect struct {
	index   uint64        // index of its first entry
	from    time.Duration // a time at which no process had shown it yet
	by      time.Duration // the latest possible time of its commit
	refusal error
}

// promise is the index at which a client was told that its request is committed.
type promise struct {
	index   uint64
	request string
	what    string
}

func newOracle(arrays map[string]*Array, m *moments, stats *Coverage, now func() time.Duration) *oracle {
	return &oracle{
		arrays: arrays, moments: m, stats: stats, now: now, state: fsm.NewState(), origin: fsm.NewState(), requests: map[string]effect{},
		was: map[string][]fsm.Cluster{}, ended: map[string]fsm.Phase{},
	}
}

func (o *oracle) violate(format string, args ...any) {
	if len(o.violations) < 20 { // one mistake causes many violations
		o.violations = append(o.violations, fmt.Sprintf(format, args...))
	}
}

// Violations returns descriptions of the violated guarantees.
func (o *oracle) Violations() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.violations)
}

// watch checks everything that a process shows, until ctx ends.
func (o *oracle) watch(ctx context.Context, m *Member, p *process) {
	epochs := map[string]uint64{} // by cluster: the greatest epoch that this process has shown
	for {
		var index uint64
		shown := map[string]fsm.Cluster{}
		changed := p.peer.View(func(s *fsm.State) {
			index = s.Index()
			for cl := range s.Clusters() {
				shown[cl.Name] = cl
			}
		})
		if p.lives() {
			o.look(m, index, shown, epochs)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// look checks what m shows after it has applied the log up to index.
func (o *oracle) look(m *Member, index uint64, shown map[string]fsm.Cluster, epochs map[string]uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.learn(m, index)
	m.shown.Store(max(m.shown.Load(), index))
	o.shown = max(o.shown, index)
	for _, cl := range shown {
		o.g2EpochsGrow(m.ID, cl, epochs)
		if uint64(len(o.log)) >= index {
			o.g6NobodySeesHalf(m.ID, index, cl)
		}
	}
}

// lastWords reads the entries that a process has applied right before its end.
func (o *oracle) lastWords(m *Member, p *process) {
	var index uint64
	p.peer.View(func(s *fsm.State) { index = s.Index() })
	o.mu.Lock()
	defer o.mu.Unlock()
	o.learn(m, index)
}

// learn reads the entries up to index from the log of a node that has applied them.
func (o *oracle) learn(m *Member, index uint64) {
	for i := uint64(len(o.log)) + 1; i <= index; i++ {
		e, ok := m.disk.archived(i)
		if !ok {
			return // the node got it with a snapshot, and another node has the entry
		}
		o.log = append(o.log, e)
		o.moments.committed(e)
		if e.Type == raft.LogCommand {
			o.commit(e)
		}
	}
}

// finish reads the remaining entries, and compares every log with the committed one.
func (o *oracle) finish(members []*Member, index uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for range members {
		for _, m := range members {
			o.learn(m, index)
		}
	}
	if uint64(len(o.log)) < index {
		o.violate("G13: entry %d was applied and is in no log", len(o.log)+1)
	}
	o.g13Durable(members)
	o.stats.Add("checked: entries", len(o.log))
	o.stats.Add("checked: promises", len(o.promised))
}

// effectOf returns the outcome of a request, if the request was committed.
func (o *oracle) effectOf(request string) (e effect, committed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	e, committed = o.requests[request]
	return e, committed
}

// noteExpiry records the end of a late request as the abort that clients see. The caller holds o.mu.
func (o *oracle) noteExpiry(id string, s *step) {
	if _, began := s.after.Failover(id); began {
		e := o.effectAt(s)
		o.expired = append(o.expired, history.Operation{Request: history.Request{Kind: history.AbortFailover, ID: id}, Begin: e.from, End: e.by})
	}
}

// expiries returns what noteExpiry has recorded.
func (o *oracle) expiries() []history.Operation {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.expired)
}

// effectAt returns when a step that is learned now was committed. The caller holds o.mu.
func (o *oracle) effectAt(s *step) effect {
	e := effect{index: s.index, by: o.now(), refusal: refusalForUser(s.before, s.cmd, s.refused)}
	if s.index > o.shown {
		e.from = e.by - time.Microsecond // the first process shows it at this very moment
	}
	return e
}

// refusalForUser returns what the API answers for a refused command. The API does not find a retained
// volume, whereas the state machine may first name another reason, such as a failover.
func refusalForUser(s *fsm.State, cmd fsm.Command, refusal error) error {
	var id string
	switch c := cmd.(type) {
	case fsm.ExtendVolume:
		id = c.ID
	case fsm.DeleteVolume:
		id = c.ID
	}
	if v, _ := s.Volume(id); refusal != nil && v.Retained() {
		return &fsm.Refusal{Code: fsm.ErrNotFound}
	}
	return refusal
}

// promise records that a client was told that its request is committed at index.
func (o *oracle) promise(index uint64, request, what string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.promised = append(o.promised, promise{index, request, what})
}

// commit applies an entry and checks its effect. The caller holds o.mu.
func (o *oracle) commit(e *raft.Log) {
	meta, cmd, err := decode(e)
	if err != nil {
		o.violate("entry %d cannot be read: %v", e.Index, err)
		return
	}
	before := o.state.Clone()
	refused := o.state.Apply(meta, cmd)
	step := step{index: e.Index, cmd: cmd, before: before, after: o.state, refused: refused}
	_, step.repeats = o.requests[meta.Request]
	if meta.Request != "" {
		o.g7OneEffect(meta.Request, &step)
	}
	if expiry, ok := cmd.(fsm.ExpireRequest); ok && refused == nil {
		o.noteExpiry(expiry.ID, &step)
	}
	if _, claims := cmd.(fsm.Claim); claims {
		o.moments.claimed(e.Index)
	}
	for cl := range o.state.Clusters() {
		old, existed := before.Cluster(cl.Name)
		if existed && old == cl {
			continue
		}
		o.was[cl.Name] = append(o.was[cl.Name], cl)
		_, adopts := cmd.(fsm.AdoptCluster)
		if _, known := o.arrays[cl.Name]; adopts || !known {
			continue // see adopted and staysInItsCluster
		}
		if existed {
			o.g2OneSwitchPerEpoch(&step, old, cl)
		}
		o.g6OneCommit(&step, old, cl)
		o.g12FreezeIsSymmetric(&step, cl)
	}
	o.g1OneUnfinished(&step)
	o.g3NoLateEnds(&step)
	o.g9NothingLostNothingMoved(&step)
	o.g11StartUpWritesNothing(&step)
	o.g14RefusalsChangeNothing(&step)
	o.readByAll(&step, e)
	o.stuckStopsFailovers(&step)
	o.aheadWaits(&step)
	o.foreignClaims(&step)
	o.staysInItsCluster(&step)
	o.b1EndsTheOneBefore(&step)
	o.runsKeepTheirOrder(&step)
	o.forcedWaitsForNoStep(&step)
	o.count(&step)
}

// decode returns the command of an entry as the state machine gets it.
func decode(e *raft.Log) (fsm.Meta, fsm.Command, error) {
	meta, cmd, err := fsm.Decode(e.Data)
	meta.Index, meta.Term = e.Index, e.Term
	if !e.AppendedAt.IsZero() {
		meta.At = fsm.TimeOf(e.AppendedAt)
	}
	return meta, cmd, err
}

// step is one committed entry, with the states before and after it.
type step struct {
	index         uint64
	cmd           fsm.Command
	before, after *fsm.State
	refused       error
	repeats       bool // the same request was committed before
}

// count adds the entry to the coverage of the run.
func (o *oracle) count(s *step) {
	if s.refused != nil {
		o.stats.Add(fmt.Sprintf("refused: %T", s.cmd), 1)
		return
	}
	o.stats.Add(fmt.Sprintf("committed: %T", s.cmd), 1)
	for f := range s.after.Failovers(0) {
		if f.Phase.Terminal() && o.ended[f.ID] == "" {
			o.ended[f.ID] = f.Phase
			cl, _ := s.after.Cluster(f.Cluster)
			outcome := string(f.Phase)
			if f.Phase == fsm.Failed && cl.Held {
				outcome = "failed with the gates closed"
			}
			o.stats.Add("failover: "+outcome, 1)
			if f.Attempt > 1 {
				o.stats.Add("failover: needed more than one attempt", 1)
			}
			o.stats.Add(fmt.Sprintf("failover: %s mode", f.Mode), 1)
		}
		if f.RequestedIn+200 < s.index {
			break
		}
	}
}

// write lists the committed entries.
func (o *oracle) write(w io.Writer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range o.log {
		if e.Type != raft.LogCommand {
			fmt.Fprintf(w, "%6d term %d %v\n", e.Index, e.Term, e.Type)
			continue
		}
		meta, cmd, err := fsm.Decode(e.Data)
		fmt.Fprintf(w, "%6d term %d %s %T%+v %v\n", e.Index, e.Term, meta.Request, cmd, cmd, err)
	}
}
