package openstack

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

const (
	// imagesPerPage keeps a page below maxAnswer, although an image may have many properties.
	imagesPerPage = "200"
	// shelvedSuffix ends the name that Nova gives the image of a shelved server. Its API does not show that image.
	shelvedSuffix = "-shelved"
)

var _ instances.ImageLister = (*Nova)(nil)

// storedImage is an image in Glance's JSON. Its lists of stores are separated by commas.
type storedImage struct {
	ID, Name, Owner, Stores string
	Size                    int64
	Type                    string    `json:"image_type"`
	Server                  string    `json:"instance_uuid"`
	Importing               string    `json:"os_glance_importing_to_stores"`
	Failed                  string    `json:"os_glance_failed_import"`
	UpdatedAt               time.Time `json:"updated_at"`
}

func (i *storedImage) image() instances.StoredImage {
	out := instances.StoredImage{
		ID: i.ID, Name: i.Name, Project: i.Owner, Stores: strings.FieldsFunc(i.Stores, func(r rune) bool { return r == ',' }),
		Copying: i.Importing != "", CopyFailed: i.Failed != "", UpdatedAt: i.UpdatedAt,
	}
	if i.Type == "snapshot" && strings.HasSuffix(i.Name, shelvedSuffix) {
		out.ShelvedServer = i.Server
	}
	return out
}

// ImageInventory implements [instances.ImageLister].
func (n *Nova) ImageInventory(ctx context.Context) (instances.ImageInventory, error) {
	return n.listImages(ctx, url.Values{})
}

// listImages returns the inventory with the images that match a filter.
func (n *Nova) listImages(ctx context.Context, filter url.Values) (instances.ImageInventory, error) {
	inventory, err := n.siteStores(ctx)
	if err != nil || len(inventory.Stores) == 0 {
		return instances.ImageInventory{}, err
	}

	filter.Set("status", "active")
	filter.Set("visibility", "all")
	filter.Set("limit", imagesPerPage)
	for range maxPages {
		var page struct {
			Images []storedImage
			Next   string
		}
		if err := n.glance.ask(ctx, request{method: http.MethodGet, path: "/images?" + filter.Encode()}, &page); err != nil {
			return instances.ImageInventory{}, fmt.Errorf("list images: %w", err)
		}

		for _, found := range page.Images {
			if found.Size > 0 { // the snapshot of a server that boots from a volume has no data
				inventory.Images = append(inventory.Images, found.image())
			}
			filter.Set("marker", found.ID)
		}
		if page.Next == "" || len(page.Images) == 0 {
			return inventory, nil
		}
	}
	return instances.ImageInventory{}, fmt.Errorf("the list of images has more than %d pages: check %s", maxPages, n.glance.key())
}

// siteStores returns an inventory without images. Only the operator knows the sites of the stores: Glance often has
// a second one at the same site, such as cinder.
func (n *Nova) siteStores(ctx context.Context) (instances.ImageInventory, error) {
	configured := n.glance.ImageStores
	if len(configured) == 0 {
		return instances.ImageInventory{}, nil
	}
	writable, err := (&Glance{n.glance}).writableStores(ctx)
	if Status(err) == http.StatusNotFound { // enabled_backends is not set, so Glance has one store without a name
		err = nil
	}
	if err != nil {
		return instances.ImageInventory{}, fmt.Errorf("list Glance's stores: %w", err)
	}

	for _, store := range configured {
		if len(writable) > 0 && !slices.Contains(writable, store) {
			return instances.ImageInventory{}, fmt.Errorf("%w: check openstack.image_stores", &UnusableStoreError{Store: store, Writable: writable})
		}
	}
	return instances.ImageInventory{Stores: configured}, nil
}
