package fsm

// A switch writes no volumes, so it writes no messages for their owners either. Readers derive the
// messages from the record of the failover, and the state keeps only which of them are dismissed.

// MessageNumber orders the messages about a failover among the values of [Failure].Number.
func (f *Failover) MessageNumber() uint64 { return f.RequestedIn << failureBits }

// DismissFailoverMessages deletes a volume's messages about a failover and about all earlier ones.
type DismissFailoverMessages struct {
	VolumeID   string `cbor:"1,keyasint"`
	SwitchedAt Time   `cbor:"2,keyasint"` // of the failover
}

func (c DismissFailoverMessages) apply(s *State, _ Meta) error {
	// The empty Meta keeps UpdatedAt, because nothing changes that users see in the volume.
	return s.editVolumeWith(c.VolumeID, Meta{}, func(v, _ *Volume) error {
		s.skipFailoverMessages(v, c.SwitchedAt)
		return nil
	})
}
