package file

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// faults holds the last error of this driver at each target, by its directory. It is nil if all is well.
type faults struct {
	mu   sync.Mutex
	last map[string]error
}

func newFaults() *faults { return &faults{last: make(map[string]error)} }

// set records how a round ended, and reports whether that differs from the last round.
func (f *faults) set(target string, err error) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	news := fmt.Sprint(f.last[target]) != fmt.Sprint(err)
	f.last[target] = err
	return news
}

func (f *faults) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.last)
}

// ofLink returns why the link to a target has failed as a whole, or "".
func (f *faults) ofLink(target string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.last[target]
	if _, isRecorded := errors.AsType[recordedError](err); isRecorded || err == nil {
		return ""
	}
	return err.Error()
}

// recordedError is the error of a partial round, which the target has recorded for each replica.
type recordedError struct{ error }

// memory is what one driver knows about one pair from its last rounds. It is valid as
// long as source, target and token stay the same.
type memory struct {
	from, to     string // random ids of the directories
	at           driverhost.Token
	seen         map[string]reading // readings of sources whose replica is equal
	known        map[string]bool    // whether a name is replicated
	retyped      string             // content of the source's note on retypes when known was filled
	suspectsNote string             // likewise for seen, and the target's note on drills

	// Only for a planned switchover:
	sound         map[string]fileState    // replicas that it has found equal
	beforeClosing map[fileState]fileState // the states of sources before their mode changed, by those after
}

func newMemory() *memory {
	return &memory{seen: make(map[string]reading), known: make(map[string]bool), sound: make(map[string]fileState)}
}

// replicateTo keeps dst up to date whenever another site is active. All members do this,
// and the replication lock admits one at a time.
func (d *Driver) replicateTo(ctx context.Context, dst *site) {
	m, ofGroups := newMemory(), map[string]*memory{}
	for {
		started := time.Now()
		if leased, done, err := driverhost.Background(ctx); err == nil {
			d.noteRound(leased, dst, d.replicateOnce(leased, dst, m))
			_ = d.replicateGroups(leased, dst, ofGroups) // it notes the round of each group
			done()
		}
		if sleep.For(ctx, d.cfg.ReplicationInterval-time.Since(started)) != nil {
			return
		}
	}
}

// noteRound records how a round ended, and logs a change.
func (d *Driver) noteRound(ctx context.Context, dst *site, err error) {
	if driverhost.Allowed(ctx) != nil {
		return // a round that lost its lease says nothing about the target
	}
	if news := d.faults.set(dst.dir, err); news && err != nil {
		d.log.Warn("replication failed", "site", dst.id, "dir", dst.dir, "error", err)
	} else if news {
		d.log.Info("replication recovered", "site", dst.id, "dir", dst.dir)
	}
}

func (d *Driver) replicateOnce(ctx context.Context, dst *site, m *memory) error {
	src := d.current()
	if src == dst {
		return nil
	}
	return d.replicateFrom(ctx, src, dst, m, d.sites)
}

// replicateFrom replicates once from src to dst, unless another member has just done that.
// Both must be in sites.
func (d *Driver) replicateFrom(ctx context.Context, src, dst *site, m *memory, sites map[string]*site) error {
	from, to, err := d.compareSites(ctx, src, dst, sites)
	if err != nil {
		return err
	}
	if from.Role != roleActive || !d.committed(from) || dst.justSynced(src, from, d.cfg.ReplicationInterval) {
		return nil
	}

	l, err := tryLock(dst.file("replication"))
	if errors.Is(err, errLocked) {
		return nil // another member is making a round
	}
	if err != nil {
		return err
	}

	// Another member may have finished a round just before this one got the lock.
	if !dst.justSynced(src, from, d.cfg.ReplicationInterval) {
		m.recall(from, to)
		p := d.pair(src, dst, from.Token, m)
		err = p.round(ctx)
		if len(p.recorded.Failed) > 0 {
			err = p.recorded.fault(d.busyGrace())
		}
	}
	return errors.Join(err, l.unlock())
}

// committed reports whether the opening of a site is committed, as far as this driver was told.
func (d *Driver) committed(st siteState) bool {
	epoch := d.lastTold().Token.Epoch
	return epoch == 0 || st.Opened.Epoch <= epoch //mutant:replicated-before-the-commit
}

func (d *Driver) lastTold() driverhost.FailoverCompletedRequest {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.told
}

// compareSites reads the state of both sites, and prepares a new target. If one of them is still
// open although the other was promoted later, it fences that one. A failover leaves such
// a site behind if it cannot reach it.
func (d *Driver) compareSites(ctx context.Context, src, dst *site, sites map[string]*site) (from, to siteState, err error) {
	if from, err = src.state(); err != nil {
		return from, to, err
	}
	if err = dst.prepare(ctx, sites); err != nil {
		return from, to, err
	}
	if to, err = dst.state(); err != nil {
		return from, to, err
	}

	switch {
	case from.Role == roleActive && !from.Token.Less(to.Token) && siteSeen{dst, to}.openedByHand():
		err = dst.followAgain(ctx)
	case to.staleTo(from):
		err = d.fenceStale(ctx, dst, from)
	case from.staleTo(to):
		err = d.fenceStale(ctx, src, to)
	default:
		return from, to, nil
	}
	if err == nil {
		from, err = src.state()
	}
	return from, to, err
}

// staleTo reports whether this site is still open although the other one was promoted
// later.
func (st siteState) staleTo(other siteState) bool {
	if !st.opened() || other.Role != roleActive {
		return false
	}
	return st.Token.Less(other.Token) || st.Role == roleOpening && st.Token == other.Token
}

// leftOpen reports whether this site was opened in an earlier epoch than the one to which a
// failover with the token leads. The cluster uses another site now, so the volumes here are
// old, whether or not the site in use can be read.
func (st siteState) leftOpen(token driverhost.Token) bool {
	return st.opened() && st.Opened.Epoch < token.Epoch //mutant:returned-site-taken-as-begun
}

// fenceStale takes the lock of a site, and fences the site if it is still stale.
func (d *Driver) fenceStale(ctx context.Context, s *site, later siteState) error {
	return s.exclusive(ctx, func(st siteState) error {
		if !st.staleTo(later) {
			return nil
		}
		return s.conclude(d.entry(CallFence, later.Token), s.demote(st, later.Token))
	})
}

// justSynced reports whether any member made a round less than an interval ago.
func (s *site) justSynced(src *site, from siteState, interval time.Duration) bool {
	r, err := s.lastSync()
	if err != nil || r.Source != src.id || r.Token != from.Token {
		return false
	}
	age := time.Since(r.Tried)
	return age >= 0 && age < interval*9/10
}

func (d *Driver) pair(src, dst *site, token driverhost.Token, m *memory) *pair {
	return &pair{
		src: src, dst: dst, token: token, blockSize: d.cfg.BlockSize, log: d.log, retryTime: roundRetryTime,
		torn: map[string]error{}, open: map[string]bool{}, failed: map[string]error{}, memory: m,
	}
}

// recall clears the memory if it is about another pair, or about an earlier state of this
// one.
func (m *memory) recall(from, to siteState) {
	if m.from != from.ID || m.to != to.ID || m.at != from.Token {
		*m = *newMemory()
		m.from, m.to, m.at = from.ID, to.ID, from.Token
	}
}
