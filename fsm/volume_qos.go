package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Consumer says who enforces a [QoS].
type Consumer string

// The consumers, with Cinder's names.
const (
	ConsumerFrontEnd Consumer = "front-end" // the hypervisor
	ConsumerBackEnd  Consumer = "back-end"  // the storage
	ConsumerBoth     Consumer = "both"
)

// QoS is a named set of limits for the volumes of some types: Cinder's QoS specs.
type QoS struct {
	ID        string     `cbor:"1,keyasint"`
	Name      string     `cbor:"2,keyasint"`
	Consumer  Consumer   `cbor:"3,keyasint"`
	Specs     []KeyValue `cbor:"4,keyasint,omitempty"`              // by key
	Types     []string   `cbor:"5,keyasint,omitempty" items:"1000"` // ids of volume types; each has at most one QoS
	Index     uint64     `cbor:"6,keyasint,omitempty"`              // its place in lists, see place
	UpdatedAt Time       `cbor:"7,keyasint,omitempty"`
	CreatedAt Time       `cbor:"8,keyasint,omitempty"`
}

// maxQoSTypes bounds the volume types of one QoS.
const maxQoSTypes = 1000

type qosTable struct {
	qos tree.Map[string, *QoS] // by id
}

func (t *qosTable) copyFrom(s *State) { t.qos = tree.Copy(s.qos) }

func (t *qosTable) sections(*State) []section {
	return []section{sectionOf(29, t.qos, func(q *QoS) { t.qos.Set(q.ID, q) })}
}

// AllQoS yields every QoS, by id.
func (s *State) AllQoS() iter.Seq[QoS] { return tree.Values(s.qos) }

// QoS returns the QoS with an id.
func (s *State) QoS(id string) (QoS, bool) { return deref(s.qos.Get(id)) }

// QoSOfType returns the QoS of the volume type with an id or a name.
func (s *State) QoSOfType(idOrName string) (QoS, bool) {
	t, _ := s.TypeNamed(idOrName)
	for q := range s.AllQoS() {
		if slices.Contains(q.Types, t.ID) {
			return q, true
		}
	}
	return QoS{}, false
}

// putQoS stores a QoS if it is valid.
func (s *State) putQoS(q *QoS) error {
	if err := q.check(); err != nil {
		return err
	}
	s.qos.Set(q.ID, q)
	return nil
}

func (q *QoS) check() error {
	consumers := []string{string(ConsumerFrontEnd), string(ConsumerBackEnd), string(ConsumerBoth)}
	switch {
	case !slices.Contains(consumers, string(q.Consumer)):
		return refuseField(ErrInvalid, QoSConsumerInvalid, "consumer", q.Consumer).allowing(consumers...)
	case len(q.Specs) > maxMetadata:
		return refuseField(ErrTooLarge, TooManyItems, "qos_specs", len(q.Specs), maxMetadata)
	case len(q.Types) > maxQoSTypes:
		return refuseField(ErrTooLarge, TooManyItems, "qos_associations", len(q.Types), maxQoSTypes)
	}
	return nil
}

func noQoS(id string) error { return refuseField(ErrNotFound, QoSNotFound, "id", id) }

// CreateQoS adds a QoS. Its name must be new. The default consumer is the storage.
type CreateQoS struct {
	ID       string     `cbor:"1,keyasint"`
	Name     string     `cbor:"2,keyasint"`
	Consumer Consumer   `cbor:"3,keyasint,omitempty"`
	Specs    []KeyValue `cbor:"4,keyasint,omitempty"`
}

func (c CreateQoS) apply(s *State, m Meta) error {
	if err := checkName("id", c.ID); err != nil {
		return err
	}
	for q := range s.AllQoS() {
		if q.ID == c.ID || q.Name == c.Name {
			return refuseField(ErrExists, QoSExists, "name", q.Name)
		}
	}
	return s.putQoS(&QoS{ID: c.ID, Name: c.Name, Consumer: cmp.Or(c.Consumer, ConsumerBackEnd), Specs: setPairs(nil, c.Specs), Index: s.place(m), CreatedAt: m.At})
}

// EditQoS sets and drops specs of a QoS. Volumes and connections that exist keep their limits.
type EditQoS struct {
	ID       string     `cbor:"1,keyasint"`
	Consumer Consumer   `cbor:"2,keyasint,omitempty"` // empty leaves it unchanged
	Set      []KeyValue `cbor:"3,keyasint,omitempty"`
	Drop     []string   `cbor:"4,keyasint,omitempty"` // keys that must exist
}

func (c EditQoS) apply(s *State, m Meta) error {
	q, ok := s.QoS(c.ID)
	if !ok {
		return noQoS(c.ID)
	}
	q.Consumer, q.Specs, q.UpdatedAt = cmp.Or(c.Consumer, q.Consumer), setPairs(q.Specs, c.Set), m.At
	for _, key := range c.Drop {
		at, ok := findPair(q.Specs, key)
		if !ok {
			return refuseField(ErrNotFound, QoSKeyNotFound, "keys", key, q.ID)
		}
		q.Specs = slices.Delete(q.Specs, at, at+1)
	}
	return s.putQoS(&q)
}

// DeleteQoS removes a QoS. The state rejects it while a volume type has it, unless Force is set.
type DeleteQoS struct {
	ID    string `cbor:"1,keyasint"`
	Force bool   `cbor:"2,keyasint,omitempty"`
}

func (c DeleteQoS) apply(s *State, _ Meta) error {
	q, ok := s.qos.Get(c.ID)
	if !ok {
		return noQoS(c.ID)
	}
	if len(q.Types) > 0 && !c.Force {
		return refuseField(ErrConflict, QoSInUse, "id", c.ID)
	}
	s.qos.Delete(c.ID)
	return nil
}

// AssociateQoS gives a QoS to a volume type that has no other.
type AssociateQoS struct {
	ID     string `cbor:"1,keyasint"`
	TypeID string `cbor:"2,keyasint"`
}

func (c AssociateQoS) apply(s *State, _ Meta) error {
	q, ok := s.QoS(c.ID)
	if !ok {
		return noQoS(c.ID)
	}
	if _, err := s.typeWithID(c.TypeID); err != nil || slices.Contains(q.Types, c.TypeID) {
		return err
	}
	if other, has := s.QoSOfType(c.TypeID); has {
		return refuseField(ErrConflict, VolumeTypeHasQoS, "volume_type", c.TypeID, other.ID)
	}
	q.Types = append(slices.Clone(q.Types), c.TypeID)
	return s.putQoS(&q)
}

// DisassociateQoS takes a QoS from a volume type, or from all types if it names none.
type DisassociateQoS struct {
	ID     string `cbor:"1,keyasint"`
	TypeID string `cbor:"2,keyasint,omitempty"`
}

func (c DisassociateQoS) apply(s *State, _ Meta) error {
	q, ok := s.QoS(c.ID)
	if !ok {
		return noQoS(c.ID)
	}
	s.disassociate(&q, c.TypeID)
	return nil
}

func (s *State) disassociate(q *QoS, typeID string) {
	q.Types = slices.DeleteFunc(slices.Clone(q.Types), func(id string) bool { return typeID == "" || id == typeID })
	s.qos.Set(q.ID, q)
}
