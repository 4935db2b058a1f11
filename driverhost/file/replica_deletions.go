package file

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// A site keeps notes for each other site, one file per volume or snapshot. The next round
// of replication to that site repeats there what the note says, and removes the note.
const (
	deletedDir  = "deleted"  // the volume or snapshot was deleted
	replacedDir = "replaced" // it is not replicated any more, or has another name now
	releasedDir = "released" // the volume was released
)

func (s *site) noteDeleted(name string) error { return s.note(deletedDir, name) }

func (s *site) noteReplaced(name string) error { return s.note(replacedDir, name) }

// note leaves a note about a name for each other site.
func (s *site) note(kind, name string) error {
	for _, peer := range s.peers {
		dir := s.file(kind, peer)
		err := s.vital(func() error {
			if err := s.makeDir(dir); err != nil {
				return err
			}
			f, err := openFile(s.file(kind, peer, name), os.O_WRONLY|os.O_CREATE, modeWritable)
			if err != nil {
				return err
			}
			return f.Close()
		})
		if err != nil {
			return err
		}

		if err := s.syncDir(dir); err != nil {
			return err
		}
	}
	return nil
}

// noted reports whether a peer has yet to delete its copy of a file.
func (s *site) noted(peer, name string) bool {
	deleted, _ := exists(s.file(deletedDir, peer, name))
	replaced, _ := exists(s.file(replacedDir, peer, name))
	return deleted || replaced
}

func (s *site) withdrawNotes(name string) error {
	for _, peer := range s.peers {
		if err := remove(s.file(deletedDir, peer, name), s.file(replacedDir, peer, name), s.file(releasedDir, peer, name)); err != nil {
			return err
		}
	}
	return nil
}

// deleteNoted deletes the replicas of deleted volumes.
func (p *pair) deleteNoted(ctx context.Context) error {
	return p.dropNoted(ctx, deletedDir)
}

// replaceNoted deletes the replicas of files that live on at the source without them.
func (p *pair) replaceNoted(ctx context.Context) error {
	return p.dropNoted(ctx, replacedDir)
}

// dropNoted spares the data that only the target has, because no user has seen and deleted those.
func (p *pair) dropNoted(ctx context.Context, kind string) error {
	return p.repeatNoted(ctx, kind, "delete the replica of", func(name string) error {
		if err := errors.Join(p.keepOwn(ctx, name, p.dst.place(name)), p.keepOwn(ctx, name, p.dst.replica(name))); err != nil {
			return err
		}
		return p.dst.drop(name)
	})
}

// releaseNoted moves the replicas of released volumes to import/.
func (p *pair) releaseNoted(ctx context.Context) error {
	return p.repeatNoted(ctx, releasedDir, "release the replica of", func(name string) error {
		return p.dst.release(ctx, name, "") //mutant:released-copy-keeps-the-old-name
	})
}

// repeatNoted repeats at the target what the source has noted. It reads the notes under the
// source's lock. Otherwise a note may belong to an unfinished call, and the volume would
// be copied again after its note is gone.
func (p *pair) repeatNoted(ctx context.Context, kind, what string, repeat func(name string) error) error {
	var names []string
	err := p.src.exclusive(ctx, func(siteState) (err error) {
		names, err = listOptional(p.src.file(kind, p.dst.id), isName)
		return err
	})
	if err != nil {
		return err
	}

	var errs firstErrors
	for _, name := range names {
		err := p.change(ctx, func() error { return repeat(name) })
		if ends(ctx, err) {
			return errors.Join(err, ctx.Err())
		}
		driverhost.ReportProgress(ctx)
		delete(p.seen, name)
		delete(p.known, name)

		if err == nil {
			err = p.src.exclusive(ctx, func(siteState) error { return p.src.dropNote(kind, p.dst.id, name) })
		}
		errs.add(what, name, err)
		if err != nil {
			p.failed[name] = fmt.Errorf("%s %s: %w", what, name, err)
		}
	}
	return ofReplicas(errors.Join(errs...))
}

// dropNote removes a note that a peer has repeated. The caller holds the site's lock.
func (s *site) dropNote(kind, peer, name string) error {
	if err := s.dropSeal(name, peer); err != nil {
		return err
	}
	return remove(s.file(kind, peer, name))
}
