package file

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// copyRest copies what the target still lacks.
func (p *promotion) copyRest(ctx context.Context) error {
	if p.req.Planned && p.from != nil && !p.begun {
		return p.handOver(ctx)
	}
	return p.salvage(ctx)
}

// salvage fences the old site and any other open site, then makes a last copy of the old
// one. None of that may hold up a forced failover. Only a site that has seen a greater
// token ends the failover.
func (p *promotion) salvage(ctx context.Context) error {
	short, cancel := context.WithTimeout(ctx, p.d.cfg.LastSyncTimeout)
	defer cancel()
	p.awaitOld(short) //mutant:slow-site-not-copied
	err := p.fenceOthers(short)
	if errors.Is(err, driverhost.ErrFenced) {
		return err
	}
	if err == nil && p.from != nil && !p.begun {
		err = p.lastCopy(short)
	}
	if err != nil {
		p.d.log.Warn("old site not fenced or not fully copied",
			"failover", p.req.ID, "site", p.req.From, "error", err)
	}
	return ctx.Err()
}

// awaitOld gives a slow old site the whole of Config.LastSyncTimeout to answer.
func (p *promotion) awaitOld(ctx context.Context) {
	for p.from != nil {
		if _, err := p.from.state(); !errors.Is(err, errNoAnswer) || sleep.For(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
}

func (p *promotion) fenceOthers(ctx context.Context) error {
	var errs []error
	for _, id := range p.target.peers {
		s := p.sites[id]
		st, err := s.state()
		if err == nil && (s == p.from || st.opened() || st.Reserved) {
			e := p.entry(CallFence, "")
			err = s.exclusive(ctx, func(st siteState) error { return s.conclude(e, s.demote(st, p.req.Token)) })
		} else if s != p.from {
			err = nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// lastCopy copies from the old site, if that site was active.
func (p *promotion) lastCopy(ctx context.Context) error {
	st, err := p.from.state()
	if err != nil {
		return err
	}
	if st.Role != roleDemoted {
		return fmt.Errorf("site %s is %s, not in use", p.from.id, st.Role)
	}

	before := p.sourceStates(ctx)
	round := p.lastPair(newMemory())
	err = p.d.roundOf(ctx, round)
	if err == nil || round.partial {
		maps.DeleteFunc(before, func(name string, _ fileState) bool { return !round.known[name] || round.failed[name] != nil })
		p.copied = before
	}
	return err
}

// handOver closes the old site and copies all of its data, or undoes everything.
func (p *promotion) handOver(ctx context.Context) error {
	err := p.closeOld(ctx)
	if err == nil {
		err = p.d.plannedRound(ctx, p)
	}
	if err == nil {
		err = p.checkReplicas()
	}
	if err == nil {
		err = p.copyPoints(ctx) //mutant:switchover-drops-the-last-points
	}
	if err == nil || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	if undo := p.undo(ctx); undo != nil {
		return errors.Join(err, undo)
	}
	if errors.Is(err, driverhost.ErrFenced) {
		return err
	}
	return fmt.Errorf("%w: %w", err, driverhost.ErrUnableToFailOver)
}

// closeOld makes the old site reject writes, unless a Demote has done that. It keeps the
// site's token, so that members can continue there if the failover is refused.
func (p *promotion) closeOld(ctx context.Context) error {
	return p.from.exclusive(ctx, func(st siteState) error {
		switch {
		case p.req.Token.Less(st.Token):
			return fmt.Errorf("site %s: %w", p.from.id, driverhost.ErrFenced)
		case st.Role == roleDemoted:
			return nil
		case st.Role != roleActive:
			return fmt.Errorf("site %s is %s, not in use", p.from.id, st.Role)
		}
		p.closed = true
		e := p.entry(CallDemote, "")
		return p.from.conclude(e, p.closeFrom(st, st.Token))
	})
}

// checkReplicas checks that every volume at the old site has a replica at the target.
func (p *promotion) checkReplicas() error {
	replicas, err := listSet(p.target.file("replicas"))
	if err != nil {
		return err
	}
	for _, v := range p.req.Volumes {
		if _, here := replicas[volumePrefix+v.StorageID()]; here {
			continue
		}
		there, err := exists(p.from.place(volumePrefix + v.StorageID()))
		if err != nil {
			return err
		}
		if there {
			return fmt.Errorf("volume %s has no complete replica at %s", v.ID, p.target.id)
		}
	}
	return nil
}

// undo reopens the old site if this call has closed it, and lets replication to the
// target continue.
func (p *promotion) undo(ctx context.Context) error {
	if p.closed {
		if err := p.from.exclusive(ctx, p.reopenOld); err != nil {
			return err
		}
	}
	return p.target.exclusive(ctx, func(st siteState) error {
		if st.Token != p.req.Token {
			return p.fenced(st)
		}
		st.Reserved, st.Follows = false, p.followed
		if err := p.target.writeState(st); err != nil {
			return err
		}
		e := p.entry(CallPromote, PhaseEnd)
		e.Outcome = outcome(driverhost.ErrUnableToFailOver)
		return p.target.record(e)
	})
}

func (p *promotion) reopenOld(st siteState) error {
	if p.req.Token.Less(st.Token) || st.Role != roleDemoted {
		return fmt.Errorf("site %s changed meanwhile: %w", p.from.id, driverhost.ErrFenced)
	}
	if err := p.from.setMode(modeWritable); err != nil {
		return err
	}
	st.Role, st.Closed = roleActive, ""
	return p.from.writeState(st)
}

// lastPair returns a round for which the failover waits.
func (p *promotion) lastPair(m *memory) *pair {
	round := p.d.pair(p.from, p.target, p.req.Token, m)
	round.hurried, round.suspect = true, map[string]bool{}
	for _, v := range p.req.Volumes {
		if v.Suspect {
			round.suspect[volumePrefix+v.StorageID()] = true
		}
	}
	return round
}

// plannedRound copies everything that the target lacks. It reads every file that has not
// been read at rest, or since the site was closed. A switchover that is tried again therefore
// continues where the last attempt ended.
func (d *Driver) plannedRound(ctx context.Context, m *promotion) error {
	p := m.lastPair(m.read)
	p.last = true //mutant:planned-trusts-times
	p.retryTime = plannedRetryTime
	p.unread = make(map[string]struct{}, len(m.req.Volumes))
	for _, v := range m.req.Volumes {
		if !v.Missed {
			p.unread[volumePrefix+v.StorageID()] = struct{}{}
		}
	}
	return d.roundOf(ctx, p)
}

func (d *Driver) roundOf(ctx context.Context, p *pair) error {
	l, err := waitLock(ctx, p.dst.file("replication"))
	if err != nil {
		return err
	}
	return errors.Join(p.round(ctx), l.unlock())
}
