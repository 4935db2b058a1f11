package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// fence raises the token of a site and, if the site is open, makes it reject writes. It
// returns the state from before.
func (d *Driver) fence(ctx context.Context, s *site, e JournalEntry, token driverhost.Token) (was siteState, err error) {
	err = s.exclusive(ctx, func(st siteState) error {
		was = st
		return d.fenceLocked(s, st, e, token)
	})
	return was, err
}

func (d *Driver) fenceLocked(s *site, st siteState, e JournalEntry, token driverhost.Token) error {
	err := s.demote(st, token)
	e.Outcome = outcome(err)
	return errors.Join(err, s.record(e))
}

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
	e := d.entry(CallDemote, req.Token)
	e.Failover = req.ID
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
		err := d.fenceLocked(from, st, e, req.Token)
		touched = !unchangedBy(err)
		return err
	})
	if err != nil && !touched {
		return fmt.Errorf("%w: %w", driverhost.ErrNotBegun, err)
	}
	if err != nil {
		return err
	}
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
		return d.fenceLocked(target, st, d.entry(CallFence, token), token)
	})
}

// lastRound copies what the target lacks, and trusts the times of files to find it.
// It waits for a running round first.
func (d *Driver) lastRound(ctx context.Context, from, target *site, token driverhost.Token) error {
	p := d.pair(from, target, token, newMemory())
	p.hurried = true
	return d.roundOf(ctx, p)
}

// plannedRound copies everything that the target lacks. It reads every file that has not
// been read since the site was closed. A switchover that is tried again therefore
// continues where the last attempt ended.
func (d *Driver) plannedRound(ctx context.Context, m *promotion) error {
	p := d.pair(m.from, m.target, m.req.Token, m.read)
	p.hurried = true
	p.last = true //mutant:planned-trusts-times
	p.unread = make(map[string]struct{}, len(m.req.Volumes))
	for _, v := range m.req.Volumes {
		if !v.Missed {
			p.unread[volumePrefix+v.ID] = struct{}{}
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

// checkListed returns an error if the target has a replica of a file that meta/ at the source
// does not list. No round copies what is written to that file.
func (p *pair) checkListed(listed []string) error {
	unlisted := maps.Clone(p.present)
	for _, name := range listed {
		delete(unlisted, name)
	}
	var errs firstErrors
	for _, name := range slices.Sorted(maps.Keys(unlisted)) {
		known, err := exists(p.src.file("meta", name)) // first, because a deletion removes it last
		if err == nil && !known {
			var here bool
			if here, err = exists(p.src.place(name)); here {
				err = p.unlisted()
			}
		}
		errs.add("replicate", name, err)
	}
	return errors.Join(errs...)
}

func (p *pair) unlisted() error {
	return fmt.Errorf("its replica at %s is old, because %s does not list it as replicated: mount the missing file system", p.dst.id, p.src.file("meta"))
}

// checkUnread returns an error if the target has an old replica of a volume that a planned
// switchover would promote. The round copies what meta/ at the source lists. If meta/ is not
// mounted, or lacks the volume, the round does not copy the volume's last writes.
func (p *pair) checkUnread() error {
	var errs firstErrors
	missed := 0
	for _, name := range slices.Sorted(maps.Keys(p.unread)) {
		if !p.holds(name) {
			continue
		}
		was, err := p.hadSource(name)
		if err == nil && !was {
			// A hidden volume leaves the same traces, if the target has followed only since.
			missed++
			was = missed > p.missed //mutant:hidden-volume-taken-for-a-missed-one
		}
		if err == nil && was {
			err = p.unlisted()
		}
		errs.add("replicate", name, err)
	}
	return errors.Join(errs...)
}

// hadSource reports whether the source has or had a volume of which the target has a
// replica. It did not if an earlier failover could not promote the volume there. The
// target's replica is then the volume from before that failover.
func (p *pair) hadSource(name string) (bool, error) {
	here, err := exists(p.src.place(name))
	if err != nil || here {
		return here, err
	}
	if left, err := exists(p.src.replica(name)); err != nil || left {
		return false, err
	}
	r, _, err := p.dst.peekMap(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && p.ofSource(r), err
}

// ofSource reports whether a reading may be one of this round's source.
func (p *pair) ofSource(r reading) bool { return r.Site == "" || r.Site == p.srcID }
