//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// siteOf returns the site for calls about a volume: that of its group, or else the active site.
func (d *Driver) siteOf(v driverhost.Volume) (*site, error) {
	if v.Group == "" {
		return d.activeSite(), nil
	}
	if s, ok := d.sites[v.Site]; ok {
		return s, nil
	}
	return nil, fmt.Errorf("volume %s of group %s is at site %q, which the options lack", v.ID, v.Group, v.Site)
}

// checkSameSite rejects a copy whose source is at another site. The source's image at the site of
// the copy may lack the newest data.
func (d *Driver) checkSameSite(req driverhost.CopyRequest) error {
	source := req.Source
	if req.Snapshot != nil {
		source = &req.Snapshot.Volume
	}
	from, err := d.siteOf(*source)
	if err != nil {
		return err
	}
	to, err := d.siteOf(req.Volume)
	if err == nil && from != to {
		err = fmt.Errorf("volume %s is at site %s, and its copy would be at site %s: create the copy in the same group, or fail the group back first: %w",
			source.ID, from.id, to.id, errors.ErrUnsupported)
	}
	return err
}

// imageSet is a set of images. It reports whether a name belongs to it.
type imageSet func(name string) bool

// only returns the set of the given images.
func only(images []string) imageSet {
	sorted := slices.Sorted(slices.Values(images))
	return func(name string) bool {
		_, found := slices.BinarySearch(sorted, name)
		return found
	}
}

// allBut returns the set of all other images.
func allBut(images []string) imageSet {
	excluded := only(images)
	return func(name string) bool { return !excluded(name) }
}

// filter returns those of the images that are in the set, in their order.
func (contains imageSet) filter(images []string) []string { return filterImages(images, contains) }

// filterImages returns a new slice with the images that satisfy keep, in their order.
func filterImages(images []string, keep func(name string) bool) []string {
	return slices.DeleteFunc(slices.Clone(images), func(name string) bool { return !keep(name) })
}

// imagesOfGroups returns the images of the groups whose move is chosen.
func (n naming) imagesOfGroups(volumes []driverhost.Volume, moves []driverhost.GroupMove, chosen func(driverhost.GroupMove) bool) (images []string) {
	groups := map[string]bool{}
	for _, m := range moves {
		groups[m.ID] = chosen(m)
	}
	for _, v := range volumes {
		if groups[v.Group] {
			images = append(images, n.imageOf(v))
		}
	}
	return images
}

// imagesOfGroupsAt returns the images of the groups that are active at a site.
func (n naming) imagesOfGroupsAt(site string, volumes []driverhost.Volume) (images []string) {
	for _, v := range volumes {
		if v.Group != "" && v.Site == site && !v.Missed {
			images = append(images, n.imageOf(v))
		}
	}
	return images
}

// newPromotion sorts out the volumes of a request. The caller sets the pool.
func newPromotion(d *Driver, req driverhost.FailoverRequest) *poolPromotion {
	startsAtTarget := func(m driverhost.GroupMove) bool { return m.From == req.Target }
	endsElsewhere := func(m driverhost.GroupMove) bool { return m.Target != req.Target }
	o := &poolPromotion{
		d:                  d,
		req:                req,
		allVolumes:         req.Volumes,
		volumes:            map[string]driverhost.Volume{},
		alreadyAtTarget:    d.imagesOfGroups(req.Volumes, req.Groups, startsAtTarget),
		stayingAway:        d.imagesOfGroups(req.Volumes, req.Groups, endsElsewhere),
		comparisonDeadline: sync.OnceValue(func() time.Time { return time.Now().Add(forcedComparisonWithin) }),
	}

	staysAway := only(o.stayingAway)
	o.req.Volumes = slices.DeleteFunc(slices.Clone(req.Volumes), func(v driverhost.Volume) bool { return staysAway(d.imageOf(v)) })
	for _, v := range o.req.Volumes {
		o.volumes[d.imageOf(v)] = v
	}
	return o
}

// knownImages returns the images of all volumes that the request names.
func (o *poolPromotion) knownImages() []string {
	return o.d.imagesOf(slices.Concat(o.allVolumes, o.req.Others))
}

// siteToFence returns what a forced failover fences before it promotes. The site is nil if there is nothing.
func (o *poolPromotion) siteToFence() (*site, fenceRequest) {
	req := fenceRequest{token: o.req.Token, failover: o.req.ID, known: o.knownImages()}

	// A completion fences only its own images.
	if o.req.Completes {
		req.images = only(o.d.imagesOf(o.req.Volumes))
		return o.d.otherSite(o.req.Target), req
	}

	// The whole backend moves.
	if o.req.Group == "" && o.req.From != o.req.Target {
		req.wholeBackend = true
		req.images = allBut(o.stayingAway)
		return o.d.sites[o.req.From], req
	}

	// The backend stays where it is, so only the images of groups are fenced. They are active at the
	// other site, or a failover with an unknown outcome may have promoted them there.
	images := o.d.imagesOfGroups(o.req.Volumes, o.req.Groups, func(driverhost.GroupMove) bool { return true })
	if len(images) == 0 {
		return nil, req
	}
	req.images = only(images)
	return o.d.otherSite(o.req.Target), req
}

// otherSite returns the other of the two sites, or nil if the backend has only one.
func (d *Driver) otherSite(id string) *site {
	for _, s := range d.sites {
		if s.id != id {
			return s
		}
	}
	return nil
}

// refuseOutdated refuses the forced failover of a group to quarantined images, as long as the site with
// its newest data answers.
func (o *poolPromotion) refuseOutdated(ctx context.Context) error {
	from := o.d.sites[o.req.From]
	if o.req.Group == "" || from == nil || o.req.From == o.req.Target {
		return nil
	}
	locations, err := o.p.readGroupLocations()
	if err != nil {
		return err
	}
	isOutdated := len(locations[o.req.Group].Aside) > 0
	if isOutdated && checkReachable(ctx, from) == nil {
		return fmt.Errorf("%w: site %s has older data of group %s, and does not follow site %s: reprotect it first",
			driverhost.ErrUnableToFailOver, o.req.Target, o.req.Group, from.id)
	}
	return nil
}

// recordGroupLocations records at the target where the failover has left the groups. It is the last
// step, so that it names only images that were verified as writable.
func (o *poolPromotion) recordGroupLocations(ctx context.Context, results []driverhost.VolumeResult) error {
	failed := failedVolumes(results)
	images := map[string][]string{} // by group
	for _, v := range o.allVolumes {
		if !failed[v.ID] {
			images[v.Group] = append(images[v.Group], o.d.imageOf(v))
		}
	}

	// The request of a completion lacks the volumes that have failed over already.
	var before groupLocations
	if o.req.Completes {
		var err error
		if before, err = o.p.readGroupLocations(); err != nil {
			return err
		}
	}

	locations := groupLocations{}
	for _, move := range o.req.Groups {
		earlier := allBut(images[move.ID]).filter(before[move.ID].Images)
		locations[move.ID] = groupLocation{Site: move.Target, Token: o.req.Token, Images: append(earlier, images[move.ID]...)}
	}
	if len(locations) == 0 {
		return nil
	}
	if err := o.p.admitToken(ctx, o.req.Token, nil); err != nil {
		return err
	}
	return o.p.writeGroupLocations(locations)
}
