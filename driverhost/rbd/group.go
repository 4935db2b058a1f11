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

// siteOf returns the site for calls about a volume: that of its group, or the one in use.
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

// imageSet selects images by their names.
type imageSet func(name string) bool

func only(images []string) imageSet {
	sorted := slices.Sorted(slices.Values(images))
	return func(name string) bool { _, found := slices.BinarySearch(sorted, name); return found }
}

func allBut(images []string) imageSet {
	excluded := only(images)
	return func(name string) bool { return !excluded(name) }
}

func (in imageSet) filter(images []string) []string {
	return slices.DeleteFunc(slices.Clone(images), func(name string) bool { return !in(name) })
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

// imagesOfGroupsAt returns the images of the groups that work at a site.
func (n naming) imagesOfGroupsAt(site string, volumes []driverhost.Volume) (images []string) {
	for _, v := range volumes {
		if v.Group != "" && v.Site == site && !v.Missed {
			images = append(images, n.imageOf(v))
		}
	}
	return images
}

// newPromotion divides the volumes of a request. The promotion has no pool yet.
func newPromotion(d *Driver, req driverhost.FailoverRequest) *poolPromotion {
	o := &poolPromotion{d: d, req: req, allVolumes: req.Volumes, volumes: map[string]driverhost.Volume{}}
	o.stayingAway = d.imagesOfGroups(req.Volumes, req.Groups, func(m driverhost.GroupMove) bool { return m.Target != req.Target })
	o.alreadyAtTarget = d.imagesOfGroups(req.Volumes, req.Groups, func(m driverhost.GroupMove) bool { return m.From == req.Target })
	o.comparisonDeadline = sync.OnceValue(func() time.Time { return time.Now().Add(forcedComparisonWithin) })
	away := only(o.stayingAway)
	o.req.Volumes = slices.DeleteFunc(slices.Clone(req.Volumes), func(v driverhost.Volume) bool { return away(d.imageOf(v)) })
	for _, v := range o.req.Volumes {
		o.volumes[d.imageOf(v)] = v
	}
	return o
}

// siteToFence returns what a forced failover closes before it promotes, or a nil site. If the backend
// stays where it is, that is only the images of groups: they are at the other site, or a failover
// with an unknown outcome may have opened them there. A completion closes only its own images.
func (o *poolPromotion) siteToFence() (*site, fenceRequest) {
	c := fenceRequest{token: o.req.Token, failover: o.req.ID}
	if o.req.Completes {
		c.images = only(o.d.imagesOf(o.req.Volumes))
		return o.d.otherSite(o.req.Target), c
	}
	if o.req.Group == "" && o.req.From != o.req.Target {
		c.wholeBackend, c.images = true, allBut(o.stayingAway)
		return o.d.sites[o.req.From], c
	}
	images := o.d.imagesOfGroups(o.req.Volumes, o.req.Groups, func(driverhost.GroupMove) bool { return true })
	if len(images) == 0 {
		return nil, c
	}
	c.images = only(images)
	return o.d.otherSite(o.req.Target), c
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

// refuseOutdated refuses to force a group to images that are set aside, while the site with its
// newest data answers.
func (o *poolPromotion) refuseOutdated(ctx context.Context) error {
	from := o.d.sites[o.req.From]
	if o.req.Group == "" || from == nil || o.req.From == o.req.Target {
		return nil
	}
	here, err := o.p.readGroupLocations()
	if err != nil || len(here[o.req.Group].Aside) == 0 || checkReachable(ctx, from) != nil {
		return err
	}
	return fmt.Errorf("%w: site %s has older data of group %s, and does not follow site %s: run lockstep reprotect first",
		driverhost.ErrUnableToFailOver, o.req.Target, o.req.Group, from.id)
}

// recordGroupLocations records at the target where the failover has left the groups. It is the last step,
// so that it names only volumes that were proved to accept writes.
func (o *poolPromotion) recordGroupLocations(ctx context.Context, results []driverhost.VolumeResult) error {
	failed, images := failedVolumes(results), map[string][]string{}
	for _, v := range o.allVolumes {
		if !failed[v.ID] {
			images[v.Group] = append(images[v.Group], o.d.imageOf(v))
		}
	}
	var before groupLocations
	if o.req.Completes { // its request lacks the volumes that have failed over already
		var err error
		if before, err = o.p.readGroupLocations(); err != nil {
			return err
		}
	}
	now := groupLocations{}
	for _, m := range o.req.Groups {
		earlier := allBut(images[m.ID]).filter(before[m.ID].Images)
		now[m.ID] = groupLocation{Site: m.Target, Token: o.req.Token, Images: append(earlier, images[m.ID]...)}
	}
	if len(now) == 0 {
		return nil
	}
	if err := o.p.admitToken(ctx, o.req.Token, nil); err != nil {
		return err
	}
	return o.p.writeGroupLocations(now)
}
