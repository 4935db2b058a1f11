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
	site       string
	mirrored   bool
	writable   bool // it is primary, or not mirrored; Find takes no lock to verify that
	unreadable bool // it does not answer
}

// Find implements [driverhost.Finder].
func (d *Driver) Find(ctx context.Context, req driverhost.FindRequest) (res driverhost.FindResult, err error) {
	if len(req.Volumes) > 0 {
		if res, err = d.findVolumes(ctx, req); err != nil {
			return res, err
		}
	}
	if len(req.Groups) > 0 {
		var unreached []string
		if res.Groups, unreached, err = d.findGroups(ctx, req); err != nil {
			return res, err
		}
		res.Unreached = unionOf(res.Unreached, unreached)
	}
	if len(req.Snapshots) > 0 {
		unreadable := only(d.activeSite().unreadableVolumes(ctx))
		req.Snapshots = slices.DeleteFunc(slices.Clone(req.Snapshots), func(sn driverhost.Snapshot) bool { return unreadable(sn.Volume.StorageID()) })
		res.Snapshots, err = d.findSnapshots(ctx, req)
	}
	return res, err
}

// unionOf returns the sites of both lists, sorted and once each.
func unionOf(some, others []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(some, others))))
}

// findGroups returns the active site of each group, from its newest location. A group is at the backend's
// site if it has no location, or if a driver that writes none has opened the active site since.
func (d *Driver) findGroups(ctx context.Context, req driverhost.FindRequest) (found driverhost.GroupSites, unreached []string, err error) {
	var locations groupLocations
	var openedWith driverhost.Token
	for _, report := range readReports(ctx, d.sites) {
		if report.Identity == "" {
			unreached = append(unreached, report.BackendID)
			continue
		}
		if report.BackendID == req.ActiveBackendID {
			openedWith = report.Since
		}
		stored, err := d.sites[report.BackendID].readGroupLocations(ctx)
		if err != nil {
			return nil, nil, err
		}
		locations = newestLocations(locations, stored)
	}

	found = driverhost.GroupSites{}
	for group := range req.Groups {
		found[group] = req.ActiveBackendID
		if location, ok := locations[group]; ok && !location.Token.Less(openedWith) {
			found[group] = location.Site
		}
	}
	return found, unreached, nil
}

// findVolumes reports the site, the size and the owner of each volume.
func (d *Driver) findVolumes(ctx context.Context, req driverhost.FindRequest) (res driverhost.FindResult, err error) {
	images, unreached, err := d.imagesAtSites(ctx, req.ActiveBackendID)
	if err != nil {
		return res, err
	}
	res.Unreached = unreached

	// Omit a volume that does not answer, so that its record in the Raft log stays as it is.
	volumes := slices.DeleteFunc(slices.Clone(req.Volumes), func(v driverhost.Volume) bool {
		return slices.ContainsFunc(images[d.imageOf(v)], func(image imageAtSite) bool { return image.unreadable })
	})

	// Choose the image that has each volume's data.
	chosen := map[string][]string{} // by site
	for _, v := range volumes {
		name := d.imageOf(v)
		candidates := images[name]
		if expectedAtOtherSite(v, req.ActiveBackendID) {
			slices.Reverse(candidates)
		}
		found := driverhost.FoundVolume{ID: v.ID}
		if image, ok := chooseImage(candidates, unreached); ok {
			found.Site = image.site
			found.Closed = !image.writable
			found.Replicated = &image.mirrored
			chosen[image.site] = append(chosen[image.site], name)
		}
		res.Volumes = append(res.Volumes, found)
	}

	details, err := d.readSizesAndOwners(ctx, chosen)
	for i, v := range volumes {
		res.Volumes[i].SizeGiB = details[d.imageOf(v)].SizeGiB
		res.Volumes[i].Owner = details[d.imageOf(v)].Owner
	}
	return res, err
}

// expectedAtOtherSite reports whether a volume's group is not at the backend's active site. The Site of a
// volume that has missed a failover is the one that its group has left.
func expectedAtOtherSite(v driverhost.Volume, active string) bool {
	if v.Group == "" {
		return false
	}
	if v.Missed {
		return v.Site == active
	}
	return v.Site != active
}

// chooseImage picks the image that has a volume's data. The one at the expected site comes first.
//
// A writable image wins. If all are read-only, a failover has demoted the last one and not promoted the
// first. But then an unreached site may have a writable image, so none is chosen.
func chooseImage(candidates []imageAtSite, unreached []string) (image imageAtSite, ok bool) {
	for _, image := range candidates {
		if image.writable {
			return image, true
		}
	}
	if len(candidates) == 0 || len(unreached) > 0 {
		return imageAtSite{}, false
	}
	return candidates[len(candidates)-1], true
}

// imagesAtSites returns the images of all sites that answer, by name. That of the active site comes first.
func (d *Driver) imagesAtSites(ctx context.Context, active string) (images map[string][]imageAtSite, unreached []string, err error) {
	reports, err := d.Sites(ctx)
	if err != nil {
		return nil, nil, err
	}
	reached := []string{active}
	for _, report := range reports {
		if report.BackendID == active {
			continue
		}
		if report.Identity == "" {
			unreached = append(unreached, report.BackendID)
		} else {
			reached = append(reached, report.BackendID)
		}
	}

	images = map[string][]imageAtSite{}
	for _, id := range reached {
		s, err := d.site(id)
		if err != nil {
			return nil, nil, err
		}
		if err := s.withPool(ctx, func(p *pool) error { return p.addImagesAtSite(ctx, id, images) }); err != nil {
			return nil, nil, err
		}
	}
	return images, unreached, nil
}

// addImagesAtSite adds the volumes' images in the pool to images.
func (p *pool) addImagesAtSite(ctx context.Context, site string, images map[string][]imageAtSite) error {
	names, err := p.listVolumes()
	if err != nil {
		return err
	}
	mirrored, err := p.readMirroredOrUnreadable(ctx, allBut(nil))
	// Probe the images too, because the role of a replica can be read while its id or its header cannot.
	probeErrs := p.unreadable.probeAll(ctx, names)
	for i, name := range names {
		image, isMirrored := mirrored[name]
		images[name] = append(images[name], imageAtSite{
			site:       site,
			mirrored:   isMirrored,
			writable:   image.primary || !isMirrored,
			unreadable: image.unreadable != nil || isUnreadable(probeErrs[i]),
		})
	}
	return err
}

// readSizesAndOwners returns the size and the owner of images, which are given by site.
func (d *Driver) readSizesAndOwners(ctx context.Context, images map[string][]string) (map[string]driverhost.FoundVolume, error) {
	found := map[string]driverhost.FoundVolume{}
	for site, names := range images {
		err := d.viewEach(ctx, site, names, func(i *rbd.Image) (keep func(), err error) {
			size, err := i.GetSize()
			owner, ownerErr := ownerOf(i)
			keep = func() { found[i.GetName()] = driverhost.FoundVolume{SizeGiB: wholeGiB(size), Owner: owner} }
			return keep, cmp.Or(err, ownerErr)
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// findSnapshots reports which snapshots exist at the active site, or at that of their volume's group.
func (d *Driver) findSnapshots(ctx context.Context, req driverhost.FindRequest) (found []driverhost.FoundSnapshot, err error) {
	images := map[string][]string{} // by site
	for _, snapshot := range req.Snapshots {
		site := req.ActiveBackendID
		if snapshot.Volume.Group != "" {
			site = snapshot.Volume.Site
		}
		images[site] = append(images[site], d.imageOf(snapshot.Volume))
	}

	exists := map[string]bool{} // by snapshot name
	read := func(i *rbd.Image) (keep func(), err error) {
		snapshots, err := i.GetSnapshotNames()
		keep = func() {
			for _, s := range snapshots {
				exists[s.Name] = true
			}
		}
		return keep, err
	}
	for site, names := range images {
		slices.Sort(names)
		err = errors.Join(err, d.viewEach(ctx, site, slices.Compact(names), read))
	}

	for _, snapshot := range req.Snapshots {
		found = append(found, driverhost.FoundSnapshot{ID: snapshot.ID, Absent: !exists[d.snapshotOf(snapshot)]})
	}
	return found, err
}

// viewEach calls read in parallel for those of the images that a site has. read returns a function that
// stores its result. Those functions run one at a time, so they need no lock.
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
