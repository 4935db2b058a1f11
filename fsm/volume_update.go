package fsm

// VolumeUpdate is what a driver reports about a volume or a snapshot. Empty fields leave
// the record unchanged, unless Clear names them. Snapshots have only the first two.
type VolumeUpdate struct {
	ProviderID                string `cbor:"11,keyasint,omitempty"`
	ProviderLocation          string `cbor:"12,keyasint,omitempty" chars:"4096"`
	ReplicationExtendedStatus string `cbor:"13,keyasint,omitempty" chars:"4096"`
	ReplicationDriverData     string `cbor:"14,keyasint,omitempty" chars:"4096"`
	Clear                     Fields `cbor:"15,keyasint,omitempty"`
	ProviderAuth              string `cbor:"16,keyasint,omitempty" json:"-" since:"3" chars:"4096"` // sealed
	ProviderData              string `cbor:"17,keyasint,omitempty" json:",omitempty" since:"3" chars:"4096"`
}

// Fields is a set of the fields that a driver reports.
type Fields uint8

// The fields that an update can clear. Values are stored: append only.
const (
	FieldProviderID Fields = 1 << iota
	FieldProviderLocation
	FieldReplicationExtendedStatus
	FieldReplicationDriverData
	FieldProviderAuth
	FieldProviderData
)

// set changes one field of a record, if the update says so.
func (u *VolumeUpdate) set(field *string, value string, name Fields) {
	if value != "" || u.Clear&name != 0 {
		*field = value
	}
}

func (v *Volume) update(u VolumeUpdate) {
	u.set(&v.ProviderID, u.ProviderID, FieldProviderID)
	u.set(&v.ProviderLocation, u.ProviderLocation, FieldProviderLocation)
	u.set(&v.ReplicationExtendedStatus, u.ReplicationExtendedStatus, FieldReplicationExtendedStatus)
	u.set(&v.ReplicationDriverData, u.ReplicationDriverData, FieldReplicationDriverData)
	u.set(&v.ProviderAuth, u.ProviderAuth, FieldProviderAuth)
	u.set(&v.ProviderData, u.ProviderData, FieldProviderData)
}
