package openstack

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Locations returns the URLs of an image in Glance's stores, which may hold secrets. It uses the
// location API of Glance 29 (2024.2). An older Glance answers 404.
func (g *Glance) Locations(ctx context.Context, id string) ([]string, error) {
	// Most releases look for the role service in the caller's token, but Glance 31 looks in the service token.
	glance := g.withHeaders(func(h http.Header) { h.Set("X-Service-Token", h.Get("X-Auth-Token")) })
	var stored []storedLocation
	if err := glance.ask(ctx, request{method: http.MethodGet, path: imagePath(id) + "/locations"}, &stored); err != nil {
		return nil, err
	}
	return distinctURLs(stored), nil
}

// UnusableStoreError says that Glance would not accept an upload to a store.
type UnusableStoreError struct {
	Store    string
	Writable []string // the stores that accept uploads
}

// Error names the store and its alternatives.
func (e *UnusableStoreError) Error() string {
	return fmt.Sprintf("Glance has no writable store %.80q, only %.200s", e.Store, strings.Join(e.Writable, ", "))
}

// UploadStore returns the store to pass to [Glance.Upload] if the operator wants the store wanted, or
// an [*UnusableStoreError]. The result is empty if Glance offers no choice of stores.
func (g *Glance) UploadStore(ctx context.Context, wanted string) (string, error) {
	if wanted == "" {
		return "", nil
	}
	writable, err := g.writableStores(ctx)
	switch {
	case Status(err) == http.StatusNotFound: // enabled_backends is not set
		return "", nil
	case err != nil:
		return "", err
	case !slices.Contains(writable, wanted):
		return "", &UnusableStoreError{Store: wanted, Writable: writable}
	}
	return wanted, nil
}

// writableStores returns the stores that accept images. A Glance without enabled_backends answers 404.
func (g *Glance) writableStores(ctx context.Context) (writable []string, err error) {
	var info struct {
		Stores []struct {
			ID       string `json:"id"`
			ReadOnly string `json:"read-only"`
		} `json:"stores"`
	}
	err = g.service.ask(ctx, request{method: http.MethodGet, path: "/info/stores"}, &info)
	for _, store := range info.Stores {
		if store.ReadOnly != "true" {
			writable = append(writable, store.ID)
		}
	}
	return writable, err
}

// withHeaders returns a copy of the service that lets edit change the headers of each request.
func (g *Glance) withHeaders(edit func(http.Header)) *service {
	edited := g.service
	edited.Transport = headerEditor{next: g.service.Transport, edit: edit}
	return &edited
}

type headerEditor struct {
	next http.RoundTripper
	edit func(http.Header)
}

// RoundTrip implements [http.RoundTripper].
func (e headerEditor) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	e.edit(r.Header)
	return e.next.RoundTrip(r)
}
