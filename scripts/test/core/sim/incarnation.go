package sim

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

// incarnation is a deployment between two recoveries. A recovery forks the log: the nodes
// that it leaves behind may work on. So each side has a checker and a history of its own,
// and the sides share only the storage.
type incarnation struct {
	number  uint64            // number of recoveries before it
	fence   uint64            // what it adds to the claims in its fencing tokens
	from    *fsm.State        // the copy that it began with; nil for the first one
	History *history.Recorder // requests of clients, and their answers
	oracle  *oracle
}

// statsEvery returns how often a member measures its storage. Only after a recovery does the
// storage change without the log, so only then do the measurements matter.
func (in *incarnation) statsEvery() time.Duration {
	if in.number == 0 {
		return time.Hour
	}
	return 500 * time.Millisecond
}

// isShownAs reports whether a report about the storage is still true.
func (a *Array) isShownAs(greatest fsm.SiteReport, active string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, seen := range a.tokens.seen {
		if greatest.Epoch < seen.Epoch { // within that epoch, the log's own token may be the greater one
			return false
		}
	}
	return active == a.promoted
}

// in returns the incarnation that a call comes from.
func (c *call) in() *incarnation { return c.driver.agent.in }

// show records that a call has had an effect on the storage, which refuses lower tokens of
// other incarnations from now on. The caller holds Array.mu.
func (t *tokens) show(c *call) {
	if in := c.in().number; t.shown[in].Less(c.token()) {
		t.shown[in] = c.token()
	}
}

// leftBehindIsFenced checks that the storage refuses the calls of nodes that a recovery has
// left behind, once the recovered deployment has used it. A promotion has the next epoch, so
// the storage cannot refuse it. Instead, the executor looks at the storage before it claims
// the promotion. If the recovered deployment begins to work after that look, it finds its
// storage ahead, and the other one works on. The caller holds a.mu.
func (a *Array) leftBehindIsFenced(c *call) {
	for later := range a.tokens.shown {
		if later <= c.in().number || a.tokens.ahead[c.token()] {
			continue
		}
		if at, found := c.driver.found[later]; c.kind == promoteCall && (!found || at >= c.claim-c.in().fence) {
			a.stats.Add("recovery: overtaken by a promotion", 1)
			a.tokens.ahead[c.token()] = true
			continue
		}
		a.violate("recovery: a %s of %s of epoch %d, by incarnation %d, reaches the storage after incarnation %d has used it",
			c.kind, c.host, c.epoch, c.in().number, later)
	}
}

// look notes which incarnations the driver finds at the storage. It sees only the greatest
// token there. That can be of an earlier promotion, which the storage refused to carry out. The
// caller holds Array.mu.
func (d *driver) look() {
	greatest := d.array.tokens.seen[d.array.promoted]
	for in, token := range d.array.tokens.shown {
		if _, found := d.found[in]; !found && !token.Less(greatest) {
			d.found[in] = d.agent.raft.Load().Applied().Index()
		}
	}
}

// refuses reports whether the storage refuses the calls of the latest incarnation, because
// another one has used it since.
func (c *Cluster) refuses(cluster string, token driverhost.Token) bool {
	a := c.Arrays[cluster]
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.outdated(c.number, token)
}

// recovers continues the deployment with the copy of a stopped member. All other nodes are
// left behind, whether or not they run.
func (c *Cluster) recovers(m *Member) {
	c.tb.Helper()
	c.continues(m, func(read *raftnode.Copy, r fsm.Recovery) (fsm.Recovery, *oracle, error) {
		forked := c.oracle.fork(c.oracle.copyOf(m, read), read.State)
		did, err := read.Recover(r)
		return did, forked, err
	})
}

// backup is a backup of the deployment in one incarnation.
type backup struct {
	state *fsm.State
	of    *incarnation
}

// restores continues the deployment with a backup, on a member whose disk is lost.
func (c *Cluster) restores(m *Member, b *backup) {
	c.tb.Helper()
	m.disk.wipe()
	c.continues(m, func(read *raftnode.Copy, r fsm.Recovery) (fsm.Recovery, *oracle, error) {
		forked := b.of.oracle.fork(b.of.oracle.upTo(b.state.Index()), b.state)
		did, err := read.Restore(b.state, r)
		return did, forked, err
	})
}

func (c *Cluster) continues(m *Member, with func(*raftnode.Copy, fsm.Recovery) (fsm.Recovery, *oracle, error)) {
	c.tb.Helper()
	p := newProcess(m)
	defer p.kill()
	files := m.disk.open(p)
	read, err := raftnode.ReadCopy(raftnode.Config{
		ID: m.ID, Deployment: "test", Meta: m.meta(), Logger: c.opts.Logger, Directory: m.disk.directory(),
		Storage: raftnode.Storage{Logs: files, Stable: files, Snapshots: files},
	})
	if err != nil {
		c.tb.Fatal(err)
	}
	did, next, err := with(read, fsm.Recovery{At: fsm.TimeOf(time.Now()), By: "operator", Reason: "the others are lost"})
	if err != nil {
		c.tb.Fatal(err)
	}
	from := next.state
	next.begin(did, m.disk.directory())
	c.oracle.leave()
	c.past = append(c.past, c.incarnation)
	c.incarnation = &incarnation{
		number: c.number + 1, fence: did.Incarnation, from: from, History: history.NewRecorder(c.now), oracle: next,
	}
	m.in = c.incarnation
	c.leases.leadsAlone(m.ID)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.behind = slices.DeleteFunc(slices.Clone(c.Members), func(o *Member) bool { return o == m })
	c.Members = []*Member{m}
}

// returnOld starts the nodes that a recovery has left behind, with the data that they had.
// An operator has stopped those that worked on. Nodes that had not joined yet wait until
// these are gone, because they could join them.
func (c *Cluster) returnOld() {
	c.stopOld()
	c.net.unite()
	c.mu.Lock()
	c.behind = slices.DeleteFunc(c.behind, func(m *Member) bool {
		if !m.disk.used() {
			c.unborn = append(c.unborn, m)
		}
		return !m.disk.used()
	})
	c.mu.Unlock()
	for _, m := range c.behind {
		c.Restart(m)
	}
	if len(c.behind) == 0 {
		c.rejoin()
	}
}

// turnsAway waits until the nodes that a recovery has left behind have ended by themselves.
// Before that, none of them may accept a change or serve. A node that lacks the latest
// entries may not know the member that continued. It then waits for its own peers, which end.
func (c *Cluster) turnsAway(clients *sync.WaitGroup) {
	c.tb.Helper()
	for _, m := range c.behind {
		clients.Go(func() {
			err := c.Ask(m, 5*time.Second, fsm.SetClusterDisabled{Cluster: c.opts.Clusters[0]})
			if refusal := (*fsm.Refusal)(nil); err == nil || errors.As(err, &refusal) && fsm.CodeOf(err) != fsm.ErrNoLeader {
				c.tb.Errorf("recovery: %s was left behind, is back, and answers a request: %v", m.ID, err)
			}
		})
	}
	c.Eventually("the nodes that were left behind have ended", func() bool {
		return !slices.ContainsFunc(c.behind, func(m *Member) bool {
			if c.serves(m) {
				c.tb.Errorf("recovery: %s was left behind, is back, and serves", m.ID)
			}
			return !c.process(m).refused.Load() && !c.waitsForOld(m)
		})
	})
}

// waitsForOld reports whether a node that was left behind has no leader and knows no member
// of the recovered deployment.
func (c *Cluster) waitsForOld(m *Member) bool {
	peers, err := m.Node.Peers()
	return err == nil && m.Node.Status().Leader == "" && !slices.ContainsFunc(peers, func(p raftnode.PeerStatus) bool {
		return c.member(p.ID) != nil && !c.isBehind(c.member(p.ID))
	})
}

// stopOld stops the nodes that a recovery has left behind.
func (c *Cluster) stopOld() {
	for _, m := range c.behind {
		c.PowerOff(m)
	}
}

// rejoin lets the nodes that a recovery has left behind join again, with empty disks.
func (c *Cluster) rejoin() {
	c.stopOld()
	c.net.unite()
	c.mu.Lock()
	returning := append(c.behind, c.unborn...)
	c.behind, c.unborn = nil, nil
	c.mu.Unlock()
	for _, m := range returning {
		m.disk.wipe()
		m.in = c.incarnation
		m.shown.Store(0)
		c.comeBack(m)
	}
}

// incarnations returns every incarnation, the latest one last.
func (c *Cluster) incarnations() []*incarnation {
	return append(slices.Clone(c.past), c.incarnation)
}
