package fsm

import (
	"cmp"
	"unicode/utf8"
)

// MaxServiceError is the maximum length of a service's error, in bytes.
const MaxServiceError = 1024

// ReportServiceError reports that a service has no driver that works on the storage, and
// why. An empty Error reports that a driver works again. Meanwhile the service executes
// no failover and gets no new volumes. Repeating the command is harmless.
//
// A driver that is open but cannot work with the active site reports that by
// [MemberSwitched] instead. It may be the driver that promotes another site.
type ReportServiceError struct {
	Host  string `cbor:"1,keyasint"`
	Error string `cbor:"2,keyasint,omitempty" chars:"4096"`
}

func (c ReportServiceError) service() string { return c.Host }

func (c ReportServiceError) apply(s *State, m Meta) error {
	old, ok := s.services.Get(c.Host)
	switch {
	case !ok:
		return serviceNotFound(c.Host)
	case len(c.Error) > MaxServiceError || !utf8.ValidString(c.Error):
		return refuseField(ErrInvalid, ServiceErrorInvalid, "error", len(c.Error), MaxServiceError)
	case old.Error == c.Error:
		return nil
	}
	svc := new(*old)
	svc.Error = c.Error
	s.putService(svc, m)
	return nil
}

// Broken returns why the service has no working driver: it cannot be opened, the
// remains of an old one cannot be killed, or the service is a standby. The result is nil
// for a service that may execute a failover.
func (v *Service) Broken() *Refusal {
	return cmp.Or(v.StuckReason(), driverError(v.Error), v.standbyReason())
}

// CannotWork returns why the service cannot work with its cluster's active site: it is
// broken, or its driver refuses that site. The result is nil for a service that may get
// new volumes once it is up.
func (v *Service) CannotWork(cl *Cluster) *Refusal {
	if v.Reported.Epoch == cl.Epoch {
		return cmp.Or(v.Broken(), driverError(v.Reported.Error)) //mutant:volumes-for-a-member-without-a-driver
	}
	return v.Broken()
}

// givesUp reports whether another member should do what the service owes. The service
// cannot work, and no driver call of it is running or can begin. A service that serves in
// spite of its error keeps its work, and so does a stuck one.
func (v *Service) givesUp(cl *Cluster) bool {
	return !v.Stuck && v.CannotWork(cl) != nil && (v.Error != "" || !v.Reported.Serving) //mutant:moved-while-served
}
