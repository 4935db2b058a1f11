package openstack_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

// catalogCloud is a transport to a Keystone, and to endpoints that behave as their host names say.
type catalogCloud struct {
	t       *testing.T
	entries []tokens.CatalogEntry
}

func (c catalogCloud) RoundTrip(r *http.Request) (*http.Response, error) {
	resp := &http.Response{StatusCode: http.StatusMultipleChoices, Header: http.Header{}, Body: http.NoBody}
	if r.URL.String() == "http://keystone.invalid/v3/auth/catalog" {
		body, err := json.Marshal(tokens.ServiceCatalog{Entries: c.entries})
		resp.StatusCode = http.StatusOK
		resp.Body = io.NopCloser(bytes.NewReader(body))
		return resp, err
	}
	if r.Header.Get("X-Auth-Token") != "" {
		c.t.Errorf("%s has got the node's token", r.URL)
	}
	switch r.URL.Host {
	case "lockstep.invalid":
		resp.Header.Set(client.HeaderDeployment, r.Header.Get(client.HeaderDeployment))
	case "proxy.invalid":
		resp.StatusCode = http.StatusServiceUnavailable
	case "hanging.invalid":
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return resp, nil
}

func checkCatalog(t *testing.T, region string, entries ...tokens.CatalogEntry) client.Catalog {
	t.Helper()
	session := &gophercloud.ProviderClient{TokenID: "own", IdentityBase: "http://keystone.invalid/"}
	cloud := openstack.Cloud{
		Session: func(context.Context) (*gophercloud.ProviderClient, error) { return session, nil },
		Region:  region, Transport: catalogCloud{t, entries},
	}
	return cloud.CheckVolumeEndpoints(t.Context(), "prod")
}

func catalogEntry(kind, region string, urls ...string) tokens.CatalogEntry {
	entry := tokens.CatalogEntry{Type: kind}
	for _, url := range urls {
		entry.Endpoints = append(entry.Endpoints, tokens.Endpoint{RegionID: region, URL: url})
	}
	return entry
}

func TestEachVolumeEndpointOfTheRegionIsIdentified(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		got := checkCatalog(t, "east",
			catalogEntry("block-storage", "east", "http://lockstep.invalid/volume/v3", "http://proxy.invalid/v3/", "http://hanging.invalid"),
			catalogEntry("volumev3", "east", "http://lockstep.invalid/volume/v3/project", "http://cinder.invalid/v3/project"),
			catalogEntry("block-storage", "west", "http://west.invalid/v3"),
			catalogEntry("compute", "east", "http://nova.invalid/v2.1"))
		want := []client.VolumeEndpoint{
			{URL: "http://cinder.invalid", Result: client.EndpointForeign},
			{URL: "http://hanging.invalid", Result: client.EndpointUnknown, Error: "context deadline exceeded"},
			{URL: "http://lockstep.invalid/volume", Result: client.EndpointOwn},
			{URL: "http://proxy.invalid", Result: client.EndpointUnknown, Error: "it answers 503 service unavailable"},
		}
		if !slices.Equal(got.Endpoints, want) || got.Error != "" {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if took := time.Since(start); took > 10*time.Second {
			t.Errorf("the check took %s", took)
		}
	})
}

func TestAnUnusableCatalogHasNoResults(t *testing.T) {
	t.Parallel()
	var many []string
	for i := range 17 {
		many = append(many, fmt.Sprintf("http://node%d.invalid", i))
	}
	for want, entries := range map[string][]tokens.CatalogEntry{
		"no endpoint":          {catalogEntry("compute", "east", somewhere)},
		"set openstack.region": {catalogEntry("block-storage", "east", somewhere), catalogEntry("block-storage", "west", somewhere)},
		"more than 16":         {catalogEntry("block-storage", "east", many...)},
	} {
		if got := checkCatalog(t, "", entries...); !strings.Contains(got.Error, want) || got.Endpoints != nil {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}
