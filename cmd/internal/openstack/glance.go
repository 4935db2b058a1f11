package openstack

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/lockstep-storage/lockstep/api"
)

// Glance is the image service. The methods of [api.Glance] ask in a user's name, so Glance decides
// what the user may do. The others ask in the node's, which may reach every image.
type Glance struct{ service service }

var _ api.Glance = (*Glance)(nil)

// NewGlance returns a client of the Glance at endpoint, or of the catalog's if that is empty.
func NewGlance(cloud Cloud, endpoint string) *Glance {
	return &Glance{service{Cloud: cloud, name: "Glance", kind: "image", version: "/v2", url: endpoint}}
}

// Image is Glance's record of an image.
type Image struct {
	api.Image

	Locations []string // URLs in its stores, if the record shows them; they may hold secrets
}

// fields returns where the keys of Glance's own schema go. Any other key is a property.
func (i *Image) fields() map[string]any {
	var ignored any
	return map[string]any{
		"id": &i.ID, "name": &i.Name, "status": &i.Status, "visibility": &i.Visibility, "protected": &i.Protected,
		"disk_format": &i.DiskFormat, "container_format": &i.ContainerFormat,
		"checksum": &i.Checksum, "os_hash_algo": &i.HashAlgorithm, "os_hash_value": &i.Hash,
		"size": &i.Size, "virtual_size": &i.VirtualSize, "min_disk": &i.MinDisk, "min_ram": &i.MinRAM,
		"owner": &ignored, "created_at": &ignored, "updated_at": &ignored, "tags": &ignored, "os_hidden": &ignored,
		"self": &ignored, "file": &ignored, "schema": &ignored, "stores": &ignored, "direct_url": &ignored, "locations": &ignored,
	}
}

// UnmarshalJSON reads Glance's form, in which the properties stand among the fields.
func (i *Image) UnmarshalJSON(data []byte) error {
	var values map[string]json.RawMessage
	if err := json.Unmarshal(data, &values); err != nil {
		return err
	}

	var direct string
	var stored []storedLocation
	fields := i.fields()
	fields["direct_url"], fields["locations"] = &direct, &stored

	i.Properties = map[string]string{}
	for key, value := range values {
		var text *string
		if field, known := fields[key]; known {
			if err := json.Unmarshal(value, field); err != nil {
				return err
			}
		} else if json.Unmarshal(value, &text) == nil && text != nil {
			i.Properties[key] = *text
		}
	}

	i.Locations = distinctURLs(append([]storedLocation{{URL: direct}}, stored...))
	return nil
}

// storedLocation is a copy of an image in one of Glance's stores.
type storedLocation struct {
	URL string `json:"url"`
}

func distinctURLs(locations []storedLocation) (urls []string) {
	for _, location := range locations {
		if location.URL != "" && !slices.Contains(urls, location.URL) {
			urls = append(urls, location.URL)
		}
	}
	return urls
}

func imagePath(id string) string { return "/images/" + url.PathEscape(id) }

// askFor asks in the name of a token's user.
func (g *Glance) askFor(ctx context.Context, token string, r request, into any) error {
	r.user = &token
	err := g.service.ask(ctx, r, into)
	if refused, ok := errors.AsType[*Refusal](err); ok && Final(err) {
		return &api.GlanceRefusal{Status: refused.status, Message: refused.reason}
	}
	return err
}

// Image implements [api.Glance].
func (g *Glance) Image(ctx context.Context, token, id string) (api.Image, error) {
	var found Image
	err := g.askFor(ctx, token, request{method: http.MethodGet, path: imagePath(id)}, &found)
	return found.Image, err
}

// ImagesNamed implements [api.Glance].
func (g *Glance) ImagesNamed(ctx context.Context, token, name string) ([]api.Image, error) {
	var found struct {
		Images []Image `json:"images"`
	}
	err := g.askFor(ctx, token, request{method: http.MethodGet, path: "/images?limit=2&name=" + url.QueryEscape(name)}, &found)
	var named []api.Image
	for _, image := range found.Images {
		if image.Name == name { // Glance takes "in:a,b" for a list of names
			named = append(named, image.Image)
		}
	}
	return named, err
}

// CreateImage implements [api.Glance].
func (g *Glance) CreateImage(ctx context.Context, token string, image api.Image) (api.Image, error) {
	body := map[string]any{
		"id": image.ID, "name": image.Name, "disk_format": image.DiskFormat, "container_format": image.ContainerFormat,
		"visibility": image.Visibility, "protected": image.Protected, "min_disk": image.MinDisk, "min_ram": image.MinRAM,
	}
	maps.DeleteFunc(body, func(_ string, value any) bool { return value == "" })
	var made Image
	own := made.fields()
	for key, value := range image.Properties {
		if _, taken := own[key]; !taken {
			body[key] = value
		}
	}
	err := g.askFor(ctx, token, request{method: http.MethodPost, path: "/images", json: body}, &made)
	return made.Image, err
}

// DeleteImage implements [api.Glance].
func (g *Glance) DeleteImage(ctx context.Context, token, id string) error {
	return g.askFor(ctx, token, request{method: http.MethodDelete, path: imagePath(id)}, nil)
}

// Describe returns the record of an image.
func (g *Glance) Describe(ctx context.Context, id string) (Image, error) {
	var found Image
	err := g.service.ask(ctx, request{method: http.MethodGet, path: imagePath(id)}, &found)
	return found, err
}

// Download returns the data of an image.
func (g *Glance) Download(ctx context.Context, id string) (io.ReadCloser, error) {
	return g.service.open(ctx, request{method: http.MethodGet, path: imagePath(id) + "/file"})
}

// Upload gives a queued image its data. The store is a result of [Glance.UploadStore], or empty for Glance's default.
func (g *Glance) Upload(ctx context.Context, id, store string, data *io.SectionReader) error {
	glance := &g.service
	if store != "" {
		glance = g.withHeaders(func(h http.Header) { h.Set("X-Image-Meta-Store", store) })
	}
	body, err := glance.open(ctx, request{method: http.MethodPut, path: imagePath(id) + "/file", data: data})
	if err != nil {
		return err
	}
	return body.Close()
}

// Discard deletes an image.
func (g *Glance) Discard(ctx context.Context, id string) error {
	return g.service.ask(ctx, request{method: http.MethodDelete, path: imagePath(id)}, nil)
}
