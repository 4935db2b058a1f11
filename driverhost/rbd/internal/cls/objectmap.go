package cls

import "fmt"

// ObjectState is the entry of one data object in an [ObjectMap].
type ObjectState uint8

// Values of ObjectState.
const (
	ObjectAbsent  ObjectState = 0 // librbd does not read the object, even if it exists
	ObjectChanged ObjectState = 1 // it may exist, and may have changed since the previous snapshot
	ObjectPending ObjectState = 2 // it is being removed
	ObjectClean   ObjectState = 3 // it exists, and has not changed since the previous snapshot
)

const (
	featureObjectMap = 1 << 3
	// flagsInvalid are set while the object map, or its record of changes, needs a rebuild.
	flagsInvalid = 1<<0 | 1<<1

	stateBits     = 2
	statesPerByte = 8 / stateBits
)

// ObjectMap has the state of each data object of an image or a snapshot. The zero value stands
// for a missing or invalid map, and calls every object changed.
type ObjectMap struct {
	valid  bool
	count  uint64
	states []byte
}

// NewObjectMap returns a valid map with the given states.
func NewObjectMap(states ...ObjectState) ObjectMap {
	m := ObjectMap{valid: true, count: uint64(len(states))}
	m.states = make([]byte, bytesFor(m.count))
	for object, state := range states {
		m.states[object/statesPerByte] |= byte(state) << shiftOf(uint64(object))
	}
	return m
}

func bytesFor(objects uint64) uint64 { return (objects + statesPerByte - 1) / statesPerByte }

// shiftOf returns the position of an object in its byte. The first object has the highest bits.
func shiftOf(object uint64) uint64 { return (statesPerByte - 1 - object%statesPerByte) * stateBits }

// Valid reports whether the map can be trusted.
func (m ObjectMap) Valid() bool { return m.valid }

// Len returns the number of objects in a valid map.
func (m ObjectMap) Len() uint64 { return m.count }

// State returns the state of an object. Objects after the end of a valid map are absent.
func (m ObjectMap) State(object uint64) ObjectState {
	if !m.valid {
		return ObjectChanged
	}
	if object >= m.count {
		return ObjectAbsent
	}
	return ObjectState(m.states[object/statesPerByte]>>shiftOf(object)) & ObjectClean
}

// MayExist reports whether librbd would read an object.
func (m ObjectMap) MayExist(object uint64) bool { return m.State(object) != ObjectAbsent }

// HasMarks reports whether a valid map calls any object changed.
func (m ObjectMap) HasMarks() bool {
	for object := range m.count {
		if m.State(object) == ObjectChanged {
			return true
		}
	}
	return false
}

// ObjectMapName returns the name of the object that holds the map of a snapshot, or of [Head].
func ObjectMapName(imageID string, snapshot uint64) string {
	name := "rbd_object_map." + imageID
	if snapshot == Head {
		return name
	}
	return fmt.Sprintf("%s.%016x", name, snapshot)
}

// ObjectMap returns the map of a snapshot, or of [Head]. It returns the zero value if the image
// lacks the feature, or Ceph has flagged the map as invalid.
func (read Reader) ObjectMap(imageID string, snapshot uint64) (ObjectMap, error) {
	var b batch
	var features, flags uint64
	b.addFeatures(&features)
	b.addFlags(snapshot, &flags)
	if err := read.send(Header(imageID), b); err != nil {
		return ObjectMap{}, err
	}
	return read.loadObjectMap(imageID, snapshot, features, flags)
}

func (read Reader) loadObjectMap(imageID string, snapshot, features, flags uint64) (ObjectMap, error) {
	if features&featureObjectMap == 0 || flags&flagsInvalid != 0 {
		return ObjectMap{}, nil
	}
	var m ObjectMap
	if err := read.decode(ObjectMapName(imageID, snapshot), Call{"rbd", "object_map_load", nil}, m.decode); err != nil {
		return ObjectMap{}, err
	}
	return m, nil
}

func (m *ObjectMap) decode(d *decoder) {
	d.nested(func(header *decoder) {
		header.structure(1, func(fields *decoder) { m.count = fields.uint64() })
	})
	if m.count > uint64(len(d.data))*statesPerByte {
		d.err = errTruncated
		return
	}
	m.states = d.take(int(bytesFor(m.count)))
	m.valid = true
}

func (b *batch) addFeatures(features *uint64) {
	const readOnly = 1 // then no feature counts as incompatible
	b.add(Call{"rbd", "get_features", encoder{}.uint64(Head).uint8(readOnly)}, func(d *decoder) {
		*features = d.uint64()
		d.uint64() // those that a client must know
	})
}

func (b *batch) addFlags(snapshot uint64, flags *uint64) {
	b.add(Call{"rbd", "get_flags", encoder{}.uint64(snapshot)}, func(d *decoder) { *flags = d.uint64() })
}

// SetObjectStates returns the call that changes a range of an object map. The range excludes end.
func SetObjectStates(first, end uint64, state ObjectState) Call {
	const anyCurrentState = 0
	return Call{"rbd", "object_map_update", encoder{}.uint64(first).uint64(end).uint8(uint8(state)).uint8(anyCurrentState)}
}

// InvalidateObjectMap returns the call that flags the image's map as invalid in a [Header].
func InvalidateObjectMap() Call {
	return Call{"rbd", "set_flags", encoder{}.uint64(flagsInvalid).uint64(flagsInvalid).uint64(Head)}
}
