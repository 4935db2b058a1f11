package fsm

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// Record is one thing that moves between Cinder and Lockstep. Exactly one field besides Shown is
// set. Use [EncodeRecords] to send it, because JSON leaves out secrets.
type Record struct {
	Backend       *Backend        `cbor:"1,keyasint,omitempty" json:",omitempty"`
	VolumeType    *VolumeType     `cbor:"2,keyasint,omitempty" json:",omitempty"`
	TypeAccess    *TypeAccess     `cbor:"3,keyasint,omitempty" json:",omitempty"`
	QoS           *QoS            `cbor:"4,keyasint,omitempty" json:",omitempty"`
	DefaultType   *ProjectDefault `cbor:"5,keyasint,omitempty" json:",omitempty"` // for all projects with [DefaultQuota]
	Quota         *Quota          `cbor:"6,keyasint,omitempty" json:",omitempty"`
	GroupType     *GroupType      `cbor:"7,keyasint,omitempty" json:",omitempty"`
	Group         *Group          `cbor:"8,keyasint,omitempty" json:",omitempty"`
	GroupSnapshot *GroupSnapshot  `cbor:"9,keyasint,omitempty" json:",omitempty"`
	Volume        *Volume         `cbor:"10,keyasint,omitempty" json:",omitempty"` // as stored: without the effect of a failover
	Snapshot      *Snapshot       `cbor:"11,keyasint,omitempty" json:",omitempty"`
	Attachment    *Attachment     `cbor:"12,keyasint,omitempty" json:",omitempty"`
	Transfer      *Transfer       `cbor:"13,keyasint,omitempty" json:",omitempty"`
	Initiator     *Initiator      `cbor:"14,keyasint,omitempty" json:",omitempty"`
	Backup        *VolumeBackup   `cbor:"16,keyasint,omitempty" json:",omitempty" since:"4"`

	Shown *Shown `cbor:"15,keyasint,omitempty" json:",omitempty"` // only in an export; no hash covers it
}

// Backend is what Cinder and Lockstep both know about a cluster.
type Backend struct {
	Cluster        string `cbor:"1,keyasint"`
	Site           string `cbor:"2,keyasint"`           // the active backend id
	Disabled       bool   `cbor:"3,keyasint,omitempty"` // by an operator
	DisabledReason string `cbor:"4,keyasint,omitempty"`
	Frozen         bool   `cbor:"5,keyasint,omitempty"`
	Enabled        bool   `cbor:"6,keyasint,omitempty"` // by an operator, although it has failed over
}

// Shown is what Lockstep derives for a backend, group, volume or snapshot, and Cinder stores.
type Shown struct {
	Status            VolumeStatus      `cbor:"1,keyasint,omitempty"`
	PreviousStatus    VolumeStatus      `cbor:"2,keyasint,omitempty"`
	ReplicationStatus ReplicationStatus `cbor:"3,keyasint,omitempty"`
	Site              string            `cbor:"4,keyasint,omitempty"`
	Zone              string            `cbor:"5,keyasint,omitempty"`
}

// RecordKey names a record.
type RecordKey struct {
	Kind RecordKind `cbor:"1,keyasint" json:"kind"`
	ID   string     `cbor:"2,keyasint" json:"id" chars:"511"` // two names, for access to a type and for an initiator
}

// Compare orders keys as [State.Records] does: by [RecordKinds], and then by id.
func (k RecordKey) Compare(other RecordKey) int {
	if k.Kind == other.Kind {
		return strings.Compare(k.ID, other.ID)
	}
	return cmp.Compare(k.Kind.rank(), other.Kind.rank())
}

// refusal says that the record is refused, and why.
func (k RecordKey) refusal(why error) *Refusal {
	cause, _ := errors.AsType[*Refusal](why)
	return refuseField(ErrInvalid, RecordRefused, "id", k.ID, k.Kind).because(cause)
}

// Key returns the key of the record. It is zero unless the record is of exactly one kind.
func (r Record) Key() (key RecordKey) {
	for i := range recordKinds {
		if id, is := recordKinds[i].id(r); is {
			if key.Kind != "" {
				return RecordKey{}
			}
			key = RecordKey{recordKinds[i].name, id}
		}
	}
	return key
}

// Size returns how many bytes the record takes in a log entry.
func (r Record) Size() int { return len(r.encoded()) }

func (r Record) encoded() []byte {
	encoded, _ := cbor.Marshal(&r) // only an unsupported type could fail
	return encoded
}

// WithSecrets returns a copy of the record whose secret, if it has one, has gone through change.
func (r Record) WithSecrets(change func(text string) (string, error)) (_ Record, err error) {
	switch {
	case r.Volume != nil && r.Volume.ProviderAuth != "":
		r.Volume = new(*r.Volume)
		r.Volume.ProviderAuth, err = change(r.Volume.ProviderAuth)
	case r.Attachment != nil && r.Attachment.Export.Info != "":
		r.Attachment = new(*r.Attachment)
		r.Attachment.Export.Info, err = change(r.Attachment.Export.Info)
	case r.Initiator != nil && r.Initiator.Data != "":
		r.Initiator = new(*r.Initiator)
		r.Initiator.Data, err = change(r.Initiator.Data)
	}
	return r, err
}

// EncodeRecords returns records as CBOR, with their secrets.
func EncodeRecords(records []Record) ([]byte, error) {
	encoded, err := cbor.Marshal(records)
	if err != nil {
		return nil, fmt.Errorf("encode records: %w", err)
	}
	return encoded, nil
}

// DecodeRecords is the inverse of [EncodeRecords]. It accepts any bytes, and returns [ErrInvalid]
// if it cannot read them.
func DecodeRecords(encoded []byte) (records []Record, err error) {
	if err := cbor.Unmarshal(encoded, &records); err != nil {
		return nil, fmt.Errorf("decode records: %w: %w", ErrInvalid, err)
	}
	return records, nil
}

// Records yields the records after a key, in the order of their keys and with sealed secrets. The
// zero key is before all. Until an import is opened, they are exactly as they were put.
func (s *State) Records(after RecordKey) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		more := true
		visit := func(r Record) bool {
			if !s.move.Phase.inward() {
				r.Shown = s.shownOf(r)
			}
			more = yield(r)
			return more
		}
		for i := max(after.Kind.rank(), 0); more && i < len(recordKinds); i++ {
			k := &recordKinds[i]
			from := ""
			if k.name == after.Kind {
				from = after.ID + "\x00"
			}
			k.ascend(s, from, visit)
		}
	}
}

func (s *State) shownOf(r Record) *Shown {
	switch {
	case r.Backend != nil:
		cl, _ := s.Cluster(r.Backend.Cluster)
		return &Shown{ReplicationStatus: cl.ReplicationStatus, Site: cl.ActiveBackendID, Zone: s.Zone(cl.Name, "")}
	case r.Group != nil:
		cl, _ := s.Cluster(r.Group.Cluster)
		return &Shown{
			Status:            VolumeStatus(r.Group.Status),
			ReplicationStatus: s.groupReplication(r.Group),
			Site:              cl.siteOf(r.Group).backend,
			Zone:              s.ZoneOfGroup(r.Group),
		}
	case r.GroupSnapshot != nil:
		gs, _ := s.GroupSnapshot(r.GroupSnapshot.ID)
		return &Shown{Status: gs.Status}
	case r.Volume != nil:
		v, _ := s.derive(r.Volume)
		return &Shown{
			Status:            v.Status,
			PreviousStatus:    v.PreviousStatus,
			ReplicationStatus: v.ReplicationStatus,
			Site:              v.Site,
			Zone:              s.ZoneOf(&v),
		}
	case r.Snapshot != nil:
		sn, _ := s.Snapshot(r.Snapshot.ID)
		return &Shown{Status: sn.Status}
	}
	return nil
}
