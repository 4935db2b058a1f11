package openstack

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/api/client"
)

// The Nova of any region may use this deployment: through its own region's catalog entry, or through
// os_region_name, which no API shows. So every Nova of the catalog is asked.

// region is what the catalog has for one region.
type region struct {
	name    string
	nova    string   // the URL of its Nova
	volumes []string // the root URLs of its volume endpoints
}

// askOtherRegions returns the first answer that is not empty. It ignores an error only from a region whose
// volume service is known to be another one.
func (n *Nova) askOtherRegions(ctx context.Context, ask func(nova *service) (string, error)) (string, error) {
	regions, err := n.otherRegions(ctx)
	if err != nil {
		return "", err
	}

	answers := make([]string, len(regions))
	errs := make([]error, len(regions))
	var calls sync.WaitGroup
	for i, r := range regions {
		calls.Go(func() {
			nova := n.service
			nova.url = r.nova
			nova.Settings = "the compute endpoint of region " + r.name
			answer, err := ask(&nova)
			answers[i] = answer
			if err != nil && !nova.hasForeignVolumes(ctx, r) {
				errs[i] = fmt.Errorf("region %s: %w", r.name, err)
			}
		})
	}
	calls.Wait()

	if answer := cmp.Or(answers...); answer != "" {
		return answer, nil
	}
	return "", cmp.Or(errs...)
}

// otherRegions returns the regions with a Nova, except the node's own. It falls back on the catalog of the
// node's token, which lacks a region that is newer than the token.
func (n *Nova) otherRegions(ctx context.Context) ([]region, error) {
	session, own, err := n.service.login(ctx)
	if err != nil {
		return nil, err
	}
	catalog, _ := n.service.currentCatalog(ctx)
	if token, ok := session.GetAuthResult().(tokens.CreateResult); ok && len(catalog) == 0 {
		if old, err := token.ExtractServiceCatalog(); err == nil {
			catalog = old.Entries
		}
	}

	regions := regionsOf(catalog, n.service.Interface)
	if n.service.Region == "" && len(regions) == 1 { // openstack.nova may name it by another URL
		return nil, nil
	}
	return slices.DeleteFunc(regions, func(r region) bool {
		root := versioned.ReplaceAllString(strings.TrimRight(r.nova, "/"), "") + n.service.version
		return root == own || r.name == n.service.Region
	}), nil
}

// regionsOf returns the regions that have a Nova, by name. It prefers the endpoints of one interface.
func regionsOf(catalog []tokens.CatalogEntry, preferred string) []region {
	novas := map[string]string{}
	volumes := map[string][]string{}
	for _, entry := range catalog {
		for _, e := range entry.Endpoints {
			name := cmp.Or(e.RegionID, e.Region)
			switch {
			case entry.Type == "compute" && (e.Interface == preferred || novas[name] == ""):
				novas[name] = e.URL
			case isVolumeService(entry.Type):
				volumes[name] = append(volumes[name], volumeAPIPath.ReplaceAllString(e.URL, ""))
			}
		}
	}
	var all []region
	for _, name := range slices.Sorted(maps.Keys(novas)) {
		all = append(all, region{name: name, nova: novas[name], volumes: slices.Compact(slices.Sorted(slices.Values(volumes[name])))})
	}
	return all
}

// hasForeignVolumes reports whether another service answers at a volume endpoint of a region, and this
// deployment at none.
func (c Cloud) hasForeignVolumes(ctx context.Context, r region) bool {
	var results []string
	for _, root := range r.volumes[:min(len(r.volumes), maxVolumeEndpoints)] {
		result, _ := c.identify(ctx, root, c.Deployment) // an error leaves the result unknown
		results = append(results, result)
	}
	return slices.Contains(results, client.EndpointForeign) && !slices.Contains(results, client.EndpointOwn)
}
