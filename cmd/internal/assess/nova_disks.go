package assess

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinderconf"
)

// NovaDisks is what the configuration of a compute host says about the disks that are not volumes.
type NovaDisks struct {
	ImagesType string            `json:"images_type"`
	Pool       string            `json:"pool,omitempty"` // of Ceph
	Setting    servers.NovaDisks `json:"setting"`        // the value for openstack.nova_disks; empty: none fits
}

// ReadNovaDisks reads the configuration files or directories of a nova-compute. It returns nil without any.
func ReadNovaDisks(paths []string) (*NovaDisks, error) {
	if len(paths) == 0 {
		return nil, nil //nolint:nilnil // the files are optional
	}
	files, _, err := cinderconf.Read(paths)
	if err != nil {
		return nil, fmt.Errorf("--nova-conf: %w: name a copy of a compute host's nova.conf that you may read", err)
	}
	storage, err := cinderconf.ReadNovaStorage(files)
	if err != nil {
		return nil, fmt.Errorf("--nova-conf: %w", err)
	}

	// Nova's default is files, which loses data if that is not what the compute hosts use.
	if storage.ImagesType == "" {
		return nil, fmt.Errorf("--nova-conf: %s sets neither images_type in [libvirt], nor libvirt as the compute_driver: "+
			"pass every configuration file of a compute host's nova-compute", paths[0])
	}

	disks := &NovaDisks{ImagesType: storage.ImagesType}
	switch storage.ImagesType {
	case "rbd": // one file cannot show that both sites use the same pool, and this value is safe either way
		disks.Setting = servers.DisksInSitePool
		disks.Pool = storage.Pool
	case "default", "qcow2", "raw", "flat":
		disks.Setting = servers.DisksInFiles
	}
	return disks, nil
}

// limit says what the finding means for a deployment. The receiver may be nil.
func (d *NovaDisks) limit() string {
	switch {
	case d == nil:
		return "It is unknown where Nova keeps its own disks, so a planned failover would move no ephemeral disk. " +
			"Pass a compute host's nova.conf with --nova-conf."
	case d.Setting == servers.DisksInSitePool:
		return fmt.Sprintf("Nova keeps its own disks in the Ceph pool %q, which is not replicated. Set openstack.nova_disks to rbd. "+
			"A planned failover then moves a local root disk through Glance, and no ephemeral disk.", d.Pool)
	case d.Setting == servers.DisksInFiles:
		return "Nova keeps its own disks in files (images_type = " + d.ImagesType + "), which a planned failover can copy. " +
			"Set openstack.nova_disks to files, if all compute hosts agree."
	}
	return fmt.Sprintf("Nova's images_type is %.64q, so a planned failover would move no ephemeral disk. "+
		"Leave openstack.nova_disks unset.", d.ImagesType)
}
