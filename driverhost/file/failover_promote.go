package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// open turns the replicas at the target into volumes, under the target's lock. It can be
// repeated after a crash at any point. A volume is either still a replica or already in
// place, and open leaves one in place untouched.
func (p *promotion) open(ctx context.Context) (driverhost.FailoverResult, error) {
	var res driverhost.FailoverResult
	err := p.target.exclusive(ctx, func(st siteState) error {
		e := p.entry(CallPromote, PhaseEnd)
		if st.Token != p.req.Token {
			return p.target.conclude(e, p.fenced(st))
		}
		p.recallSalvaged()
		err := p.target.noteReopening(st)
		if err == nil {
			err = withOpenDirs(func(dirs openDirs) error { return p.moveAll(ctx, dirs, st, &e, &res) })
		}
		return p.target.conclude(e, err)
	})
	return res, err
}

func (p *promotion) moveAll(ctx context.Context, dirs openDirs, st siteState, e *JournalEntry, res *driverhost.FailoverResult) error {
	// Record that the promotion has begun, before the first replica moves.
	s := p.target
	if st.Role != roleActive { //mutant:opening-not-written-before-the-moves
		st.Role = roleOpening
		st.Reserved = false
		st.Follows = st.Token
		st.Opened = st.Token
		st.Closed = ""
		if err := s.writeState(st); err != nil {
			return err
		}
	}

	if err := p.dropOlder(); err != nil {
		return err
	}

	res.Volumes = make([]driverhost.VolumeResult, 0, len(p.req.Volumes))
	for _, v := range p.req.Volumes {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		moved, err := s.promoteVolume(ctx, dirs, v)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if moved {
			e.Promoted++
		}

		r := driverhost.VolumeResult{VolumeID: v.ID}
		if err != nil {
			r.Failed = true
			r.Error = err.Error()
			e.Failed++
		} else {
			r.VolumeUpdate = s.update(v)
			r.HasAllWrites = p.allWrites[volumePrefix+v.StorageID()]
		}
		res.Volumes = append(res.Volumes, r)
		driverhost.ReportProgress(ctx)
	}

	if err := p.moveSnapshots(ctx, dirs); err != nil {
		return err
	}
	st.Missed = e.Failed
	return s.finishOpening(st)
}

// promoteVolume turns one replica into a volume, and reports whether it had to move the
// file. If an extension was not replicated yet, it extends the volume to the recorded
// size.
func (s *site) promoteVolume(ctx context.Context, dirs openDirs, v driverhost.Volume) (moved bool, err error) {
	name := volumePrefix + v.StorageID()
	moved, err = s.promoteName(ctx, dirs, name)
	if err != nil {
		return moved, err
	}
	size, err := dirs.size(s.place(name))
	if err != nil || size >= v.SizeGiB*gib {
		return moved, err
	}
	if err := chmod(s.place(name), modeWritable); err != nil {
		return moved, err
	}
	return moved, s.growFile(s.place(name), v.SizeGiB*gib)
}

// promoteName moves a replica into place, unless a file is already there.
func (s *site) promoteName(ctx context.Context, dirs openDirs, name string) (moved bool, err error) {
	if _, err := dirs.size(s.place(name)); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if err := s.complete(ctx, name); err != nil {
		return false, err
	}
	if err := s.breakSealUnlessIntact(dirs, name); err != nil {
		return false, err
	}
	err = s.vital(func() error { return dirs.rename(s.replica(name), s.place(name)) }) //mutant:promoted-without-the-reserve
	if errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("%s has no complete replica at %s", name, s.id)
	}
	return err == nil, err
}

// complete applies the delta that was committed for a replica, if there is one.
func (s *site) complete(ctx context.Context, name string) error {
	err := s.redo(ctx, name)
	if errors.Is(err, errDelta) {
		return fmt.Errorf("%w: the replica may mix two points in time; to use it anyway, remove staging/%s at the site and adopt the volume",
			err, filepath.Base(s.delta(name)))
	}
	return err
}

// moveSnapshots promotes the replicas of the volumes' snapshots. An incomplete snapshot
// does not fail the promotion.
func (p *promotion) moveSnapshots(ctx context.Context, dirs openDirs) error {
	names, err := listNames(p.target.file("replicas"), func(name string) bool {
		return isName(name) && strings.HasPrefix(name, snapshotPrefix)
	})
	if err != nil || len(names) == 0 {
		return err
	}

	wanted := make(map[string]bool, len(p.req.Volumes))
	for _, v := range p.req.Volumes {
		wanted[v.StorageID()] = true
	}

	for _, name := range names {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}

		m, err := p.target.readSidecar(name)
		if err == nil && !wanted[m.Volume] {
			continue
		}
		if err == nil {
			_, err = p.target.promoteName(ctx, dirs, name)
		}
		if err != nil {
			p.d.log.Warn("snapshot not promoted", "failover", p.req.ID, "snapshot", name, "error", err)
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}

// finishOpening makes the moves durable, and then makes the site the active one. Applied
// deltas must not come back after a power loss. It also removes unfinished copies, which
// would take up space as long as the site is active.
func (s *site) finishOpening(st siteState) error {
	left, err := s.uncommitted()                              //mutant:active-before-its-volumes-are-durable
	if err := errors.Join(err, remove(left...)); err != nil { //mutant:unfinished-copies-kept
		return err
	}
	if err := s.syncDir(s.file("staging"), s.file("replicas"), s.file("snapshots")); err != nil {
		return err
	}
	if err := s.setMode(modeWritable); err != nil { // also syncs volumes/
		return err
	}
	// The site is no longer a target, so the record of its last sync is void.
	if err := remove(s.file("synced")); err != nil {
		return err
	}

	st.Role = roleActive
	st.Follows = st.Token
	st.Opened = st.Token
	return s.writeState(st)
}
