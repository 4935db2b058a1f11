package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/keys"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/staging"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	// stalledAfter is the silence that ends a transfer. Glance may take minutes to close a large image.
	stalledAfter = 5 * time.Minute
	// spareBytes is what staging leaves free on its disk, which may be that of the log.
	spareBytes = 2 << 30
)

// cloud holds the other services of OpenStack. Each is nil unless it is configured.
type cloud struct {
	glance   *openstack.Glance
	nova     *openstack.Nova
	barbican *openstack.Barbican
	keys     *keys.Keeper // see keepKeys
	catalog  *catalogMonitor

	inventory *instances.Inventory // see keepInventory
}

// openCloud contacts no service, so that a node starts while they are down.
func openCloud(cfg config.Config, authenticator auth.Authenticator) (c cloud, err error) {
	keystone, ok := authenticator.(*auth.Keystone)
	if !ok {
		return cloud{}, nil
	}
	o := cfg.OpenStack
	transport, err := openstack.NewTransport(cmp.Or(o.CA, cfg.Auth.Keystone.CA), stalledAfter)
	if err != nil {
		return cloud{}, fmt.Errorf("openstack.%w", err)
	}
	services := openstack.Cloud{
		Session: keystone.Session, Region: o.Region, Interface: o.Interface, Placement: endpoint(o.Placement),
		Transport: transport, Glance: endpoint(o.Glance), Neutron: endpoint(o.Neutron), NovaDisks: instances.NovaDisks(o.NovaDisks),
		Deployment:  cfg.Deployment,
		ImageStores: o.ImageStores,

		PriorityProjects: o.PriorityProjects,
	}
	c.barbican = openstack.NewBarbican(services, endpoint(o.Barbican))
	if o.CheckCatalog {
		c.catalog, err = newCatalogMonitor(cfg, keystone, services, transport)
		if err != nil {
			return cloud{}, err
		}
	}
	if o.Glance != "" {
		c.glance = openstack.NewGlance(services, endpoint(o.Glance))
	}
	if o.Nova != "" {
		c.nova = openstack.NewNova(services, endpoint(o.Nova))
	}
	return c, nil
}

// keepKeys completes the cloud once the node has a state.
func (c *cloud) keepKeys(state func() *fsm.State, logger hclog.Logger) {
	if c.barbican != nil {
		c.keys = keys.New(c.barbican, state, logger.Named("barbican"))
	}
}

// forDrivers returns what the members need of the cloud.
func (c *cloud) forDrivers(cfg config.Config, sourcePeers worker.SourcePeers, logger hclog.Logger) worker.Config {
	around := worker.Config{Images: c.images(cfg, logger), SourcePeers: sourcePeers}
	if c.keys != nil {
		around.Key = c.keys.Key
		around.CheckSpareKey = c.keys.CheckSpare
	}
	return around
}

func endpoint(configured string) string {
	if configured == config.FromCatalog {
		return ""
	}
	return configured
}

// images empties the staging folder, so the node must hold the lock of its data directory.
func (c *cloud) images(cfg config.Config, logger hclog.Logger) worker.ImageService {
	if c.glance == nil {
		return nil
	}
	for _, warning := range stagingWarnings(cfg) {
		logger.Warn("copies of images may fail", "reason", warning)
	}
	return staging.New(staging.Config{
		Dir:    filepath.Join(cfg.StagingDir(), "images-"+cfg.Node+"@"+cfg.Deployment), // the directory may hold other files
		Glance: c.glance, Size: int64(cfg.OpenStack.Staging.Size) << 30, Spare: spareBytes,
		QemuImg: cfg.OpenStack.Staging.QemuImg, RawOnly: cfg.OpenStack.Staging.RawOnly, Logger: logger.Named("staging"),
	})
}

// stagingWarnings says why copies of images would fail. That must not keep a node from starting.
func stagingWarnings(cfg config.Config) (warnings []string) {
	if cfg.OpenStack.Glance == "" || len(cfg.Backends) == 0 {
		return nil
	}
	if _, err := exec.LookPath(cfg.OpenStack.Staging.QemuImg); err != nil && !cfg.OpenStack.Staging.RawOnly {
		warnings = append(warnings, fmt.Sprintf("openstack.staging.qemu_img: %v: install qemu-img, unless all images are raw", err))
	}
	if info, err := os.Stat(cfg.StagingDir()); err == nil && !info.IsDir() {
		warnings = append(warnings, fmt.Sprintf("openstack.staging.directory: %s is a file: name a directory", cfg.StagingDir()))
	}
	return warnings
}

// forAPI returns untyped nils for the services that are not configured.
func (c *cloud) forAPI() (glance api.Glance, barbican api.Barbican, attachment func(ctx context.Context, token, server, volume string) (string, error)) {
	if c.glance != nil {
		glance = c.glance
	}
	if c.nova != nil {
		attachment = c.nova.Attachment
	}
	if c.keys != nil {
		barbican = c.keys
	}
	return glance, barbican, attachment
}

// compute returns an untyped nil without Nova.
func (c *cloud) compute() instances.Compute {
	if c.nova == nil {
		return nil
	}
	return keyedNova{Nova: c.nova, keys: c.keys, inventory: c.inventory}
}

// keyedNova is a Nova that is a [instances.KeyChecker] and a [instances.InventoryKeeper].
type keyedNova struct {
	*openstack.Nova

	keys      *keys.Keeper
	inventory *instances.Inventory
}

// Inventory implements [instances.InventoryKeeper].
func (n keyedNova) Inventory() *instances.Inventory { return n.inventory }

// CheckKeys implements [instances.KeyChecker].
func (n keyedNova) CheckKeys(ctx context.Context, volumes []fsm.Volume) preflight.KeyReport {
	return n.keys.Check(ctx, volumes)
}

// serverEvents adapts a node to [openstack.Log].
type serverEvents struct{ *raftnode.Process }

// ServerEvents implements [openstack.Log].
func (n serverEvents) ServerEvents(limit int) (owed []fsm.ServerEvent) {
	n.View(func(s *fsm.State) { owed = s.ServerEvents(limit) })
	return owed
}

// zones returns the availability zones of a backend, by the site.
func zones(backend config.Backend) map[string]string {
	all := map[string]string{"default": cmp.Or(backend.Zone, fsm.DefaultZone)}
	maps.Copy(all, backend.TargetZones)
	return all
}
