package kit

// Detail is a part of an answer that a policy can hide. Its value is that policy.
type Detail string

// The details.
const (
	VolumeHost           Detail = "volume_extension:volume_host_attribute"
	VolumeProject        Detail = "volume_extension:volume_tenant_attribute"
	VolumeMigration      Detail = "volume_extension:volume_mig_status_attribute"
	VolumeImage          Detail = "volume_extension:volume_image_metadata:show"
	SnapshotExtensions   Detail = "volume_extension:extended_snapshot_attributes"
	TypeSpecs            Detail = "volume_extension:access_types_extra_specs"
	TypeSensitiveSpecs   Detail = "volume_extension:types_extra_specs:read_sensitive"
	TypeQoS              Detail = "volume_extension:access_types_qos_specs_id"
	TypeAccess           Detail = "volume_extension:volume_type_access"
	GroupProject         Detail = "group:group_project_attribute"
	GroupSnapshotProject Detail = "group:group_snapshot_project_attribute"
	GroupTypeSpecs       Detail = "group:access_group_types_specs"
	BackupOwner          Detail = "backup:backup_project_attribute"
	UsedLimits           Detail = "limits_extension:used_limits"
)

// verdict is what a policy has said about a detail.
type verdict struct {
	detail Detail
	shown  bool
}

// Shows reports whether the caller may see a detail. That depends on no record, so a list asks
// each policy once.
func (x *Exchange) Shows(d Detail) bool {
	for _, v := range x.verdicts {
		if v.detail == d {
			return v.shown
		}
	}
	shown := x.Allowed(string(d)) == nil //mutant:hidden-detail-shown
	x.verdicts = append(x.verdicts, verdict{d, shown})
	return shown
}
