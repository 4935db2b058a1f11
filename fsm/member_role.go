package fsm

// Role says whether a member may open its driver. A driver without active/active support is
// exclusive: it must run on one member at a time.
//
// While a cluster has an active member, all its other members are standbys. A member becomes a
// standby only when its driver cannot be working: it has just registered, has closed the driver,
// or cannot hold a lease (G23).
type Role string

// Values of Role.
const (
	RoleShared  Role = ""        // the driver supports active/active, or the member has not found out yet
	RoleActive  Role = "active"  // the only member that opens an exclusive driver
	RoleStandby Role = "standby" // holds a lease and runs hooks, but opens no driver
)

// IsStandby reports whether the member must leave the driver to another member.
func (v *Service) IsStandby() bool { return v.Role == RoleStandby }

// standbyReason returns nil unless the member is a standby.
func (v *Service) standbyReason() *Refusal {
	if !v.IsStandby() {
		return nil
	}
	return refuseField(ErrConflict, ServiceIsStandby, "host", v.Host)
}

// HasMemberInRole reports whether any member of a cluster has a role.
func (s *State) HasMemberInRole(cluster string, role Role) bool {
	for svc := range s.Members(cluster) {
		if svc.Role == role {
			return true
		}
	}
	return false
}

// ReportDriverMode reports whether a member's driver is exclusive. The member must have closed the
// driver. The command is [ErrStale] if the member's role already reflects the report.
//
// A member with an exclusive driver becomes a standby, and the last one to report becomes active. If
// the active member finds that an upgraded driver supports active/active, all members share it again.
type ReportDriverMode struct {
	Host      string `cbor:"1,keyasint"`
	Exclusive bool   `cbor:"2,keyasint,omitempty"`
}

func (c ReportDriverMode) service() string { return c.Host }

func (c ReportDriverMode) apply(s *State, m Meta) error {
	svc, ok := s.Service(c.Host)
	switch {
	case !ok:
		return serviceNotFound(c.Host)
	case c.Exclusive && svc.Role == RoleShared:
		s.makeStandby(svc, m)
		s.activateIfVacant(c.Host, m)
	case !c.Exclusive && svc.Role == RoleActive:
		s.setMembers(svc.ClusterName(), m, func(v *Service) { v.Role = RoleShared })
	default:
		return overtaken()
	}
	return nil
}

// TakeOver makes From a standby, and then activates the standby To if only standbys are left. From is
// empty if that is so already. The leader commits the command only while From cannot hold a lease.
type TakeOver struct {
	From string `cbor:"1,keyasint,omitempty"`
	To   string `cbor:"2,keyasint"`
	Term uint64 `cbor:"3,keyasint"`

	// Unable says that From is not lost but cannot work, so the leader must first let its lease expire.
	Unable bool `cbor:"4,keyasint,omitempty"`
}

func (c TakeOver) apply(s *State, m Meta) error {
	to, _ := s.Service(c.To)
	if !to.IsStandby() || c.Term != m.Term {
		return overtaken()
	}
	if err := s.refuseStuck(to.ClusterName()); err != nil {
		return err
	}
	if c.From != "" {
		from, _ := s.Service(c.From)
		if from.IsStandby() || from.ClusterName() != to.ClusterName() {
			return overtaken()
		}
		s.makeStandby(from, m)
	}
	s.activateIfVacant(c.To, m)
	return nil
}

// makeStandby also forgets the member's locks and what its driver has said about the active site. The
// driver's capabilities stay, because the next active member may take a while to report them.
func (s *State) makeStandby(svc Service, m Meta) {
	svc.Role = RoleStandby
	svc.Reported.ActiveBackendID = ""
	svc.Reported.Error = ""
	svc.Reported.Serving = false
	if svc.DisabledReason == ReasonDriverError {
		cl, _ := s.Cluster(svc.ClusterName())
		svc.Disabled, svc.DisabledReason = cl.disablesMembers()
	}
	s.putService(&svc, m)
	s.dropLocks(svc.Host)
}

// activateIfVacant activates a standby, unless a driver may be running on another member.
func (s *State) activateIfVacant(host string, m Meta) {
	svc, _ := s.Service(host)
	for member := range s.Members(svc.ClusterName()) {
		if !member.IsStandby() || member.Stuck { //mutant:two-active-members
			return
		}
	}
	svc.Role = RoleActive
	s.putService(&svc, m)
}
