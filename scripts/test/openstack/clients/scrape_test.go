package clients_test

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/blockstorage/v3/quotasets"
	"github.com/gophercloud/gophercloud/v2/openstack/blockstorage/v3/schedulerstats"
	"github.com/gophercloud/gophercloud/v2/openstack/blockstorage/v3/snapshots"
	"github.com/gophercloud/gophercloud/v2/openstack/blockstorage/v3/volumes"
)

// scrape makes the requests that openstack-exporter makes for its metrics of Cinder, which
// are those of gophercloud without a microversion, and reads what it makes labels and values
// of. The exporter itself does not run here.
func scrape() []step {
	exporter := func(title string, do call) step {
		s := gopher("for openstack-exporter: "+title, do)
		s.version = ""
		return s
	}
	return []step{
		exporter("volumes.List", scrapeVolumes).
			has(row{"id": "{db}", "name": "db", "status": "available", "size": "1", "availability_zone": "nova", "bootable": "false", "volume_type": "gold"}).
			has(row{"id": "{web}", "name": "web", "volume_type": "__DEFAULT__"}),
		exporter("snapshots.List", scrapeSnapshots).count(1).has(row{"name": "before", "volume_id": "{db}"}),
		allAre(exporter("services.List", listServices), row{"binary": "cinder-volume", "state": "up", "status": "enabled", "zone": "nova"}),
		exporter("schedulerstats.List", scrapePools).has(row{"name": clusterName + "#aa", "backend": "aa", "vendor": "Lockstep", "measured": "true"}),
		exporter("quotasets.GetUsage and Get", scrapeQuotas).has(row{"type": "gold", "quota": "-1"}),
	}
}

func scrapeVolumes(ctx context.Context, c *gophercloud.ServiceClient, _ *memory) (any, error) {
	pages, err := volumes.List(c, volumes.ListOpts{AllTenants: true}).AllPages(ctx)
	if err != nil {
		return nil, err
	}
	all, err := volumes.ExtractVolumes(pages)
	for _, v := range all {
		if v.TenantID == "" || v.UserID == "" {
			return nil, fmt.Errorf("volume %s has the project %q and the user %q", v.Name, v.TenantID, v.UserID)
		}
	}
	return all, err
}

func scrapeSnapshots(ctx context.Context, c *gophercloud.ServiceClient, _ *memory) (any, error) {
	pages, err := snapshots.List(c, snapshots.ListOpts{AllTenants: true}).AllPages(ctx)
	if err != nil {
		return nil, err
	}
	return snapshots.ExtractSnapshots(pages)
}

// scrapePools fails if two pools would have the same labels, because then Prometheus'
// library rejects all metrics of the exporter.
func scrapePools(ctx context.Context, c *gophercloud.ServiceClient, _ *memory) (any, error) {
	pages, err := schedulerstats.List(c, schedulerstats.ListOpts{Detail: true}).AllPages(ctx)
	if err != nil {
		return nil, err
	}
	pools, err := schedulerstats.ExtractStoragePools(pages)
	var rows []map[string]any
	seen := map[string]bool{}
	for _, p := range pools {
		if seen[p.Name] {
			return nil, fmt.Errorf("two pools are called %s", p.Name)
		}
		seen[p.Name] = true
		has := p.Capabilities
		rows = append(rows, map[string]any{
			"name": p.Name, "backend": has.VolumeBackendName, "vendor": has.VendorName,
			"measured": has.FreeCapacityGB > 0 && has.FreeCapacityGB <= has.TotalCapacityGB,
		})
	}
	return rows, err
}

// scrapeQuotas returns the quota of each volume type, in the project of the first volume.
func scrapeQuotas(ctx context.Context, c *gophercloud.ServiceClient, known *memory) (any, error) {
	v, err := volumes.Get(ctx, c, known.expand("{db}")).Extract()
	if err != nil {
		return nil, err
	}
	usage, err := quotasets.GetUsage(ctx, c, v.TenantID).Extract()
	if err != nil {
		return nil, err
	}
	if usage.Gigabytes.InUse < 1 || usage.Gigabytes.Limit == 0 || usage.BackupGigabytes.Limit == 0 {
		return nil, fmt.Errorf("usage %+v of a project with a volume", usage)
	}
	quotas, err := quotasets.Get(ctx, c, v.TenantID).Extract()
	if err != nil {
		return nil, err
	}
	var rows []map[string]any
	for name, value := range quotas.Extra {
		if volumeType, ok := strings.CutPrefix(name, "gigabytes_"); ok {
			rows = append(rows, map[string]any{"type": volumeType, "quota": value})
		}
	}
	if rows == nil {
		return nil, errors.New("no volume type has a quota")
	}
	return rows, nil
}
