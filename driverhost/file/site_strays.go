package file

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// This file finds strays: volumes that someone has promoted or demoted by hand, so that they are writable at
// another site than the active one, or at none. See [driverhost.Stray].

// A search looks at every volume. After a search that finds nothing, the next one waits in proportion to the
// number of volumes.
const (
	strayPausePerVolume = 2 * time.Millisecond
	strayPauseAtMost    = 25 * time.Second
	strayPauseFrom      = 100 // volumes; with fewer there is no pause
)

// access is the state of a volume's file in the volumes/ directory of a site.
type access int

const (
	unreadable access = iota
	absent
	readOnly
	readWrite
)

func (s *site) accessTo(dirs openDirs, name string) access {
	stat, err := dirs.stat(s.place(name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return absent
	case err != nil:
		return unreadable
	case stat.Mode&0o200 == 0:
		return readOnly
	}
	return readWrite
}

// closedByHand reports whether a site that should be active has lost its role without a demotion by the driver.
func (st siteState) closedByHand() bool { return !st.opened() && st.Closed == "" }

// shouldBeActive reports whether the driver has left the site active, even if someone has closed it since.
func (st siteState) shouldBeActive() bool { return st.Role == roleActive || st.closedByHand() }

// openedByHand reports whether a site is active without a promotion by the driver. A promotion would have
// removed the file "synced", which replication writes.
func (s siteSeen) openedByHand() bool {
	if s.st.Role != roleActive {
		return false
	}
	wasReplicatedTo, _ := exists(s.file("synced"))
	return wasReplicatedTo
}

// shouldBeSecondary reports whether the driver has left the site secondary, even if someone has opened it since.
func (s siteSeen) shouldBeSecondary() bool {
	return s.st.Role == roleSecondary || s.openedByHand() //mutant:old-site-taken-for-a-stray
}

// tookOver reports whether someone has promoted a volume by hand at this site, which should be a replication
// target of home. A failover makes the files that it leaves read-only before their site becomes secondary.
func (s siteSeen) tookOver(home siteSeen, name string) bool {
	if !isOwn(name) || !s.shouldBeSecondary() {
		return false
	}

	here := s.accessTo(nil, name)
	if here == readOnly {
		// Root can write to a read-only file, so that counts if the active site has given the volume up.
		return home.volumeClosedByHand(name)
	}
	return here == readWrite
}

// volumeClosedByHand reports whether someone has closed or removed a volume of the active site.
func (s siteSeen) volumeClosedByHand(name string) bool {
	if !s.st.shouldBeActive() {
		return false
	}

	here := s.accessTo(nil, name)
	if here == absent {
		// The volume is also absent if it has missed a failover, or is still a replica.
		return s.st.Missed == 0 && s.lacksReplica(name)
	}
	return here == readOnly || s.st.closedByHand()
}

// layout has the sites of the backend or of a replication group.
type layout struct {
	home   siteSeen   // the site that should be active
	others []siteSeen // its peers that are reachable
}

func layoutOf(sites map[string]*site, home string) (layout, error) {
	st, err := sites[home].state()
	if err != nil {
		return layout{}, err
	}
	l := layout{home: siteSeen{sites[home], st}}
	for _, id := range l.home.peers {
		if st, err := sites[id].state(); err == nil {
			l.others = append(l.others, siteSeen{sites[id], st})
		}
	}
	return l, nil
}

// stray reports whether a volume is a stray, and at which site it is open.
func (l layout) stray(name string) (found driverhost.Stray, isStray bool) {
	found.StorageID = strings.TrimPrefix(name, volumePrefix)
	atHome := l.home.accessTo(nil, name)
	writableAtHome := atHome == readWrite && l.home.st.Role == roleActive

	// Look for another site at which the volume is open.
	hasCopy := false // at another site, and not about to be deleted there
	for _, other := range l.others {
		has, _ := other.has(name)
		if has && !hasCopy {
			hasCopy = !l.home.noted(other.id, name)
		}

		// Someone may have promoted this volume alone, or have switched the roles of the whole sites.
		mayHaveSwitchedSites := found.OpenAt == "" && has && l.home.st.closedByHand()
		if other.tookOver(l.home, name) || (mayHaveSwitchedSites && other.openedByHand()) {
			found.OpenAt = other.id
			found.Twice = writableAtHome
		}
	}

	// Without such a site, the volume is a stray only if it was closed at home too.
	if found.OpenAt == "" {
		if !l.home.volumeClosedByHand(name) {
			return found, false
		}
		if atHome == absent && !hasCopy {
			return found, false // a sidecar without any file belongs to an unfinished creation or deletion
		}
	}

	sidecar, err := l.home.readSidecar(name)
	return found, err == nil && sidecar.Replicated
}

// writableElsewhere returns the volumes that are writable at a site that should be secondary.
func (l layout) writableElsewhere(dirs openDirs) map[string]bool {
	found := map[string]bool{}
	for _, s := range l.others {
		if !s.shouldBeSecondary() {
			continue
		}
		names, _ := listNames(s.file("volumes"), isOwn)
		for _, name := range names {
			found[name] = found[name] || s.accessTo(dirs, name) == readWrite
		}
	}
	return found
}

// candidates returns the volumes that may be strays, and how many the site has.
func (l layout) candidates() (names []string, volumes int) {
	names, _ = listNames(l.home.file("meta"), isOwn) // replication reports a directory that cannot be read
	volumes = len(names)

	_ = withOpenDirs(func(dirs openDirs) error {
		elsewhere := l.writableElsewhere(dirs)
		names = slices.DeleteFunc(names, func(name string) bool {
			// This cheap check rules out nearly all volumes: they are writable at the active site, and only there.
			if !elsewhere[name] && l.home.st.Role == roleActive && l.home.accessTo(dirs, name) == readWrite {
				return true
			}
			_, isStray := l.stray(name)
			return !isStray
		})
		return nil
	})
	slices.Sort(names)
	return names, volumes
}

// confirm checks the candidates again under the site's lock. A driver call that is halfway through a volume
// can make it look like a stray.
func (l layout) confirm(ctx context.Context, names []string) (all []driverhost.Stray) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	lock, err := waitLock(ctx, l.home.file("lock"))
	if err != nil {
		return nil
	}
	defer func() { _ = lock.unlock() }()

	for _, name := range names {
		if found, isStray := l.stray(name); isStray {
			all = append(all, found)
		}
	}

	for _, s := range append(l.others, l.home) {
		if st, err := s.state(); err != nil || st != s.st {
			return nil // a failover has begun
		}
	}
	return all
}

// strays searches the backend and its groups, unless a recent search has found nothing.
func (d *Driver) strays(ctx context.Context, parts []part) (all []driverhost.Stray) {
	if next := d.nextSearch.Load(); next != nil && time.Now().Before(*next) {
		return nil
	}

	total := 0
	hasCandidates := false
	for _, p := range parts {
		l, err := layoutOf(p.sites, p.home)
		if err != nil || !l.home.st.shouldBeActive() {
			continue // the site is lost, or a failover has demoted it
		}
		names, volumes := l.candidates()
		total += volumes
		if len(names) > 0 {
			hasCandidates = true
			all = append(all, l.confirm(ctx, names)...)
		}
	}

	if !hasCandidates && total >= strayPauseFrom {
		pause := min(time.Duration(total)*strayPausePerVolume, strayPauseAtMost)
		d.nextSearch.Store(new(time.Now().Add(pause)))
	}
	return all
}
