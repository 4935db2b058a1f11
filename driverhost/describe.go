package driverhost

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/fsm"
)

// volumeOf describes one of many volumes to a driver.
func volumeOf(v fsm.Volume) Volume {
	return Volume{
		ID: v.ID, Name: v.Name, SizeGiB: v.Size, Replicated: v.Replicated, ProviderID: v.ProviderID,
		ProviderLocation: v.ProviderLocation, ReplicationDriverData: v.ReplicationDriverData,
		Group: v.ReplicaGroup, Site: v.Site,
	}
}

// listed describes one of many volumes, which may have missed a failover.
func listed(s *fsm.State, v fsm.Volume) Volume {
	out := volumeOf(v)
	if out.Missed = v.Missed(); out.Missed {
		out.Site, _ = s.LostAt(v.ID)
	}
	return out
}

// divide returns the volumes of a cluster or group that can be opened at a site, and the others.
// A volume that has missed a failover can be opened only where its newest data are (G17).
func divide(s *fsm.State, cluster, group, site string) (volumes, others []Volume) {
	if group == "" {
		volumes = make([]Volume, 0, s.VolumesIn(cluster)) // growing by steps copies a large list five times
		for v := range s.UnreplicatedVolumes(cluster) {
			if v.ReplicationStatus != "" { // it is on the storage
				others = append(others, volumeOf(v))
			}
		}
	}
	for v := range s.PromotedVolumes(cluster, group) {
		if one := listed(s, v); one.Missed && one.Site != site { //mutant:missed-volume-promoted-elsewhere
			others = append(others, one)
		} else {
			volumes = append(volumes, one)
		}
	}
	return volumes, others
}

// following returns the volumes that are at the active site, and those that have missed it.
func following(volumes []Volume) (active, missed []Volume) {
	if !slices.ContainsFunc(volumes, func(v Volume) bool { return v.Missed }) {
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

// wholeVolume describes a volume with everything that a call for one volume carries.
func wholeVolume(s *fsm.State, v fsm.Volume) Volume {
	out := volumeOf(v)
	out.Type, out.Metadata, out.Multiattach = typeOf(s, v.VolumeType), mapOf(v.Metadata), v.Multiattach
	out.Status = string(cmp.Or(v.PreviousStatus, v.Status)) // as before the operation
	return out
}

func typeOf(s *fsm.State, name string) VolumeType {
	t, ok := s.VolumeType(name)
	if !ok {
		return VolumeType{Name: name} // the default type may have no record
	}
	return VolumeType{ID: t.ID, Name: t.Name, ExtraSpecs: mapOf(t.ExtraSpecs)}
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

// snapshotOf describes a snapshot. One that was deleted meanwhile has only its id.
func snapshotOf(s *fsm.State, id string) Snapshot {
	sn, _ := s.Snapshot(id)
	v, _ := s.Volume(sn.VolumeID)
	return Snapshot{
		ID: id, Name: sn.Name, SizeGiB: sn.Size, ProviderID: sn.ProviderID, ProviderLocation: sn.ProviderLocation, Volume: wholeVolume(s, v),
	}
}

func snapshotsOf(s *fsm.State, ids []string) []Snapshot {
	var out []Snapshot
	for _, id := range ids {
		out = append(out, snapshotOf(s, id))
	}
	return out
}

// label prepares a short text of a driver for the log, which takes up to 255 characters.
func label(text string) string {
	const longest = 255 // bytes, so certainly no more characters
	return strings.ToValidUTF8(text[:min(len(text), longest)], "")
}

// updateOf converts a driver's update for the log, which takes only UTF-8.
func updateOf(u VolumeUpdate) fsm.VolumeUpdate {
	var out fsm.VolumeUpdate
	set := func(field, value *string, name fsm.Fields) {
		switch {
		case value == nil:
		case *value == "":
			out.Clear |= name
		default:
			*field = strings.ToValidUTF8(*value, string(utf8.RuneError))
		}
	}
	set(&out.ProviderID, u.ProviderID, fsm.FieldProviderID)
	set(&out.ProviderLocation, u.ProviderLocation, fsm.FieldProviderLocation)
	set(&out.ReplicationExtendedStatus, u.ReplicationExtendedStatus, fsm.FieldReplicationExtendedStatus)
	set(&out.ReplicationDriverData, u.ReplicationDriverData, fsm.FieldReplicationDriverData)
	return out
}
