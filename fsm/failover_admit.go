package fsm

// Call is a kind of driver call that must pass the gate.
type Call uint8

// The kinds of calls.
const (
	CallVolume  Call = iota + 1 // creates, deletes, extends or snapshots something
	CallFreeze                  // tells the driver of a freeze or thaw
	CallLook                    // reads from the active site and changes nothing
	CallOldSite                 // closes or resynchronises a site that is not active; a freeze does not delay it
)

// Admit returns nil if the driver of host may make this call now, and otherwise the
// reason why not. Told is the epoch that the running driver process was last told. The
// gate asks again for every call, because a remembered answer could be outdated. The gate
// checks the lease itself.
func (s *State) Admit(host string, told uint64, call Call) error {
	svc, ok := s.services.Get(host)
	if !ok {
		return ErrNotFound
	}
	cl, ok := s.clusters.Get(svc.ClusterName())
	if !ok {
		return ErrNotFound
	}

	// A failover closes the gate until its switch is committed.
	if f, ok := s.unfinished(cl.Name); ok && f.Phase != Switching { //mutant:gate-open-while-draining
		return ErrFailingOver
	}
	if _, ahead := s.Ahead(cl.Name); ahead { //mutant:ahead-admitted
		return ErrAhead
	}

	switch {
	case s.Resting(), s.move.Phase == MoveChecking && call != CallLook:
		return ErrMoving
	case cl.Held:
		return ErrHeld
	case svc.IsStandby():
		return svc.standbyReason()
	case told != cl.Epoch: //mutant:epoch-not-compared
		return ErrBehind
	case cl.Survey.AskedIn != 0:
		return ErrBehind
	case cl.Frozen && call == CallVolume:
		return ErrFrozen
	}
	return s.admitStorage(svc, cl)
}
