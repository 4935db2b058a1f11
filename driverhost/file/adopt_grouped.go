package file

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// If Lockstep's state has lost a replication group, its volumes are adopted one by one, outside any group.

// groupedAt returns the names of the volumes that groups have at a site, each with its group.
func (d *Driver) groupedAt(s *site) (map[string]string, error) {
	groups, err := listOptional(s.file(groupsDir), validID)
	if err != nil {
		return nil, err
	}
	grouped := map[string]string{}
	for _, group := range groups {
		for _, dir := range []string{"volumes", "replicas"} {
			names, err := listOptional(s.file(groupsDir, group, dir), isOwn)
			if err != nil {
				return nil, err
			}
			for _, name := range names {
				grouped[name] = group
			}
		}
	}
	return grouped, nil
}

// groupedVolume describes a volume that a group has at a site.
func (d *Driver) groupedVolume(s *site, group, name string) driverhost.Manageable {
	g, err := d.newestHere(s, group, name)
	if g == nil {
		return driverhost.Manageable{Reference: name, Unsafe: outcome(err)}
	}
	m := g.describeOwn(name)
	if err != nil {
		m.Unsafe = outcome(err)
	}
	return m
}

// newestHere returns the group's site within s. It also returns an error if another site that
// answers has newer data of the volume.
func (d *Driver) newestHere(s *site, group, name string) (*site, error) {
	sites, err := d.sitesOf(group)
	if err != nil {
		return nil, err
	}
	here, err := sites[s.id].state()
	if err != nil {
		return nil, err
	}
	for _, id := range s.peers {
		st, err := sites[id].state()
		if err != nil || !st.opened() || here.opened() && st.Opened.Less(here.Opened) {
			continue
		}
		if placed, err := exists(sites[id].place(name)); placed || err != nil {
			return sites[s.id], errors.Join(err, fmt.Errorf("its newest data are at site %s: fail over to that site first", id))
		}
	}
	return sites[s.id], nil
}

// ungroup moves a volume of a group among the volumes of its site, where it can be adopted. It
// does nothing for other references. The caller holds the lock of s.
func (d *Driver) ungroup(ctx context.Context, s *site, name string) error {
	if !isOwn(name) {
		return nil
	}

	grouped, err := d.groupedAt(s)
	if err != nil || grouped[name] == "" {
		return err
	}
	g, err := d.newestHere(s, grouped[name], name)
	if err != nil {
		return err
	}

	return g.exclusive(ctx, func(siteState) error {
		if _, err := g.promoteName(ctx, nil, name); err != nil {
			return err
		}
		// First the group ends its replication, because a round fails if a listed file is missing.
		if err := g.retype(name, func(m *sidecar) { m.Replicated = false }); err != nil {
			return err
		}
		if err := errors.Join(g.noteReplaced(name), g.noteRetype(), g.dropPoints(name)); err != nil {
			return err
		}

		if err := rename(g.place(name), s.place(name)); err != nil {
			return err
		}
		return errors.Join(s.syncDir(s.file("volumes"), g.file("volumes")), g.settle(name))
	})
}
