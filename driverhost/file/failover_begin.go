package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// begin raises the token at the target, and finds out how far earlier calls got.
// [driverhost.ErrNotBegun] guarantees that the target is unchanged: begin could not read,
// lock or write it, or it has seen a greater token.
func (p *promotion) begin(ctx context.Context) error {
	var old siteState
	if p.from != nil {
		old, _ = p.from.state() // a site that cannot be read has not been reopened
	}
	if err := p.prepareTarget(ctx); err != nil {
		return notBegun(err)
	}

	touched := false
	err := p.target.exclusive(ctx, func(st siteState) (err error) {
		touched, err = p.raiseToken(st, old)
		return p.target.conclude(p.entry(CallPromote, PhaseStart), err)
	})
	if err != nil && !touched { //mutant:begun-reported-as-not-begun
		return notBegun(err)
	}
	return err
}

// raiseToken raises the token at the target, and reserves the target for this promotion. It
// reports whether it may have changed the target. The caller holds the target's lock.
func (p *promotion) raiseToken(st, old siteState) (touched bool, err error) {
	if p.req.Token.Less(st.Token) { //mutant:token-not-compared-for-promotion
		return false, p.fenced(st)
	}
	if touched, err = p.closeStale(&st, old); err != nil {
		return touched, err
	}

	// If the target is open already, an earlier attempt has begun the promotion.
	p.begun = st.opened()
	p.followed = st.Follows

	st.Token = p.req.Token
	st.Failover = p.req.ID
	st.Reserved = !p.begun
	err = p.target.writeState(st)
	return touched || !unchangedBy(err), err
}

// prepareTarget creates the group's site at the target, if replication has not created it
// yet.
func (p *promotion) prepareTarget(ctx context.Context) error {
	if _, err := p.target.state(); p.group == "" || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return p.d.createGroup(ctx, p.target, p.req.Token, roleSecondary)
}

// closeStale demotes the target if it is still open from an earlier epoch. It reports
// whether it may have changed the target. The caller holds the target's lock.
func (p *promotion) closeStale(st *siteState, old siteState) (touched bool, err error) {
	isStale := st.staleTo(old) || (p.from != nil && st.leftOpen(p.req.Token))
	if !isStale {
		return false, nil
	}

	if err := p.target.demote(*st, p.req.Token); err != nil {
		return true, err
	}
	_ = p.target.dropAllFrozen() // no round has done so; a failure only costs space
	st.Role = roleDemoted
	if st.Follows.Less(old.Token) {
		st.Follows = old.Token
	}
	return true, nil
}

// notBegun marks an error that came before any effect on the target.
func notBegun(err error) error {
	if errors.Is(err, driverhost.ErrFenced) {
		return fmt.Errorf("%w: %w", driverhost.ErrNotBegun, err)
	}
	return fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, err)
}

func (p *promotion) entry(call, phase string) JournalEntry {
	e := p.d.entry(call, p.req.Token)
	e.Failover = p.req.ID
	e.Phase = phase
	return e
}

func (p *promotion) fenced(st siteState) error {
	return fmt.Errorf("site %s has seen epoch %d claim %d: %w",
		p.target.id, st.Token.Epoch, st.Token.Claim, driverhost.ErrFenced)
}
