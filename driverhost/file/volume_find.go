package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// search is one call of Find.
type search struct {
	d         *Driver
	unreached []string
	sites     map[string][]siteSeen // by group; the backend's have the empty key
}

// siteSeen is a site that answers, with its state.
type siteSeen struct {
	*site

	st siteState
}

// Find implements [driverhost.Finder]. Data are written only to files in place. So the newest
// ones are at the site that was opened last, of those that have the volume in place.
func (d *Driver) Find(ctx context.Context, req driverhost.FindRequest) (driverhost.FindResult, error) {
	s := search{d: d, sites: map[string][]siteSeen{}}
	if len(req.Groups)+len(req.Volumes) > 0 { // a failover asks for snapshots, and must not wait for the lost site
		s.unreached = d.unreached()
	}

	res := driverhost.FindResult{Unreached: s.unreached, Groups: driverhost.GroupSites{}}
	for group := range req.Groups {
		sites, err := s.of(group)
		if err != nil {
			return res, err
		}
		if len(sites) > 0 { // else it has had no volume yet
			res.Groups[group] = openOf(sites)
		}
	}

	for _, v := range req.Volumes {
		found, err := s.volume(v)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return res, fmt.Errorf("find volume %s: %w", v.ID, err)
		}
		res.Volumes = append(res.Volumes, found)
		driverhost.ReportProgress(ctx)
	}

	var err error
	res.Snapshots, err = d.findSnapshots(ctx, req.Snapshots)
	return res, errors.Join(err, s.addOwners(res.Volumes))
}

// unreached returns the sites that do not answer.
func (d *Driver) unreached() []string {
	return slices.DeleteFunc(d.cfg.siteIDs(), func(id string) bool { _, err := d.sites[id].state(); return err == nil })
}

// of returns the sites of a group or of the backend that answer, the one that was opened last first.
func (s *search) of(group string) ([]siteSeen, error) {
	if seen, ok := s.sites[group]; ok {
		return seen, nil
	}

	sites, err := s.d.sitesOf(group)
	if err != nil {
		return nil, err
	}

	var seen []siteSeen
	for _, id := range s.d.cfg.siteIDs() {
		if slices.Contains(s.unreached, id) {
			continue
		}
		st, err := sites[id].state()
		if err == nil {
			seen = append(seen, siteSeen{sites[id], st})
		} else if group == "" || !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}

	slices.SortStableFunc(seen, func(a, b siteSeen) int {
		switch {
		case b.st.Opened.Less(a.st.Opened):
			return -1
		case a.st.Opened.Less(b.st.Opened), b.st.opened() && !a.st.opened():
			return 1
		case a.st.opened() && !b.st.opened():
			return -1
		}
		return 0
	})
	s.sites[group] = seen
	return seen, nil
}

// openOf returns the site that was opened last, unless it was closed since for one that does not
// answer.
func openOf(sites []siteSeen) string {
	if sites[0].st.Role != roleActive {
		return ""
	}
	return sites[0].id
}

// volume looks for a volume. A replica counts only if no site can have the volume in place.
func (s *search) volume(v driverhost.Volume) (driverhost.FoundVolume, error) {
	found, name := driverhost.FoundVolume{ID: v.ID}, volumePrefix+v.StorageID()
	sites, err := s.of(v.Group)
	if err := errors.Join(err, checkID("volume", v.StorageID())); err != nil {
		return found, err
	}

	places := []func(*site, string) string{(*site).place}
	if len(s.unreached) == 0 {
		places = append(places, (*site).replica)
	}
	for i, place := range places {
		for _, at := range sites {
			fi, err := lstat(place(at.site, name))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return found, err
			}

			found.Site, found.Closed, found.SizeGiB, found.VolumeUpdate = at.id, i > 0 || at.st.Role != roleActive, gibOf(fi.Size()), at.update(v)
			if m, err := at.readSidecar(name); err == nil {
				found.Replicated = &m.Replicated
			}
			return found, nil
		}
	}
	return found, nil
}

// findSnapshots looks for snapshots at the sites of their volumes, and omits those whose site does
// not answer. A replica that a failover could not move counts, because the next round moves it.
func (d *Driver) findSnapshots(ctx context.Context, snapshots []driverhost.Snapshot) (found []driverhost.FoundSnapshot, err error) {
	answers := map[string]bool{}
	for _, sn := range snapshots {
		at := sn.Volume.Site
		sites, err := d.sitesOf(sn.Volume.Group)
		if err := errors.Join(err, d.checkSite(at), checkID("snapshot", sn.ID), ctx.Err()); err != nil {
			return nil, err
		}

		if _, asked := answers[at]; !asked {
			_, err := d.sites[at].state()
			answers[at] = err == nil
		}
		if !answers[at] {
			continue
		}

		here, err := sites[at].has(snapshotPrefix + sn.ID)
		if err != nil {
			return nil, fmt.Errorf("find snapshot %s: %w", sn.ID, err)
		}
		found = append(found, driverhost.FoundSnapshot{ID: sn.ID, Absent: !here})
		driverhost.ReportProgress(ctx)
	}
	return found, nil
}
