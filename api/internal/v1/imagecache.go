package v1

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listImageCache answers GET /v1/image-cache.
func listImageCache(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	images := []client.CachedImage{}
	for v := range x.State.InternalVolumes() {
		if v.Role == fsm.RoleCache {
			images = append(images, client.CachedImage{
				Naming:  web.NamingOf(x.State, v.ClusterName()),
				ImageID: v.Name, VolumeID: v.ID, Cluster: v.ClusterName(), Site: v.Site, Size: v.Size, Usable: v.Status == fsm.StatusAvailable, UsedAt: v.UpdatedAt.Time(),
			})
		}
	}
	return client.CachedImageList{Images: images}, nil
}

// clearImageCache answers DELETE /v1/image-cache.
func clearImageCache(x *web.Exchange) error {
	return commitChange(x, "the image cache", fsm.ClearImageCache{})
}
