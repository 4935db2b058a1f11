package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// demote raises the token of a site, and closes the site if it is open. It stores the
// token first. From then on, the site rejects every call with a lower token, even if
// changing the files fails.
func (s *site) demote(st siteState, token driverhost.Token) error {
	if token.Less(st.Token) { //mutant:token-not-compared-for-demotion
		return fmt.Errorf("site %s has seen epoch %d claim %d: %w", s.id, st.Token.Epoch, st.Token.Claim, driverhost.ErrFenced)
	}
	st.Token, st.Reserved = token, false //mutant:read-only-before-the-token
	if st.opened() {
		st.Role, st.Closed = roleDemoted, rand.Text()
	}
	if st.Role == roleDemoted {
		st.Follows = token
	}
	if err := s.writeState(st); err != nil {
		return err
	}
	if st.Role != roleDemoted {
		return nil
	}
	return s.setMode(modeReadOnly)
}

// Demote makes the active site reject writes, and all calls with a lower token. It then
// copies to the target what the target lacks. It does not begin if the target cannot
// be reached or written.
func (d *Driver) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	for _, id := range []string{req.From, req.Target} {
		if err := d.checkSite(id); err != nil {
			return fmt.Errorf("demote: %w", err)
		}
	}
	defer d.need(append(sources(req.From, req.Groups), req.Target)...)()

	parts, err := d.parts(driverhost.FailoverRequest{
		Token: req.Token, ID: req.ID, From: req.From, Target: req.Target, Volumes: req.Volumes, Group: req.Group, Groups: req.Groups,
	})
	if err != nil {
		return fmt.Errorf("demote: %w", err)
	}

	begun := false
	for _, p := range parts {
		if p.from == nil { // this part is at the target already
			continue
		}
		if err := p.prepareTarget(ctx); p.group != "" && err != nil {
			d.log.Debug("group has no site at the target", "group", p.group, "error", err) // the demotion below reports the problem
		}

		err := d.demote(ctx, p)
		if begun && errors.Is(err, driverhost.ErrNotBegun) { // drop the error's type: another part has begun
			err = errors.New(err.Error())
		}
		if err != nil {
			return fmt.Errorf("demote %s: %w", p.from.id, err)
		}
		begun = true
	}
	return nil
}

func (d *Driver) demote(ctx context.Context, p *promotion) error {
	req, from, target := p.req, p.from, p.target
	if _, err := from.state(); errors.Is(err, errNoAnswer) {
		return fmt.Errorf("%w: %w", driverhost.ErrNotBegun, err)
	}
	to, unreachable := target.state()
	if unreachable == nil { //mutant:demoted-for-an-unwritable-target
		unreachable = target.writable()
	}

	// Close the old site, unless the target could not take over.
	e := p.entry(CallDemote, "")
	var was siteState
	touched := false
	err := from.exclusive(ctx, func(st siteState) error {
		was = st
		switch {
		case st.Role != roleActive && st.Role != roleDemoted:
			return fmt.Errorf("site %s is %s, not in use", from.id, st.Role)
		case unreachable != nil:
			return fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, unreachable)
		}
		st.Failover = req.ID
		err := from.conclude(e, p.closeFrom(st, req.Token))
		touched = !unchangedBy(err)
		return err
	})
	if err != nil && !touched {
		return fmt.Errorf("%w: %w", driverhost.ErrNotBegun, err)
	}
	if err != nil {
		return err
	}

	// Copy the last writes to the target.
	if to.opened() && to.Failover == req.ID {
		return nil // an earlier attempt has promoted the target
	}
	if err := d.fenceReopened(ctx, target, was, req.Token); err != nil {
		return err
	}
	err = d.plannedRound(ctx, p)
	d.demoted.Store(p.group, p)
	return err
}

// closeFrom demotes the old site of a planned switchover. That changes the state of each volume, so
// it notes the states before and after, for those whose seals may save a reading.
func (p *promotion) closeFrom(st siteState, token driverhost.Token) error {
	names, _ := listOptional(p.target.file(sealsDir), isOwn) // after any error here, the file is read
	before := make([]fileState, len(names))
	for i, name := range names {
		before[i], _, _ = look(p.from.place(name))
	}
	if err := p.from.demote(st, token); err != nil {
		return err
	}
	p.read.beforeClosing = make(map[fileState]fileState, len(names))
	for i, name := range names {
		if after, _, err := look(p.from.place(name)); err == nil && after.unwrittenSince(before[i]) && after.Size == before[i].Size {
			p.read.beforeClosing[after] = before[i]
		}
	}
	return nil
}

// recallDemotion returns what the Demote of a promotion has read, so that this is not read again.
func (d *Driver) recallDemotion(p *promotion) *memory {
	kept, _ := d.demoted.LoadAndDelete(p.group)
	if demotion, ok := kept.(*promotion); ok && demotion.req.Token == p.req.Token && demotion.req.Target == p.req.Target {
		return demotion.read
	}
	return newMemory()
}

// fenceReopened fences a target whose promotion was given up. The old site has been
// reopened since, with a later token.
func (d *Driver) fenceReopened(ctx context.Context, target *site, old siteState, token driverhost.Token) error {
	return target.exclusive(ctx, func(st siteState) error {
		if !st.staleTo(old) && !st.leftOpen(token) {
			return nil
		}
		return target.conclude(d.entry(CallFence, token), target.demote(st, token))
	})
}
