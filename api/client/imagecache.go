package client

import (
	"context"
	"net/http"
	"time"
)

// CachedImage is a volume in which a backend keeps an image.
type CachedImage struct {
	Naming

	ImageID  string    `json:"image_id" see:"owner"`
	VolumeID string    `json:"volume_id" see:"owner" owner:"record"`
	Cluster  string    `json:"cluster" see:"all"`
	Site     string    `json:"site" see:"all"`
	Size     int64     `json:"size" see:"all"`   // GiB
	Usable   bool      `json:"usable" see:"all"` // it is filled, and at the site in use
	UsedAt   time.Time `json:"used_at,omitzero" see:"all"`
}

// CachedImageList has the cached images of all backends.
type CachedImageList struct {
	Images []CachedImage `json:"images" see:"all"`
}

// ImageCache returns the cached images of all backends.
func (c *Client) ImageCache(ctx context.Context) ([]CachedImage, error) {
	list, err := ask[CachedImageList](ctx, c, request{method: http.MethodGet, path: "/v1/image-cache"})
	return list.Images, err
}

// ClearImageCache has them deleted.
func (c *Client) ClearImageCache(ctx context.Context) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/image-cache"}, nil)
}
