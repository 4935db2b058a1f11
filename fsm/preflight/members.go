package preflight

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// MemberStatus compares a member with the committed site of its cluster.
type MemberStatus string

// Values of MemberStatus.
const (
	Current MemberStatus = "current" // its driver knows the committed site
	Behind  MemberStatus = "behind"  // up, but its driver does not know the committed site yet
	Failing MemberStatus = "error"   // its driver fails to open or rejects the committed site
	Down    MemberStatus = "down"    // it has no lease
	Unknown MemberStatus = "unknown" // no leader can say whether it has a lease
	Stuck   MemberStatus = "stuck"   // its driver's processes cannot be killed
	Standby MemberStatus = "standby" // up, and opens its driver only if the active member fails
)

// StatusOf returns the status of a member. Live is as in [Evidence]. Without a leader the
// state may be old, so no member counts as current.
func StatusOf(state *fsm.State, cl *fsm.Cluster, svc *fsm.Service, live map[string]bool) MemberStatus {
	switch {
	case svc.Stuck:
		return Stuck
	case svc.Error != "", state.Foreign(svc.Host) != nil: // also if the member is down, because it explains why
		return Failing
	case live != nil && !live[svc.Host]:
		return Down
	case svc.IsStandby() && live == nil:
		return Unknown
	case svc.IsStandby():
		return Standby
	case state.Resting() && live != nil: // it owes nothing, and has no driver to tell
		return Current
	case ProblemOf(state, cl, svc) != nil:
		return Failing
	case svc.Reported.Epoch != cl.Epoch || svc.Reported.ActiveBackendID != cl.ActiveBackendID:
		return Behind
	case live == nil:
		return Unknown
	}
	return Current
}

// ProblemOf returns why a member cannot work on the committed site, or nil. It may have found
// a different storage, the storage may be ahead of the log, or its driver may have failed. Being
// a standby is not a problem.
func ProblemOf(state *fsm.State, cl *fsm.Cluster, svc *fsm.Service) *fsm.Refusal {
	problem := svc.CannotWork(cl)
	if problem != nil && problem.Reason == fsm.ServiceIsStandby {
		problem = nil
	}
	return cmp.Or(problem, state.Foreign(svc.Host), state.AheadReason(cl.Name))
}

// hasWorkingDriver reports whether a member has a driver, and that works on the cluster's own storage.
func hasWorkingDriver(state *fsm.State, svc *fsm.Service) bool {
	return svc.Broken() == nil && state.Foreign(svc.Host) == nil
}

// Members tells which members switch to the target.
type Members struct {
	All    int
	Absent Absentees
}

// Absentee is a member that would not switch to the target.
type Absentee struct {
	Host         string
	MemberStatus MemberStatus
}

// Absentees are sorted by host.
type Absentees []Absentee

// String lists each host with its condition.
func (all Absentees) String() string {
	list := make([]string, len(all))
	for i, a := range all {
		list[i] = fmt.Sprintf("%s (%s)", a.Host, a.MemberStatus)
	}
	return strings.Join(list, ", ")
}

func (m Members) warns() bool         { return len(m.Absent) > 0 }
func (m Members) fingerprint() string { return m.Absent.String() }

// checkMembers finds the members that would not switch. A member whose only problem is the active site is
// expected to switch, if the failover leaves that site.
func (s subject) checkMembers() Finding {
	cl := s.cluster()
	var found Members
	for svc := range s.state.Members(s.Cluster) {
		found.All++
		is := StatusOf(s.state, &cl, &svc, s.Live)
		recovers := is == Failing && s.To != cl.ActiveBackendID && hasWorkingDriver(s.state, &svc)
		if is != Current && is != Standby && !recovers {
			found.Absent = append(found.Absent, Absentee{svc.Host, is})
		}
	}
	return found
}
