package client

import (
	"context"
	"net/http"
	"time"
)

// CachedImage is a volume in which a backend keeps an image.
type CachedImage struct {
	Naming

	ImageID  string    `json:"image_id"`
	VolumeID string    `json:"volume_id"`
	Cluster  string    `json:"cluster"`
	Site     string    `json:"site"`
	Size     int64     `json:"size"`   // GiB
	Usable   bool      `json:"usable"` // it is filled, and at the site in use
	UsedAt   time.Time `json:"used_at,omitzero"`
}

// CachedImageList has the cached images of all backends.
type CachedImageList struct {
	Images []CachedImage `json:"images"`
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
