package apitest

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/api"
)

// Glance holds images without data. Only the token that created an image sees it.
type Glance struct {
	Err        error // of every call
	DeniesData bool  // its policies let no user download or upload

	mu      sync.Mutex
	byToken map[string][]api.Image
}

// Serves makes a server use g.
func (g *Glance) Serves(cfg *api.Config) { cfg.Glance = g }

// Images returns those that a token sees.
func (g *Glance) Images(token string) []api.Image {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.byToken[token])
}

// Image implements [api.Glance].
func (g *Glance) Image(_ context.Context, token, id string) (api.Image, error) {
	for _, img := range g.Images(token) {
		if img.ID == id {
			return img, g.Err
		}
	}
	return api.Image{}, &api.GlanceRefusal{Status: http.StatusNotFound}
}

// ImagesNamed implements [api.Glance].
func (g *Glance) ImagesNamed(_ context.Context, token, name string) ([]api.Image, error) {
	return slices.DeleteFunc(g.Images(token), func(img api.Image) bool { return img.Name != name }), g.Err
}

// CreateImage implements [api.Glance].
func (g *Glance) CreateImage(_ context.Context, token string, img api.Image) (api.Image, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.byToken == nil {
		g.byToken = map[string][]api.Image{}
	}
	g.byToken[token] = append(g.byToken[token], img)
	return img, g.Err
}

// DeleteImage implements [api.Glance].
func (g *Glance) DeleteImage(_ context.Context, token, id string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.byToken[token] = slices.DeleteFunc(g.byToken[token], func(img api.Image) bool { return img.ID == id })
	return g.Err
}

// CheckDownload implements [api.Glance].
func (g *Glance) CheckDownload(context.Context, string, string) error { return g.checkData() }

// CheckUpload implements [api.Glance].
func (g *Glance) CheckUpload(context.Context, string, api.Image) error { return g.checkData() }

func (g *Glance) checkData() error {
	if g.DeniesData {
		return &api.GlanceRefusal{Status: http.StatusForbidden}
	}
	return g.Err
}
