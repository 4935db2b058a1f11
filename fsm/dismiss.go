package fsm

// DismissFailure takes a failure out of the messages for users. It still tells operators why its
// volume or snapshot is in error. A failure that is over already needs no change.
type DismissFailure struct {
	Number uint64 `cbor:"1,keyasint"`
}

func (c DismissFailure) apply(s *State, _ Meta) error { //nolint:unparam // as every command
	if f, ok := s.Failure(c.Number); ok {
		f.Dismissed = true
		s.putFailure(&f)
	}
	return nil
}
