package assess

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// NovaDisks is what the configuration of a compute host says about the disks that are not volumes.
type NovaDisks struct {
	ImagesType string              `json:"images_type"`
	Pool       string              `json:"pool,omitempty"` // of Ceph
	Setting    instances.NovaDisks `json:"setting"`        // the value for openstack.nova_disks; empty: none fits

	Cost *DiskCost `json:"cost,omitempty"` // only for a Ceph pool, and if Nova has listed the instances
}

// DiskCost is an upper bound for the space that the replication of Nova's disks takes. It is the size of
// the disks by their flavors, as if each were full.
type DiskCost struct {
	Instances int   `json:"instances"` // with a local root or ephemeral disk
	MaxGiB    int64 `json:"max_gib"`   // at the target; flattening adds no more at the active site
	Unsized   int   `json:"unsized"`   // instances whose root disk has the size of its image, which MaxGiB leaves out
}

// addDiskCost completes a.NovaDisks, if Nova's disks can be replicated.
func (a *assessment) addDiskCost() {
	if a.Nova == nil || a.NovaDisks == nil || a.NovaDisks.Setting != instances.DisksInSitePool {
		return
	}
	all, err := a.listServers()
	if err != nil {
		return // the forecast reports a Nova that does not answer
	}
	a.NovaDisks = new(*a.NovaDisks)
	a.NovaDisks.Cost = diskCostOf(all)
}

func diskCostOf(all []instances.Server) *DiskCost {
	const mebibytesPerGiB = 1024
	cost := &DiskCost{}
	for i := range all {
		s := &all[i]
		if s.State == instances.Deleted || s.State == instances.Offloaded {
			continue
		}
		cost.MaxGiB += s.Flavor.EphemeralGB + (s.Flavor.SwapMB+mebibytesPerGiB-1)/mebibytesPerGiB
		if s.LocalDisk {
			cost.Instances++
		}
		if s.Image != "" {
			cost.MaxGiB += s.Flavor.RootGB
		}
		if s.Image != "" && s.Flavor.RootGB == 0 {
			cost.Unsized++
		}
	}
	return cost
}

// String says what the replication would cost. The receiver may be nil.
func (c *DiskCost) String() string {
	if c == nil {
		return "Its cost in space is unknown, because Nova did not list the instances."
	}
	text := fmt.Sprintf("For %s with such disks, the replicas would take at most %d GiB at the target, "+
		"and flattening would add at most as much at the active site. That is an upper bound from the flavors, "+
		"before Ceph's own redundancy; the command's --dry-run measures it.", explain.Count(c.Instances, "instance"), c.MaxGiB)
	if c.Unsized > 0 {
		text += " It leaves out " + explain.Count(c.Unsized, "root disk") + " whose flavor gives no size."
	}
	return text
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
		disks.Setting = instances.DisksInSitePool
		disks.Pool = storage.Pool
	case "default", "qcow2", "raw", "flat":
		if !storage.IsAssumed { // a file that was not passed may choose Ceph
			disks.Setting = instances.DisksInFiles
		}
	}
	return disks, nil
}

// limit says what the finding means for a deployment. The receiver may be nil.
func (d *NovaDisks) limit() string {
	switch {
	case d == nil:
		return "It is unknown where Nova keeps its own disks, so a planned failover would move no ephemeral disk. " +
			"Pass a compute host's nova.conf with --nova-conf."
	case d.Setting == instances.DisksInSitePool:
		return fmt.Sprintf("Nova keeps its own disks in the Ceph pool %q, and this report counts them as not replicated. "+
			"Lockstep's Ceph driver can replicate them: set openstack.nova_disks to rbd and the driver's nova_pool, "+
			"and run `lockstep instances protect`. %s", d.Pool, d.Cost)
	case d.Setting == "" && d.ImagesType == "default":
		return "No file of --nova-conf sets images_type, but another file of nova-compute may. " +
			"Run `grep -r images_type /etc/nova` on the compute hosts, and pass the file that sets it. " +
			"If none does, set openstack.nova_disks to files."
	case d.Setting == instances.DisksInFiles:
		return "Nova keeps its own disks in files (images_type = " + d.ImagesType + "), which a planned failover can copy. " +
			"Set openstack.nova_disks to files, if all compute hosts agree."
	}
	return fmt.Sprintf("Nova's images_type is %.64q, so a planned failover would move no ephemeral disk. "+
		"Leave openstack.nova_disks unset.", d.ImagesType)
}
