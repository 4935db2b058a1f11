package back

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Cinder's RBD driver notes an image's features before it changes them, and cannot retype a
// volume without the note. Lockstep's own driver makes none.
const (
	rbdBeforeMirroring   = `{"had_exclusive_lock":true,"had_journaling":true}`
	rbdBeforeMultiattach = `{"saved_features":61}` // Ceph's default
)

// cindersHash begins the hash of a transfer's key if Cinder has made it. Salt and hash follow.
const cindersHash = "hmac-sha1:"

// driverData is the ProviderData of the host of Cinder's drivers.
type driverData struct {
	Geometry      string            `json:"provider_geometry"`
	NameID        string            `json:"_name_id"`
	Pool          string            `json:"pool"`
	Metadata      map[string]string `json:"metadata"`
	AdminMetadata map[string]string `json:"admin_metadata"`
}

// parseDriverData also reports whether Cinder has a place for all of it.
func parseDriverData(text string) (d driverData, whole bool) {
	if text == "" {
		return d, true
	}
	in := json.NewDecoder(strings.NewReader(text))
	in.DisallowUnknownFields()
	err := in.Decode(&d)
	return d, err == nil
}

func (s *side) volumeRows(v *fsm.Volume, shown *fsm.Shown) []row {
	b := s.backends[v.ClusterName()]
	status := cmp.Or(shown.Status, v.Status)
	own, _ := parseDriverData(v.ProviderData)
	values := columns{
		"id": v.ID, "project_id": v.ProjectID, "user_id": v.UserID, "display_name": label(v.Name), "display_description": label(v.Description),
		"size": v.Size, "status": string(status), "attach_status": "detached", "migration_status": optional(v.MigrationStatus),
		"volume_type_id": s.typeIDs[typeName(v)], "snapshot_id": optional(v.SnapshotID), "source_volid": optional(v.SourceVolumeID),
		"group_id": optional(v.GroupID), "bootable": v.Bootable, "multiattach": v.Multiattach, "_name_id": optional(cmp.Or(own.NameID, v.NameID)),
		"provider_id": optional(v.ProviderID), "provider_location": optional(v.ProviderLocation), "provider_auth": optional(v.ProviderAuth),
		"provider_geometry": optional(own.Geometry), "replication_status": string(s.replication(v, shown)),
		"replication_extended_status": optional(v.ReplicationExtendedStatus), "replication_driver_data": optional(v.ReplicationDriverData),
		"service_uuid": optional(b.service.Text("uuid")), "created_at": v.CreatedAt, "updated_at": v.UpdatedAt, "encryption_key_id": optional(v.KeyID),
	}

	b.place(values, own.Pool)
	if s.attached[v.ID] {
		values["attach_status"] = "attached"
	}
	if status == fsm.StatusError && shown.PreviousStatus != "" {
		values["previous_status"] = string(shown.PreviousStatus)
	}

	if b.rbd && v.Replicated {
		values["replication_driver_data"] = cmp.Or(v.ReplicationDriverData, rbdBeforeMirroring)
	}
	if b.rbd && v.Multiattach {
		values["provider_location"] = cmp.Or(v.ProviderLocation, rbdBeforeMultiattach)
	}

	initial := columns{"use_quota": true, "scheduled_at": v.CreatedAt, "shared_targets": b.sharedTargets()}
	if !v.Uncreated {
		initial["launched_at"] = v.CreatedAt
	}
	return slices.Concat([]row{{"volumes", values, initial}},
		pairs("volume_metadata", "volume_id", v.ID, overlay(v.Metadata, own.Metadata)),
		pairs("volume_admin_metadata", "volume_id", v.ID, overlay(v.AdminMetadata, own.AdminMetadata)),
		imageRows("volume_id", v.ID, v.ImageMetadata))
}

// replication returns not-capable only as Cinder means it: for a volume that a failover has left.
func (s *side) replication(v *fsm.Volume, shown *fsm.Shown) fsm.ReplicationStatus {
	left := v.BackendID != "" && v.BackendID != s.site(v.ClusterName())
	if shown.ReplicationStatus == "" || shown.ReplicationStatus == fsm.ReplicationNotCapable && !left {
		return fsm.ReplicationDisabled
	}
	return shown.ReplicationStatus
}

// sharedTargets tells compute nodes how to lock. Without a volume to learn it from, they lock.
func (b backend) sharedTargets() any {
	switch {
	case b.sample.Null("id"):
		return !b.rbd
	case b.sample.Null("shared_targets"):
		return nil
	}
	return b.sample.Bool("shared_targets")
}

// overlay adds the driver's keys to those of the user, whose values win.
func overlay(users []fsm.KeyValue, drivers map[string]string) []fsm.KeyValue {
	all := slices.Clip(users)
	for _, key := range slices.Sorted(maps.Keys(drivers)) {
		if !slices.ContainsFunc(users, func(p fsm.KeyValue) bool { return p.Key == key }) {
			all = append(all, fsm.KeyValue{Key: key, Value: drivers[key]})
		}
	}
	return all
}

func imageRows(owner, id string, properties []fsm.Property) []row {
	rows := make([]row, len(properties))
	for i, p := range properties {
		rows[i] = row{table: "volume_glance_metadata", values: columns{owner: id, "key": p.Key, "value": p.Value}}
	}
	return rows
}

func (s *side) snapshotRows(sn *fsm.Snapshot, shown *fsm.Shown) []row {
	values := columns{
		"id": sn.ID, "volume_id": sn.VolumeID, "project_id": sn.ProjectID, "user_id": sn.UserID, "display_name": label(sn.Name),
		"display_description": label(sn.Description), "status": string(cmp.Or(shown.Status, sn.Status)), "progress": cmp.Or(sn.Progress, "100%"),
		"volume_size": sn.Size, "volume_type_id": s.typeIDs[typeName(s.volume(sn.VolumeID))], "group_snapshot_id": optional(sn.GroupSnapshotID),
		"provider_id": optional(sn.ProviderID), "provider_location": optional(sn.ProviderLocation), "created_at": sn.CreatedAt, "updated_at": sn.UpdatedAt,
		"encryption_key_id": optional(sn.KeyID),
	}
	if sn.Status == fsm.StatusError && !sn.Nominal { // it was never taken
		values["progress"] = cmp.Or(sn.Progress, "0%")
	}
	return slices.Concat([]row{{"snapshots", values, columns{"use_quota": true}}},
		pairs("snapshot_metadata", "snapshot_id", sn.ID, sn.Metadata), imageRows("snapshot_id", sn.ID, sn.ImageMetadata))
}

func transferRows(t *fsm.Transfer) []row {
	salt, hash, _ := strings.Cut(strings.TrimPrefix(t.KeyHash, cindersHash), ":")
	return []row{{table: "transfers", values: columns{
		"id": t.ID, "volume_id": t.VolumeID, "display_name": label(t.Name), "salt": salt, "crypt_hash": hash,
		"no_snapshots": t.NoSnapshots, "source_project_id": t.ProjectID, "accepted": false, "created_at": t.CreatedAt,
	}}}
}
