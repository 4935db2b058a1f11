//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// imageAtSite is the image of a volume at one site.
type imageAtSite struct {
	site     string
	mirrored bool
	writable bool // it is primary, or not mirrored
	unknown  bool // it does not answer
}

// Find implements [driverhost.Finder].
func (d *Driver) Find(ctx context.Context, req driverhost.FindRequest) (res driverhost.FindResult, err error) {
	if len(req.Volumes) > 0 {
		if res, err = d.findVolumes(ctx, req); err != nil {
			return res, err
		}
	}
	if len(req.Groups) > 0 {
		if res.Groups, res.Unreached, err = d.findGroups(ctx, req); err != nil {
			return res, err
		}
	}
	if len(req.Snapshots) > 0 {
		unreadable := only(d.activeSite().unreadableVolumes(ctx))
		req.Snapshots = slices.DeleteFunc(slices.Clone(req.Snapshots), func(sn driverhost.Snapshot) bool { return unreadable(sn.Volume.StorageID()) })
		res.Snapshots, err = d.findSnapshots(ctx, req)
	}
	return res, err
}

// findGroups takes the latest place of each group. A group follows the backend without a place, or if
// a driver that writes no places has opened the active site since.
func (d *Driver) findGroups(ctx context.Context, req driverhost.FindRequest) (found driverhost.GroupSites, unreached []string, err error) {
	var known groupLocations
	var opened driverhost.Token
	for _, r := range readReports(ctx, d.sites) {
		if r.Identity == "" {
			unreached = append(unreached, r.BackendID)
			continue
		}
		if r.BackendID == req.ActiveBackendID {
			opened = r.Since
		}
		here, err := d.sites[r.BackendID].readGroupLocations(ctx)
		if err != nil {
			return nil, nil, err
		}
		known = newestLocations(known, here)
	}
	found = driverhost.GroupSites{}
	for group := range req.Groups {
		found[group] = req.ActiveBackendID
		if one, ok := known[group]; ok && !one.Token.Less(opened) {
			found[group] = one.Site
		}
	}
	return found, unreached, nil
}

// findVolumes takes an image that accepts writes for the volume, at the active site first. Of
// copies, it takes one at another site: a failover has demoted it there and not promoted it here.
// For a volume of a group, the group's site is the active one.
func (d *Driver) findVolumes(ctx context.Context, req driverhost.FindRequest) (res driverhost.FindResult, err error) {
	held, unreached, err := d.imagesAtSites(ctx, req.ActiveBackendID)
	if err != nil {
		return res, err
	}
	res.Unreached = unreached
	sizes := map[string][]string{} // the images whose size counts, by site

	// Without a finding, the record of a volume that does not answer stays as it is.
	req.Volumes = slices.DeleteFunc(slices.Clone(req.Volumes), func(v driverhost.Volume) bool {
		return slices.ContainsFunc(held[d.imageOf(v)], func(h imageAtSite) bool { return h.unknown })
	})
	for _, v := range req.Volumes {
		found, all := driverhost.FoundVolume{ID: v.ID}, held[d.imageOf(v)]
		if v.Group != "" && (v.Site != req.ActiveBackendID) != v.Missed { // one that has missed a failover is not at its group's site
			slices.Reverse(all)
		}
		i := slices.IndexFunc(all, func(h imageAtSite) bool { return h.writable })
		if i < 0 && len(unreached) == 0 {
			i = len(all) - 1
		}
		if i >= 0 {
			found.Site, found.Closed, found.Replicated = all[i].site, !all[i].writable, &all[i].mirrored
			sizes[found.Site] = append(sizes[found.Site], d.imageOf(v))
		}
		res.Volumes = append(res.Volumes, found)
	}
	known, err := d.readSizesAndOwners(ctx, sizes)
	for i, v := range req.Volumes {
		is := known[d.imageOf(v)]
		res.Volumes[i].SizeGiB, res.Volumes[i].Owner = is.SizeGiB, is.Owner
	}
	return res, err
}

// imagesAtSites returns the images of all sites that answer by name, that of the active site first.
func (d *Driver) imagesAtSites(ctx context.Context, active string) (held map[string][]imageAtSite, unreached []string, err error) {
	reports, err := d.Sites(ctx)
	if err != nil {
		return nil, nil, err
	}
	order := []string{active}
	for _, r := range reports {
		if r.Identity == "" && r.BackendID != active {
			unreached = append(unreached, r.BackendID)
		} else if r.BackendID != active {
			order = append(order, r.BackendID)
		}
	}
	held = map[string][]imageAtSite{}
	for _, id := range order {
		s, err := d.site(id)
		if err == nil {
			err = s.withPool(ctx, func(p *pool) error { return p.addImagesAtSite(ctx, id, held) })
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return held, unreached, nil
}

// addImagesAtSite adds the images of a site to held.
func (p *pool) addImagesAtSite(ctx context.Context, site string, held map[string][]imageAtSite) error {
	names, err := p.listVolumes()
	if err != nil {
		return err
	}
	all, err := p.readMirroredOrUnreadable(ctx, allBut(nil))
	probed := p.unreadable.probeAll(ctx, names) // the role of a replica can be read without its name or its header
	for i, name := range names {
		image, mirrored := all[name]
		unknown := image.unreadable != nil || isUnreadable(probed[i])
		held[name] = append(held[name], imageAtSite{site: site, mirrored: mirrored, writable: image.primary || !mirrored, unknown: unknown})
	}
	return err
}

// readSizesAndOwners returns the size and the owner of images, which are given by site.
func (d *Driver) readSizesAndOwners(ctx context.Context, images map[string][]string) (map[string]driverhost.FoundVolume, error) {
	found := map[string]driverhost.FoundVolume{}
	for site, names := range images {
		err := d.viewEach(ctx, site, names, func(i *rbd.Image) (keep func(), err error) {
			size, err := i.GetSize()
			owner, unread := ownerOf(i)
			return func() { found[i.GetName()] = driverhost.FoundVolume{SizeGiB: wholeGiB(size), Owner: owner} }, cmp.Or(err, unread)
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// findSnapshots looks at the active site, or at that of the volume's group.
func (d *Driver) findSnapshots(ctx context.Context, req driverhost.FindRequest) (found []driverhost.FoundSnapshot, err error) {
	images := map[string][]string{} // by site
	for _, sn := range req.Snapshots {
		site := req.ActiveBackendID
		if sn.Volume.Group != "" {
			site = sn.Volume.Site
		}
		images[site] = append(images[site], d.imageOf(sn.Volume))
	}
	there := map[string]bool{}
	read := func(i *rbd.Image) (keep func(), err error) {
		snapshots, err := i.GetSnapshotNames()
		return func() {
			for _, s := range snapshots {
				there[s.Name] = true
			}
		}, err
	}
	for site, names := range images {
		slices.Sort(names)
		err = errors.Join(err, d.viewEach(ctx, site, slices.Compact(names), read))
	}
	for _, sn := range req.Snapshots {
		found = append(found, driverhost.FoundSnapshot{ID: sn.ID, Absent: !there[d.snapshotOf(sn)]})
	}
	return found, err
}

// viewEach reads those of the images that a site has, several at once. It calls the functions that
// read returns one at a time.
func (d *Driver) viewEach(ctx context.Context, site string, images []string, read func(*rbd.Image) (keep func(), err error)) error {
	s, err := d.site(site)
	if err != nil {
		return err
	}
	var keeping sync.Mutex
	return s.withPool(ctx, func(p *pool) error {
		return errors.Join(inParallel(images, func(name string) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			err := p.viewImage(name, func(i *rbd.Image) error {
				keep, err := read(i)
				keeping.Lock()
				defer keeping.Unlock()
				keep()
				driverhost.ReportProgress(ctx)
				return err
			})
			if cephCode(err) == codeNotFound {
				return nil
			}
			return err
		})...)
	})
}
