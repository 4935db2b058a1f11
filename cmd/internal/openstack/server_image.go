package openstack

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers"
)

const (
	// withImageProperties is the first microversion that shows the properties with which a server was built.
	withImageProperties = "2.98"
	// imageCacheTime lets the servers of one plan share the answer for their image.
	imageCacheTime = time.Minute
)

var _ servers.ImageChecker = (*Nova)(nil)

// imageCache has the properties that were read lately, by image.
type imageCache struct {
	mu         sync.Mutex
	properties map[string]map[string]any
	clearedAt  time.Time
}

func (c *imageCache) load(image string) (map[string]any, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.clearedAt) > imageCacheTime {
		c.properties = map[string]map[string]any{}
		c.clearedAt = time.Now()
	}
	properties, ok := c.properties[image]
	return properties, ok
}

// store must follow load.
func (c *imageCache) store(image string, properties map[string]any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.properties[image] = properties
}

// ImageProperty implements [servers.ImageChecker]. It asks Glance once for each image. If that fails, for
// example because the image was deleted, a recent Nova still knows the properties.
func (n *Nova) ImageProperty(ctx context.Context, s *servers.Server, key string) (string, error) {
	properties, errGlance := n.imageInGlance(ctx, s.Image)
	if errGlance != nil {
		var err error
		if properties, err = n.imageInNova(ctx, s.ID); err != nil {
			return "", fmt.Errorf("read image %s: %w", s.Image, errGlance)
		}
	}
	value, _ := properties[key].(string)
	return value, nil
}

func (n *Nova) imageInGlance(ctx context.Context, image string) (map[string]any, error) {
	if properties, ok := n.images.load(image); ok {
		return properties, nil
	}
	if !n.glance.isKnown(ctx) {
		return nil, fmt.Errorf("the catalog has no Glance: check %s", n.glance.key())
	}
	var properties map[string]any
	if err := n.glance.ask(ctx, request{method: http.MethodGet, path: "/images/" + url.PathEscape(image)}, &properties); err != nil {
		return nil, err
	}
	n.images.store(image, properties)
	return properties, nil
}

// imageInNova returns the image properties with which a server was built. An older Nova refuses the request.
func (n *Nova) imageInNova(ctx context.Context, server string) (map[string]any, error) {
	var found struct {
		Server struct {
			Image struct{ Properties map[string]any }
		}
	}
	show := request{method: http.MethodGet, path: "/servers/" + url.PathEscape(server), microversion: withImageProperties}
	err := n.service.ask(ctx, show, &found)
	return found.Server.Image.Properties, err
}
