package openstack

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

const (
	// withImageProperties is the first microversion that shows the properties with which a server was built.
	withImageProperties = "2.98"
	// imageCacheTime lets the servers of one plan share the answer for their image.
	imageCacheTime = time.Minute
)

var _ instances.ImageChecker = (*Nova)(nil)

// imageCache has the answers that were read lately, by image.
type imageCache struct {
	mu        sync.Mutex
	answers   map[string]imageAnswer
	clearedAt time.Time
}

// imageAnswer has the properties of an image, or else the reason why they are unknown.
type imageAnswer struct {
	properties map[string]any
	err        error
}

func (c *imageCache) load(image string) (imageAnswer, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.clearedAt) > imageCacheTime {
		c.answers = map[string]imageAnswer{}
		c.clearedAt = time.Now()
	}
	answer, ok := c.answers[image]
	return answer, ok
}

// store must follow load.
func (c *imageCache) store(image string, answer imageAnswer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answers[image] = answer
}

// ImageProperty implements [instances.ImageChecker]. It asks once for each image.
func (n *Nova) ImageProperty(ctx context.Context, s *instances.Server, key string) (string, error) {
	answer, ok := n.images.load(s.Image)
	if !ok {
		var isShared bool
		if answer, isShared = n.readImage(ctx, s); isShared {
			n.images.store(s.Image, answer)
		}
	}
	value, _ := answer.properties[key].(string)
	return value, answer.err
}

// readImage asks Glance. If that fails, for example because the image was deleted, a recent Nova still knows the
// properties. It reports whether the answer also holds for the other servers of the image.
func (n *Nova) readImage(ctx context.Context, s *instances.Server) (answer imageAnswer, isShared bool) {
	properties, errGlance := n.imageInGlance(ctx, s.Image)
	if errGlance == nil {
		return imageAnswer{properties: properties}, true
	}
	isDeleted := Status(errGlance) == http.StatusNotFound
	properties, errNova := n.imageInNova(ctx, s.ID)
	if errNova == nil {
		return imageAnswer{properties: properties}, isDeleted
	}
	isNovaTooOld := Status(errNova) == http.StatusNotAcceptable
	return imageAnswer{err: fmt.Errorf("read image %s: %w", s.Image, errGlance)}, isDeleted && isNovaTooOld
}

func (n *Nova) imageInGlance(ctx context.Context, image string) (map[string]any, error) {
	if !n.glance.isKnown(ctx) {
		return nil, fmt.Errorf("the catalog has no Glance: check %s", n.glance.key())
	}
	var properties map[string]any
	if err := n.glance.ask(ctx, request{method: http.MethodGet, path: "/images/" + url.PathEscape(image)}, &properties); err != nil {
		return nil, err
	}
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
