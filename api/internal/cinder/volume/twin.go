package volume

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// volumeOrCopy returns a volume. For the disk of a drill's test instance, it returns a volume at the drill's target,
// with the image metadata of the original, from which Nova takes the firmware and the buses.
func volumeOrCopy(x *kit.Exchange, id string) (fsm.Volume, error) {
	if err := x.EnsureFresh(); err != nil {
		return fsm.Volume{}, err
	}
	c, ok := x.TwinCopy(id)
	if !ok {
		return x.Volume(id)
	}

	of, _ := x.State.Volume(c.Volume) // a copy outlives its volume
	v := fsm.Volume{
		ID: c.ID, Name: "drill-" + c.Volume, Status: fsm.StatusAvailable, ProjectID: x.Project, CreatedAt: c.Run.RequestedAt,
		Cluster: c.Run.Cluster, Site: c.Run.Target, Bootable: true,
		Host: of.Host, Size: of.Size, VolumeType: of.VolumeType, Multiattach: of.Multiattach, ImageMetadata: of.ImageMetadata, KeyID: of.KeyID,
	}

	if c.ID == c.Twin.Disks[0].ID { // a disk of Nova's has no image metadata of its own
		v.ImageMetadata = slices.Concat(v.ImageMetadata, c.Twin.Image)
	}
	if len(x.State.ComputeHosts(c.Run.Cluster, c.Run.Target)) > 0 { // the target's aggregates may be isolated
		admission := fsm.Property{Key: instances.StandbyTrait, Value: instances.StandbyTraitValue}
		v.ImageMetadata = append(slices.Clone(v.ImageMetadata), admission)
	}

	if c.Twin.ID != "" {
		v.Status = fsm.StatusInUse
	}
	return v, nil
}
