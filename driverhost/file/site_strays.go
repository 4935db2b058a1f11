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

// A search for strays looks at each volume. After one without a finding, the next waits this long.
const (
	strayPausePerVolume = 2 * time.Millisecond
	strayPauseAtMost    = 25 * time.Second
	strayPauseFrom      = 100 // volumes
)

// access is how a site has a volume in place.
type access int

const (
	unreadable access = iota
	absent
	readOnly
	readWrite
)

func (s *site) accessTo(dirs openDirs, name string) access {
	switch stat, err := dirs.stat(s.place(name)); {
	case errors.Is(err, fs.ErrNotExist):
		return absent
	case err != nil:
		return unreadable
	case stat.Mode&0o200 == 0:
		return readOnly
	}
	return readWrite
}

// closedByHand reports whether a site that should be in use has lost its role without a demotion.
func (st siteState) closedByHand() bool { return !st.opened() && st.Closed == "" }

// openedByHand reports whether a site is active without a promotion, which removes the record of its rounds.
func (s siteSeen) openedByHand() bool {
	if s.st.Role != roleActive {
		return false
	}
	followed, _ := exists(s.file("synced"))
	return followed
}

// follower reports whether the driver has last left the site secondary.
func (s siteSeen) follower() bool {
	return s.st.Role == roleSecondary || s.openedByHand() //mutant:old-site-taken-for-a-stray
}

// tookOver reports whether a person has put a volume in place at this site, which should follow home.
// The files that a failover leaves are read-only before their site is secondary.
func (s siteSeen) tookOver(home siteSeen, name string) bool {
	if !isOwn(name) || !s.follower() {
		return false
	}
	here := s.accessTo(nil, name)
	return here == readWrite || here == readOnly && home.shut(name) // root needs no mode to write
}

// shut reports whether a person has closed or removed a volume of the site in use.
func (s siteSeen) shut(name string) bool {
	if s.st.Role != roleActive && !s.st.closedByHand() {
		return false
	}
	here := s.accessTo(nil, name)
	if here == absent { // unless a failover has left it behind
		return s.st.Missed == 0 && s.lacksReplica(name)
	}
	return here == readOnly || s.st.closedByHand()
}

// layout is the site of the backend or of a group, and its other sites that answer.
type layout struct {
	home   siteSeen
	others []siteSeen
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

// stray reports whether a volume is one, and how.
func (l layout) stray(name string) (found driverhost.Stray, is bool) {
	found.StorageID = strings.TrimPrefix(name, volumePrefix)
	here, copied := l.home.accessTo(nil, name), false
	for _, s := range l.others {
		has, _ := s.has(name)
		copied = copied || has && !l.home.noted(s.id, name)
		if s.tookOver(l.home, name) || found.OpenAt == "" && has && l.home.st.closedByHand() && s.openedByHand() {
			found.OpenAt, found.Twice = s.id, here == readWrite && l.home.st.Role == roleActive
		}
	}
	// A sidecar without any file belongs to an unfinished creation or deletion.
	if found.OpenAt == "" && (!l.home.shut(name) || here == absent && !copied) {
		return found, false
	}
	m, err := l.home.readSidecar(name)
	return found, err == nil && m.Replicated
}

// writableElsewhere returns the volumes that a follower has in place, and writable.
func (l layout) writableElsewhere(dirs openDirs) map[string]bool {
	found := map[string]bool{}
	for _, s := range l.others {
		if !s.follower() {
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
			if !elsewhere[name] && l.home.st.Role == roleActive && l.home.accessTo(dirs, name) == readWrite {
				return true
			}
			_, is := l.stray(name)
			return !is
		})
		return nil
	})
	slices.Sort(names)
	return names, volumes
}

// confirm looks at candidates again under the site's lock, so that no call is halfway through one.
func (l layout) confirm(ctx context.Context, names []string) (all []driverhost.Stray) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	lock, err := waitLock(ctx, l.home.file("lock"))
	if err != nil {
		return nil
	}
	defer func() { _ = lock.unlock() }()
	for _, name := range names {
		if found, is := l.stray(name); is {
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

// strays searches the backend and its groups, unless it has just found them in order.
func (d *Driver) strays(ctx context.Context, parts []part) (all []driverhost.Stray) {
	if next := d.nextSearch.Load(); next != nil && time.Now().Before(*next) {
		return nil
	}
	total, clean := 0, true
	for _, p := range parts {
		l, err := layoutOf(p.sites, p.home)
		if err != nil || l.home.st.Role != roleActive && !l.home.st.closedByHand() {
			continue // the site is lost, or a failover has closed it
		}
		names, volumes := l.candidates()
		total += volumes
		if len(names) > 0 {
			all, clean = append(all, l.confirm(ctx, names)...), false
		}
	}
	if clean && total >= strayPauseFrom {
		d.nextSearch.Store(new(time.Now().Add(min(time.Duration(total)*strayPausePerVolume, strayPauseAtMost))))
	}
	return all
}
