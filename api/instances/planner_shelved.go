package instances

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A shelved server needs no move. But if its root disk is an image, it has survived the loss of a site only if
// that image has. Lockstep does not know which store is at which site, so each must have the image.

// codeShelvedImage marks a shelved server whose image may have been lost.
const codeShelvedImage = "shelved_image"

// shelvedImages is what Glance has said for a plan.
type shelvedImages struct {
	ImageInventory

	err error
}

// AboutShelvedImage reports whether a note says that the image of a shelved server may not survive.
func (n Note) AboutShelvedImage() bool { return n.Code == codeShelvedImage }

// losesSite reports whether the plan is for the loss of a site, and not only of compute hosts.
func (p *planner) losesSite() bool {
	isUnreachable := func(old fsm.OldSite) bool { return old.State == fsm.OldSiteUnreachable }
	return p.Forced && (p.Target != "" || slices.ContainsFunc(slices.Collect(p.state.OldSites(p.Cluster)), isUnreachable))
}

// checkShelvedImages asks Glance only if a server depends on its answer.
func (p *planner) checkShelvedImages(ctx context.Context, all []*Server) {
	if !p.losesSite() || !slices.ContainsFunc(all, (*Server).IsShelvedToImage) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.reuse.timeout())
	defer cancel()
	p.shelvedImages.ImageInventory, p.shelvedImages.err = p.reuse.listImages(ctx, p.nova)
}

// planShelved completes the verdict of a server that its owner has shelved.
func (p *planner) planShelved(c *candidate) {
	c.Outlook = Current
	c.Losses = p.shelvedWarning(c)
	if !p.losesSite() || !c.server.IsShelvedToImage() || !c.localRoot {
		return
	}

	// A missing copy needs an operator. Without Glance's answer, the server only does not count as recovered.
	found := &p.shelvedImages
	own := slices.DeleteFunc(slices.Clone(found.Images), func(image StoredImage) bool { return image.ShelvedServer != c.ID })
	for i := range own {
		if missing := found.Lacking(&own[i]); len(missing) > 0 && !slices.Contains(p.leaveIDs, c.ID) {
			c.Outlook = Follows
			c.Obstacles = []Note{{codeShelvedImage, fmt.Sprintf("the instance is shelved, and store %s lacks its image %s, which may be "+
				"only at the lost site: check that with `openstack image show %[2]s`, and retry once that site is back, "+
				"or leave the instance behind with --leave %s", missing[0], own[i].ID, c.ID)}}
			return
		}
	}
	if why := found.whyUnproven(own); why != "" {
		c.Outlook = Left
		c.leftBecause = "the instance stays shelved, and its image may be only at the lost site: " + why
		c.Losses = append(c.Losses, Note{codeShelvedImage, c.leftBecause})
	}
}

// whyUnproven returns why the images of a server are not known to be at both sites, or "".
func (found *shelvedImages) whyUnproven(own []StoredImage) string {
	switch {
	case found.err != nil:
		return fmt.Sprintf("%.300v", found.err)
	case len(found.Stores) == 0:
		return "name Glance's store at each site in openstack.image_stores"
	case len(own) == 0:
		return "Glance has no active image of it with the name that Nova has given"
	case slices.ContainsFunc(own, func(image StoredImage) bool { return len(found.Lacking(&image)) > 0 }):
		return "a store lacks it"
	}
	return ""
}
