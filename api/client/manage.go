package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
)

// StorageReference names a volume on the storage.
type StorageReference struct {
	Name string `json:"source-name"`
}

// ManageableVolume is a volume on the storage that Lockstep has not created.
type ManageableVolume struct {
	Reference StorageReference `json:"reference"`
	Size      int64            `json:"size"` // GiB
	Safe      bool             `json:"safe_to_manage"`
	Reason    string           `json:"reason_not_safe,omitempty"`
	ID        string           `json:"cinder_id,omitempty"` // empty unless it is registered already
}

// ManageableVolumes yields those at the active site of a cluster, by their references. An error is
// the last value that it yields.
func (c *Client) ManageableVolumes(ctx context.Context, cluster string) iter.Seq2[ManageableVolume, error] {
	return pages(func(marker string) (page []ManageableVolume, next string, err error) {
		page, err = askField[[]ManageableVolume](ctx, c, "manageable-volumes", request{
			method: http.MethodGet, path: "/v3/manageable_volumes/detail", wait: ManageableTime,
			query: given("cluster", cluster, "sort", "reference:asc", "marker", marker),
		})
		if err != nil || len(page) == 0 { // the answer has no link, so only an empty page is the last
			return nil, "", err
		}
		last, err := json.Marshal(page[len(page)-1].Reference)
		return page, string(last), err
	})
}

// ManageRequest asks for a record of a [ManageableVolume], in the caller's project.
type ManageRequest struct {
	Cluster    string           `json:"cluster"`
	Reference  StorageReference `json:"ref"`
	Name       string           `json:"name,omitempty"`
	VolumeType string           `json:"volume_type,omitempty"`
	Bootable   bool             `json:"bootable,omitempty"`
}

// ManageVolume starts the registration of a volume and returns before it is complete.
func (c *Client) ManageVolume(ctx context.Context, r ManageRequest) (Volume, error) {
	return askField[Volume](ctx, c, "volume", request{method: http.MethodPost, path: "/v3/manageable_volumes", body: map[string]any{"volume": r}})
}
