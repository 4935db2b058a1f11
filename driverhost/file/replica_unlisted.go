package file

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
)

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
			here, err = exists(p.src.place(name))
			if here {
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
