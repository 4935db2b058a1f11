package fsm

import "reflect"

// DecodeEarlier decodes an entry like the previous release, which reads no entry of the
// newest format.
func DecodeEarlier(entry []byte) (Meta, Command, error) { return decode(entry, newestFormat-1) }

// The tags of fields repeat these bounds.
const (
	MaxReference    = maxReference
	MaxGroupVolumes = maxGroupVolumes
	MaxLimits       = maxLimits
)

// OperationKinds returns the declared kinds, with the statuses that announce them.
func OperationKinds() map[OperationKind]VolumeStatus {
	all := map[OperationKind]VolumeStatus{}
	for k := range OperationKind(255) {
		if r := k.rules(); !reflect.ValueOf(r).IsZero() {
			all[k] = r.status
		}
	}
	return all
}

// Repeatable reports whether an operation is declared to outlast a recovery.
func Repeatable(op *Operation) bool { return op.hasFlag(repeatable) }
