package openstack

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// imageCopyInterval is the least time between two passes over Glance's snapshots.
	imageCopyInterval = 30 * time.Second
	// imageListShare keeps the passes of a large cloud to this fraction of the time.
	imageListShare = 10
	// maxImageCopies bounds the copies under way. Each takes staging space in Glance, and the link between the sites.
	maxImageCopies = 2
	// importLockTime is how long Glance lets an import show no progress before it accepts another.
	importLockTime = time.Hour
	// The wait before an image is looked at again doubles between these limits.
	firstImageBackoff, maxImageBackoff = time.Minute, time.Hour
)

// ShelvedImageCopier has Glance copy the images of shelved servers to the store of each site. Glance keeps the
// progress, so a new leader only forgets the backoff.
type ShelvedImageCopier struct {
	Nova   *Nova
	Leads  func() bool
	State  func() *fsm.State
	Logger hclog.Logger

	backoffs map[string]imageBackoff // by image
}

type imageBackoff struct {
	tries int
	until time.Time
}

// Run copies images while this node leads, until ctx ends.
func (c *ShelvedImageCopier) Run(ctx context.Context) error {
	wait := imageCopyInterval
	wasFailing := false
	for ticks.Sleep(ctx, wait) == nil {
		if !c.Leads() || !needsImageCopies(c.State()) {
			continue
		}
		began := time.Now()
		err := c.CopyImages(ctx)
		if err != nil && !wasFailing && ctx.Err() == nil {
			c.Logger.Warn("images of shelved instances not checked", "error", err)
		}
		wasFailing = err != nil
		wait = max(imageCopyInterval, imageListShare*time.Since(began))
	}
	return nil
}

// needsImageCopies reports whether any cluster has a second site, no site is lost, and no run may be shelving
// servers for a moment.
func needsImageCopies(state *fsm.State) bool {
	hasTarget := false
	for cl := range state.Clusters() {
		if run, _ := state.OpenRun(cl.Name); run.State == fsm.RunRunning && run.Drill == nil {
			return false
		}
		if hasLostSite(state, cl.Name) {
			return false
		}
		hasTarget = hasTarget || len(state.Targets(cl.Name)) > 0
	}
	return hasTarget
}

// hasLostSite reports whether a cluster's former primary is unreachable. Glance would wait 5 minutes for a store
// in Ceph there, in a call that blocks its whole worker.
func hasLostSite(state *fsm.State, cluster string) bool {
	for old := range state.OldSites(cluster) {
		if old.State == fsm.OldSiteUnreachable {
			return true
		}
	}
	return false
}

// CopyImages begins the copies that are due, the oldest image first. It does not wait for them.
func (c *ShelvedImageCopier) CopyImages(ctx context.Context) error {
	inventory, err := c.Nova.listImages(ctx, url.Values{"image_type": {"snapshot"}})
	if err != nil {
		return err
	}

	// Count the copies under way, and forget the images that need none.
	var due []instances.StoredImage
	underWay := 0
	earlier := c.backoffs
	c.backoffs = map[string]imageBackoff{}
	for _, image := range inventory.Images {
		if image.ShelvedServer == "" || len(image.MissingFrom(inventory.Stores)) == 0 {
			continue
		}
		c.backoffs[image.ID] = earlier[image.ID]
		if image.Copying && time.Since(image.UpdatedAt) < importLockTime {
			underWay++
		} else if !time.Now().Before(earlier[image.ID].until) {
			due = append(due, image)
		}
	}

	slices.SortStableFunc(due, func(a, b instances.StoredImage) int { return a.UpdatedAt.Compare(b.UpdatedAt) })
	for _, image := range due {
		if underWay >= maxImageCopies || ctx.Err() != nil {
			break
		}
		if c.tryCopy(ctx, &image, inventory.Stores) {
			underWay++
		}
	}
	return ctx.Err()
}

// tryCopy reports whether Glance is copying an image now. Whatever happens, the image then leaves its turn to others.
func (c *ShelvedImageCopier) tryCopy(ctx context.Context, image *instances.StoredImage, stores []string) bool {
	tries := c.backoffs[image.ID].tries
	wait := ticks.Backoff(firstImageBackoff, maxImageBackoff, tries)
	c.backoffs[image.ID] = imageBackoff{tries: tries + 1, until: time.Now().Add(wait)}

	target, err := c.beginCopy(ctx, image, stores)
	switch {
	case Status(err) == http.StatusConflict: // an earlier import still holds the image
		return true
	case err != nil:
		c.Logger.Warn("image of a shelved instance not copied", "image", image.ID, "instance", image.ShelvedServer, "error", err)
	case len(target) > 0:
		c.Logger.Info("copying the image of a shelved instance", "image", image.ID, "instance", image.ShelvedServer, "stores", target)
	}
	return err == nil && len(target) > 0
}

// beginCopy asks Glance for a copy if the image's server is shelved, and returns the stores that get one.
func (c *ShelvedImageCopier) beginCopy(ctx context.Context, image *instances.StoredImage, stores []string) ([]string, error) {
	s, err := c.Nova.Server(ctx, image.ShelvedServer)
	if err != nil {
		return nil, fmt.Errorf("read the instance: %w", err)
	}
	if s.State != instances.Offloaded && s.State != instances.Shelved {
		return nil, nil
	}

	// Glance learns the store of a snapshot that Nova has cloned in Ceph only when it shows that single image.
	var shown storedImage
	if err := c.Nova.glance.ask(ctx, request{method: http.MethodGet, path: imagePath(image.ID)}, &shown); err != nil {
		return nil, fmt.Errorf("read the image: %w", err)
	}
	current := shown.image()
	target := current.MissingFrom(stores)
	if len(target) == 0 {
		return nil, nil
	}
	body := map[string]any{"method": map[string]string{"name": "copy-image"}, "stores": target, "all_stores_must_succeed": false}
	return target, c.Nova.glance.ask(ctx, request{method: http.MethodPost, path: imagePath(image.ID) + "/import", json: body}, nil)
}
