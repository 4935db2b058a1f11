package worker

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// volumeOf describes one of many volumes to a driver.
func volumeOf(v fsm.Volume) driverhost.Volume {
	return driverhost.Volume{
		ID: v.ID, Name: v.Name, SizeGiB: v.Size, Replicated: v.Replicated, ProviderID: v.ProviderID,
		ProviderLocation: v.ProviderLocation, ReplicationDriverData: v.ReplicationDriverData,
		Group: v.ReplicaGroup, Site: v.Site, Rewriting: v.Copying && v.Partial, NameID: v.NameID, Pool: v.Pool,
		Deleting: v.Status == fsm.StatusDeleting, Disk: v.Disk != nil,
	}
}

// listed describes one of many volumes, which may have missed a failover.
func listed(s *fsm.State, v fsm.Volume) driverhost.Volume {
	out := volumeOf(v)
	out.Missed = v.Missed()
	if out.Missed {
		out.Site, _ = s.LostAt(v.ID)
	}
	return out
}

// divide returns the volumes that a failover promotes, and those that it leaves at their sites (G17). A
// completion has the volumes that are open already in neither list.
func divide(s *fsm.State, f *fsm.Failover) (volumes, others []driverhost.Volume) {
	cluster := f.Cluster
	group := f.Group
	if group == "" {
		volumes = make([]driverhost.Volume, 0, s.VolumesIn(cluster)) // growing by steps copies a large list five times
		for v := range s.UnreplicatedVolumes(cluster) {
			if v.ReplicationStatus != "" { // it is on the storage
				others = append(others, volumeOf(v))
			}
		}
	}

	for v := range s.PromotedVolumes(cluster, group) {
		if f.Completes && !v.Missed() {
			continue
		}
		one := listed(s, v)
		// An older log format records no site.
		promoted := s.Promotes(f, &v) && (v.BackendID != "" || one.Site == f.Target)
		if one.Missed && !promoted { //mutant:missed-volume-promoted-elsewhere
			others = append(others, one)
		} else {
			volumes = append(volumes, one)
		}
	}
	return volumes, others
}

// following returns the volumes that are at the active site, and those that have missed it.
func following(volumes []driverhost.Volume) (active, missed []driverhost.Volume) {
	if !slices.ContainsFunc(volumes, func(v driverhost.Volume) bool { return v.Missed }) {
		return volumes, nil
	}
	for _, v := range volumes {
		if v.Missed {
			missed = append(missed, v)
		} else {
			active = append(active, v)
		}
	}
	return active, missed
}

// describer describes the records of a state to one driver.
type describer struct {
	*fsm.State

	whole  bool                       // the driver wants details
	reveal func(sealed string) string // only with whole
}

// describer returns a describer of the present state. It leaves out a secret whose key is
// missing, because no failover may wait for a key.
func (rc *recordConverter) describer(ctx context.Context, driver driverhost.Driver) describer {
	d := rc.wholeDescriber(ctx)
	d.whole = driver.Capabilities().Whole
	return d
}

// wholeDescriber is like describer, for a driver that wants details.
func (rc *recordConverter) wholeDescriber(ctx context.Context) describer {
	return describer{rc.cfg.State.Applied(), true, func(sealed string) string {
		secret, _ := rc.unseal(ctx, sealed) // the sealer logs a missing key
		return secret
	}}
}

// volume describes a volume with everything that a call for one volume carries.
func (d describer) volume(v fsm.Volume) driverhost.Volume {
	out := volumeOf(v)
	d.fill(&out, &v)
	return out
}

func (d describer) fill(out *driverhost.Volume, v *fsm.Volume) {
	out.Type = typeOf(d.State, v.VolumeType)
	out.Metadata = mapOf(v.Metadata)
	out.Multiattach = v.Multiattach
	out.Status = string(cmp.Or(v.PreviousStatus, v.Status)) // as before the operation
	if d.whole {
		out.Details = d.details(v)
	}
}

// complete adds what lists omit, if the driver wants it.
func (d describer) complete(list []driverhost.Volume) {
	for i := 0; d.whole && i < len(list); i++ { //mutant:failover-without-types
		if v, ok := d.Volume(list[i].ID); ok {
			d.fill(&list[i], &v)
		}
	}
}

func typeOf(s *fsm.State, name string) driverhost.VolumeType {
	t, ok := s.VolumeType(name)
	if !ok {
		return driverhost.VolumeType{Name: name} // the default type may have no record
	}
	out := driverhost.VolumeType{ID: t.ID, Name: t.Name, ExtraSpecs: mapOf(t.ExtraSpecs)}
	if qos, ok := s.QoSOfType(t.ID); ok && qos.Consumer != fsm.ConsumerFrontEnd {
		out.QoS = mapOf(qos.Specs)
	}
	return out
}

func mapOf(pairs []fsm.KeyValue) map[string]string {
	if len(pairs) == 0 {
		return nil
	}
	out := make(map[string]string, len(pairs))
	for _, p := range pairs {
		out[p.Key] = p.Value
	}
	return out
}

// snapshot describes a snapshot. One that was deleted meanwhile has only its id.
func (d describer) snapshot(id string) driverhost.Snapshot {
	sn, _ := d.Snapshot(id)
	v, _ := d.Volume(sn.VolumeID)
	out := driverhost.Snapshot{
		ID:               id,
		Name:             sn.Name,
		SizeGiB:          sn.Size,
		ProviderID:       sn.ProviderID,
		ProviderLocation: sn.ProviderLocation,
		Volume:           d.volume(v),
	}
	if d.whole {
		out.Details = snapshotDetails(&sn)
	}
	return out
}

func (d describer) snapshots(ids []string) []driverhost.Snapshot {
	var out []driverhost.Snapshot
	for _, id := range ids {
		out = append(out, d.snapshot(id))
	}
	return out
}
