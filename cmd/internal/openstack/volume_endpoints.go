package openstack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/api/client"
)

const (
	// endpointCheckTimeout bounds the request for the catalog, and the request to each endpoint.
	endpointCheckTimeout = 10 * time.Second
	// maxVolumeEndpoints bounds the report that nodes exchange. A catalog has up to three for a region.
	maxVolumeEndpoints = 16
)

// volumeAPIPath matches the version at the end of a volume endpoint, and the project after it.
var volumeAPIPath = regexp.MustCompile(`(/v[123](/[^/]+)?)?/*$`)

// CheckVolumeEndpoints asks each volume endpoint of the cloud's region whether it leads to the named
// deployment. It covers all interfaces, because users and Nova may use different ones.
func (c Cloud) CheckVolumeEndpoints(ctx context.Context, deployment string) client.Catalog {
	urls, err := c.volumeEndpoints(ctx)
	if err != nil {
		return client.Catalog{Error: fmt.Sprintf("%.*s", maxReason, err)}
	}
	endpoints := make([]client.VolumeEndpoint, len(urls))
	var wg sync.WaitGroup
	for i, url := range urls {
		wg.Go(func() {
			result, err := c.identify(ctx, url, deployment)
			endpoints[i] = client.VolumeEndpoint{URL: fmt.Sprintf("%.*s", maxReason, url), Result: result}
			if err != nil {
				endpoints[i].Error = fmt.Sprintf("%.*s", maxReason, err)
			}
		})
	}
	wg.Wait()
	return client.Catalog{Endpoints: endpoints}
}

// volumeEndpoints returns the sorted root URLs of the volume endpoints in the cloud's region.
func (c Cloud) volumeEndpoints(ctx context.Context) ([]string, error) {
	catalog, err := c.currentCatalog(ctx)
	if err != nil {
		return nil, err
	}

	urls := map[string]bool{}
	regions := map[string]bool{}
	for _, entry := range catalog {
		if !isVolumeService(entry.Type) {
			continue
		}
		for _, endpoint := range entry.Endpoints {
			if c.inRegion(endpoint) {
				urls[volumeAPIPath.ReplaceAllString(endpoint.URL, "")] = true
				regions[cmp.Or(endpoint.RegionID, endpoint.Region)] = true
			}
		}
	}

	switch {
	case len(urls) == 0:
		return nil, errors.New("the catalog has no endpoint of the type block-storage: create one, or correct openstack.region")
	case len(regions) > 1: // another region may run Cinder for good
		return nil, errors.New("the catalog has volume endpoints in several regions: set openstack.region")
	case len(urls) > maxVolumeEndpoints:
		return nil, fmt.Errorf("the catalog has more than %d volume endpoints: delete the unused ones", maxVolumeEndpoints)
	}
	return slices.Sorted(maps.Keys(urls)), nil
}

func isVolumeService(kind string) bool {
	return slices.Contains([]string{"block-storage", "block-store", "volume", "volumev3"}, kind)
}

// currentCatalog asks Keystone, because the catalog of the node's token is as old as the token.
func (c Cloud) currentCatalog(ctx context.Context) ([]tokens.CatalogEntry, error) {
	ctx, cancel := context.WithTimeout(ctx, endpointCheckTimeout)
	defer cancel()
	keystone, err := c.keystone(ctx)
	if err != nil {
		return nil, err
	}
	var catalog tokens.ServiceCatalog
	err = keystone.ask(ctx, request{method: http.MethodGet, path: "/auth/catalog"}, &catalog)
	return catalog.Entries, err
}

// identify finds out who answers at the root of a volume endpoint. It sends no token, since anyone may answer.
func (c Cloud) identify(ctx context.Context, root, deployment string) (result string, err error) {
	ctx, cancel := context.WithTimeout(ctx, endpointCheckTimeout)
	defer cancel()

	req, err := request{method: http.MethodGet, path: "/"}.build(ctx, root)
	if err != nil {
		return client.EndpointUnknown, err
	}
	req.Header.Set(client.HeaderDeployment, deployment)
	resp, err := c.Transport.RoundTrip(req)
	if err != nil {
		return client.EndpointUnknown, err
	}
	defer resp.Body.Close()

	switch {
	case resp.Header.Get(client.HeaderDeployment) == deployment:
		return client.EndpointOwn, nil
	case resp.StatusCode == http.StatusMultipleChoices, resp.StatusCode == http.StatusOK: // a list of API versions
		return client.EndpointForeign, nil
	}
	// A proxy may have refused the request, or found no node.
	return client.EndpointUnknown, fmt.Errorf("it answers %d %s", resp.StatusCode, strings.ToLower(http.StatusText(resp.StatusCode)))
}
