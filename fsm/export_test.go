package fsm

// DecodeEarlier decodes an entry like the previous release, which reads no entry of the
// newest format.
func DecodeEarlier(entry []byte) (Meta, Command, error) { return decode(entry, newestFormat-1) }

// The tags of fields repeat these bounds.
const (
	MaxReference    = maxReference
	MaxGroupVolumes = maxGroupVolumes
	MaxLimits       = maxLimits
)
