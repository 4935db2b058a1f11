package fsm

// ReportStuck reports that a member cannot kill its driver's processes, or that they have
// ended after all. Stuck processes may work on the storage even after the lease has
// expired. Repeating the command is harmless.
//
// The state never treats such a member as gone or drained. No attempt of a failover
// begins, and the member keeps what it owes. Once its node is certainly powered off,
// deleting the service resolves this.
type ReportStuck struct {
	Host  string `cbor:"1,keyasint"`
	Stuck bool   `cbor:"2,keyasint,omitempty"`
}

func (c ReportStuck) service() string { return c.Host }

func (c ReportStuck) apply(s *State, m Meta) error {
	old, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	if old.Stuck == c.Stuck {
		return nil
	}
	svc := new(*old)
	svc.Stuck = c.Stuck
	s.putService(svc, m)
	if c.Stuck {
		s.driverStuck(svc)
	}
	return nil
}

// stuck returns the first member of a cluster whose driver processes cannot be killed.
func (s *State) stuck(cluster string) (Service, bool) {
	for svc := range s.Members(cluster) {
		if svc.Stuck {
			return svc, true
		}
	}
	return Service{}, false
}

// refuseStuck rejects a command that would let another member work on the storage.
func (s *State) refuseStuck(cluster string) error {
	svc, ok := s.stuck(cluster)
	if !ok {
		return nil
	}
	return svc.StuckReason()
}

// StuckReason says that the driver's processes cannot be killed. It returns nil for other
// members.
func (v *Service) StuckReason() *Refusal {
	if !v.Stuck {
		return nil
	}
	return refuseField(ErrConflict, ServiceStuck, "host", v.Host, v.Node)
}
