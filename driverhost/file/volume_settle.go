package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.Settler = (*Driver)(nil)

// SettleVolume implements [driverhost.Settler]. It closes the other site's file only after its
// writes are safe, so a crash leaves a stray, and the call can be repeated.
func (d *Driver) SettleVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	v := req.Volume
	home, err := d.siteFor(v)
	if err := errors.Join(err, checkID("volume", v.StorageID()), checkSize(v.SizeGiB)); err != nil {
		return err
	}
	s := reconciliation{d: d, req: req, name: volumePrefix + v.StorageID(), entry: d.volumeEntry(CallSettleVolume, req.Token, v)}
	sites, err := d.sitesOf(v.Group)
	if err == nil {
		s.layout, err = layoutOf(sites, home.id)
	}
	if err == nil {
		err = s.run(ctx)
	}
	if err != nil {
		return fmt.Errorf("settle volume %s: %w", v.ID, err)
	}
	return nil
}

// reconciliation is one call of SettleVolume.
type reconciliation struct {
	layout

	d     *Driver
	req   driverhost.VolumeRequest
	name  string
	entry JournalEntry
}

func (s *reconciliation) run(ctx context.Context) error {
	if _, isStray := s.stray(s.name); !isStray {
		// There is nothing to reconcile, so make an empty call at the volume's site.
		return s.d.callAt(ctx, s.home.site, s.req.Token, s.entry, func(*site) error { return nil })
	}

	// Find the sites at which the volume was promoted by hand.
	promotedSites := slices.DeleteFunc(slices.Clone(s.others), func(other siteSeen) bool { return !other.tookOver(s.home, s.name) })
	missing := len(promotedSites) == 0 && s.home.lacks(s.name) && s.home.lacksReplica(s.name)
	if missing {
		return fmt.Errorf("%s is missing: put it back, or move a replica into volumes/ of its site, and try again", s.home.place(s.name))
	}

	if err := s.restoreRoles(ctx); err != nil {
		return err
	}
	for _, other := range promotedSites {
		if err := s.takeBack(ctx, other.site); err != nil {
			return err
		}
	}
	return s.d.callAt(ctx, s.home.site, s.req.Token, s.entry, func(home *site) error {
		_, err := home.promoteOwn(ctx, s.name)
		return err
	})
}

// restoreRoles undoes edits of the token files.
func (s *reconciliation) restoreRoles(ctx context.Context) error {
	for _, at := range append(s.others, s.home) {
		requestIsStale := s.req.Token.Less(at.st.Token)
		if requestIsStale && (at.st.opened() || at.site == s.home.site) {
			return at.st.admit(at.id, s.req.Token) // refuses the stale token
		}
	}

	for _, other := range s.others {
		if err := other.followAgain(ctx); err != nil {
			return err
		}
	}
	return s.restoreHome(ctx)
}

// restoreHome makes the volume's site active, and puts back a volume that was moved among its replicas.
func (s *reconciliation) restoreHome(ctx context.Context) error {
	return s.home.exclusive(ctx, func(st siteState) (err error) {
		if st.closedByHand() && !s.req.Token.Less(st.Token) {
			st.Role = roleActive
			err = s.home.writeState(st)
		}
		if err == nil {
			err = s.home.enter(st, s.req.Token)
		}
		if err == nil && !s.home.lacksReplica(s.name) {
			_, err = s.home.promoteName(ctx, nil, s.name)
		}
		return err
	})
}

// followAgain makes a site secondary that was made active by hand. It leaves the files as they are.
func (s *site) followAgain(ctx context.Context) error {
	return s.exclusive(ctx, func(st siteState) error {
		if !(siteSeen{s, st}).openedByHand() {
			return nil
		}
		st.Role = roleSecondary
		return s.writeState(st)
	})
}

// takeBack closes the volume at another site. Replication then treats that file like any other in place.
func (s *reconciliation) takeBack(ctx context.Context, other *site) error {
	base := s.lastReplicated(other)
	ours := examined{name: s.name}                                 // the volume at its own site
	theirs := examined{name: s.name, seal: other.readSeal(s.name)} // the other site's file
	err := ours.examine(ctx, s.home.place(s.name), base.BlockSize)
	oursMissing := errors.Is(err, fs.ErrNotExist)
	if err == nil || oursMissing {
		err = theirs.examine(ctx, other.place(s.name), base.BlockSize)
	}
	if err != nil {
		return err
	}

	// Compare both files with their last common content. The other site's file replaces the volume if the volume is
	// gone, or if only that file has writes and it is not damaged.
	theirsDiverged := !theirs.content.sameData(base) && !theirs.content.sameData(ours.content)
	theirsDamaged := theirs.state.unwrittenSince(theirs.seal.Replica) || theirs.state.Size < base.Size
	useTheirs := oursMissing || (theirsDiverged && !theirsDamaged && ours.content.sameData(base)) //mutant:settling-overwrites-own-writes
	if theirsDiverged && theirsDamaged {
		theirs.seal = seal{}
	}
	if useTheirs {
		if err := s.replaceVolume(ctx, other, ours, theirs); err != nil {
			return err
		}
	}

	// Close the other site's file. If it has data that the volume did not get, quarantine it.
	needsQuarantine := theirsDiverged && !useTheirs
	return other.exclusive(ctx, func(st siteState) error {
		if err := s.closeAt(siteSeen{other, st}); err != nil || !needsQuarantine {
			return err
		}
		return other.setAside(s.name)
	})
}

// lastReplicated returns what the volume held when it was last replicated to a site, or an empty map.
func (s *reconciliation) lastReplicated(other *site) blockMap {
	if base, err := other.readMap(s.name); err == nil {
		return base
	}
	return blockMap{BlockSize: s.d.cfg.BlockSize}
}

// closeAt makes the volume's file at another site read-only, if the file exists. The caller holds that site's lock.
func (s *reconciliation) closeAt(other siteSeen) error {
	if err := other.st.admitReplica(other.id, s.req.Token); err != nil || other.lacks(s.name) {
		return err
	}
	if err := chmod(other.place(s.name), modeReadOnly); err != nil {
		return err
	}
	return other.closeCreated(openRead(other.place(s.name)))
}

// replaceVolume replaces the volume with the other site's file. That begins a new line (see [origin]), because a
// third site may have writes of the old one.
func (s *reconciliation) replaceVolume(ctx context.Context, other *site, ours, theirs examined) error {
	v := s.req.Volume
	f, err := s.home.fillDraft(ctx, s.req.Token, v, func(dst *os.File) error { return other.captureFile(ctx, dst, other.place(s.name)) })
	defer f.discard()
	if err != nil {
		return err
	}

	return s.d.callAt(ctx, s.home.site, s.req.Token, s.entry, func(home *site) error {
		// Quarantine the volume first, unless it is certain that replacing it loses no write.
		path := home.place(s.name)
		now, _, _ := look(path)
		changedSinceExamined := now != ours.state
		theirsIsTheReplica := theirs.state.Inode == theirs.seal.Replica.Inode // a copy of it may be of any age
		oursEmpty := len(ours.content.Sums) == 0
		replaceable := theirsIsTheReplica || oursEmpty
		var err error
		if changedSinceExamined || !replaceable || hasWriter(path) {
			err = home.setAside(s.name)
		}

		if err == nil {
			history := theirs.seal.historyWith(contentVersion{Digest: theirs.content.digest()})
			err = home.commitSeal(s.name, seal{Fork: rand.Text(), History: history})
		}
		if err != nil {
			return err
		}
		return home.publish(f.Name(), path)
	})
}
