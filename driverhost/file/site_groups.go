package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// groupsDir is the directory in which a site keeps the sites of replication groups.
const groupsDir = "groups"

// sitesOf returns the sites of a replication group. Each is a directory in a site of the
// backend, with a token, a lock, a role and a journal of its own. Without a group, it
// returns the sites of the backend.
func (d *Driver) sitesOf(group string) (map[string]*site, error) {
	if group == "" {
		return d.sites, nil
	}
	if err := checkID("group", group); err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	sites, ok := d.groups[group]
	if !ok {
		sites = sitesIn(d.sites, groupsDir+"/"+group)
		d.groups[group] = sites
	}
	return sites, nil
}

// siteFor returns the site for calls about a volume: the active site of the backend, or
// that of the volume's group.
func (d *Driver) siteFor(v driverhost.Volume) (*site, error) {
	if v.Group == "" {
		return d.current(), nil
	}
	sites, err := d.sitesOf(v.Group)
	if err != nil {
		return nil, err
	}
	s, ok := sites[v.Site]
	if !ok {
		return nil, fmt.Errorf("site %q of volume %s is not one of the sites %q", v.Site, v.ID, d.cfg.siteIDs())
	}
	return s, nil
}

// onVolume makes one mutating call at the site of a volume.
func (d *Driver) onVolume(ctx context.Context, v driverhost.Volume, token driverhost.Token, e JournalEntry, effect func(s *site) error) error {
	s, err := d.siteFor(v)
	if err != nil {
		return err
	}
	return d.callAt(ctx, s, token, e, effect)
}

// siteToCreate returns the site at which a new volume is created. The first volume of a
// group also creates the group's site there. The caller takes the group's active site
// from a state that is no older than its token. If the backend's site has seen a greater
// token, it rejects the caller.
func (d *Driver) siteToCreate(ctx context.Context, v driverhost.Volume, token driverhost.Token) (*site, error) {
	s, err := d.siteFor(v)
	if err != nil || v.Group == "" {
		return s, err
	}
	if _, err := s.state(); !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	sites, err := d.sitesOf(v.Group)
	if err != nil {
		return nil, err
	}
	for _, id := range s.peers {
		if st, err := sites[id].state(); err == nil && st.Role == roleSecondary { //mutant:group-site-created-twice
			return nil, s.notSetUp(fmt.Errorf("group %s has replicas at site %s, but no site at %s", v.Group, id, s.id))
		}
	}
	return s, d.createGroup(ctx, s, token, roleActive)
}

// createGroup creates a site of a group, unless it exists.
func (d *Driver) createGroup(ctx context.Context, s *site, token driverhost.Token, r role) error {
	return d.sites[s.id].exclusive(ctx, func(st siteState) error {
		if token.Less(st.Token) {
			return fmt.Errorf("site %s: %w", s.id, driverhost.ErrFenced)
		}
		if _, err := s.state(); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := s.makeDir(s.dir); err != nil {
			return err
		}
		f, err := openFile(s.file("lock"), os.O_RDWR|os.O_CREATE, 0o600)
		if err := s.closeCreated(f, err); err != nil {
			return err
		}
		return s.create(r)
	})
}

// knownGroups returns the groups that have a site at any site of the backend.
func (d *Driver) knownGroups() []string {
	known := map[string]bool{}
	for _, s := range d.sites {
		if _, err := s.state(); err != nil {
			continue // the site cannot be reached
		}
		groups, err := listNames(s.file(groupsDir), validID)
		if err != nil {
			continue // the site has no groups
		}
		for _, id := range groups {
			known[id] = true
		}
	}
	return slices.Sorted(maps.Keys(known))
}

// part is the backend or one of its groups.
type part struct {
	group string // empty for the backend
	home  string // its committed site
	sites map[string]*site
}

// committedParts returns the backend, and then each group whose site is known.
func (d *Driver) committedParts() []part {
	parts := []part{{home: d.current().id, sites: d.sites}}
	for _, group := range d.knownGroups() {
		sites, invalid := d.sitesOf(group)
		if home, err := d.siteOfGroup(group); invalid == nil && err == nil && sites[home] != nil {
			parts = append(parts, part{group, home, sites})
		}
	}
	return parts
}

// replicateGroups updates the sites that groups have at dst. The source is the group's committed
// site. The storage cannot tell which that is: a failover that has failed may have opened another.
func (d *Driver) replicateGroups(ctx context.Context, dst *site, memories map[string]*memory) error {
	var errs []error
	for _, group := range d.knownGroups() {
		if ctx.Err() != nil {
			return ctx.Err()
		}

		m, ok := memories[group]
		if !ok {
			m = newMemory()
			memories[group] = m
		}

		sites, err := d.sitesOf(group)
		if err == nil {
			err = d.replicateGroup(ctx, group, sites, dst.id, m)
			d.noteRound(ctx, sites[dst.id], err)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("group %s: %w", group, err))
		}
	}
	return errors.Join(errs...)
}

// siteOfGroup returns the committed site of a group. If the driver was not told that, it takes the
// site that is open and was opened last. That is certain only if all sites answer.
func (d *Driver) siteOfGroup(group string) (string, error) {
	if told := d.lastTold(); told.Groups != nil {
		return told.SiteOf(group), nil //mutant:group-follows-an-uncommitted-site
	}
	if len(d.unreached()) > 0 {
		return "", nil
	}
	sites, err := (&search{d: d, sites: map[string][]siteSeen{}}).of(group)
	if err != nil || len(sites) == 0 {
		return "", err
	}
	return openOf(sites), nil
}

func (d *Driver) replicateGroup(ctx context.Context, group string, sites map[string]*site, target string, m *memory) error {
	source, err := d.siteOfGroup(group)
	if err != nil {
		return err
	}
	src, dst := sites[source], sites[target]
	if src == nil || src == dst {
		return nil
	}

	if _, err := d.sites[src.id].state(); err != nil {
		return err
	}
	if _, err := src.state(); errors.Is(err, fs.ErrNotExist) {
		return nil // no failover has taken the group there, because the log had forgotten it
	}

	if _, err := dst.state(); errors.Is(err, fs.ErrNotExist) {
		parent, err := d.sites[target].state()
		if err != nil {
			return err
		}
		if err := d.createGroup(ctx, dst, parent.Token, roleSecondary); err != nil {
			return err
		}
	}

	return d.replicateFrom(ctx, src, dst, m, sites)
}
