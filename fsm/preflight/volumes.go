package preflight

import (
	"cmp"
	"fmt"
	"iter"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Volumes tells which volumes fail over to the target.
type Volumes struct {
	Follow       int     // they fail over
	Broken       int     // the driver reports their replica as broken, so it may be old or missing
	Uncopied     int     // newer than the last sync, so a forced failover may find no replica
	Unreplicated int     // they stay, because they are not replicated
	Missed       int     // they stay where an earlier failover has left them
	Unreadable   int     // they stay pending, because the target still cannot read them
	TakenAlong   []Group // they leave the site that has their newest data

	stalled bool // the target has stopped catching up
	forced  bool
}

// Group is a replication group that works at another site than its cluster.
type Group struct{ ID, Name, Site string }

// Stay returns how many volumes the failover would leave behind. Uncopied ones count only once
// the target has stopped catching up: in a busy cluster some volume is always new.
func (v Volumes) Stay() int {
	stay := v.Unreplicated + v.Missed + v.Unreadable
	if v.stalled {
		return stay + v.Uncopied
	}
	return stay
}

// A planned failover leaves no broken replica behind: it waits for the replica, or is refused.
func (v Volumes) warns() bool {
	return v.Stay() > 0 || len(v.TakenAlong) > 0 || (v.forced && v.Broken > 0)
}

func (v Volumes) fingerprint() string {
	if len(v.TakenAlong) == 0 {
		return fmt.Sprint(v.Stay())
	}
	return fmt.Sprint(v.Stay(), v.TakenAlong)
}

func (s subject) checkVolumes() Finding { return s.countVolumes() }

func (s subject) countVolumes() Volumes {
	cl := s.cluster()
	target := s.targetReplication()
	from := cmp.Or(target.Group.Site, cl.ActiveBackendID)
	broken, unnamedBroken := s.brokenReplicas()
	unreadable := s.unreadableAtTarget()

	found := Volumes{
		Unreplicated: s.countLeftBehind(),
		TakenAlong:   s.takenAlong(&cl),
		stalled:      target.stalled(),
		forced:       s.Mode == fsm.Forced,
	}

	for v := range s.state.PromotedVolumes(s.Cluster, s.Group) {
		switch {
		case !v.HasTenantData(): // an internal volume
		case s.Completes && !v.Missed(): // it is open already
		case s.missed(&v):
			found.Missed++
		case unreadable[v.ID]:
			found.Unreadable++
		case broken[v.ID]:
			found.Broken++
		case s.Mode == fsm.Forced && v.Site == from && target.mayLack(&v):
			found.Uncopied++
		default:
			found.Follow++
		}
	}

	// A shortened report does not say whether its further broken replicas belong to a group.
	if s.Group == "" {
		unnamedBroken = min(unnamedBroken, found.Follow)
		found.Broken += unnamedBroken
		found.Follow -= unnamedBroken
	}
	return found
}

// unreadableAtTarget returns the IDs of the volumes that a completion at the active site cannot read.
func (s subject) unreadableAtTarget() map[string]bool {
	if !s.Completes || s.To != s.cluster().ActiveBackendID {
		return nil
	}
	unreadable := map[string]bool{}
	for _, m := range s.Measured {
		for _, storageID := range m.Unreadable {
			if v, known := s.state.VolumeStoredAs(storageID); known && !s.stale(m) {
				unreadable[v.ID] = true
			}
		}
	}
	return unreadable
}

// missed reports whether a volume was left behind at another site than the target.
func (s subject) missed(v *fsm.Volume) bool {
	if !v.Missed() || (s.Mode == fsm.Forced && v.PendingAt == s.To) {
		return false
	}
	site, lost := s.state.LostAt(v.ID)
	return lost && site != s.To
}

// leftBehind yields the unreplicated volumes that the failover puts out of reach.
func (s subject) leftBehind() iter.Seq[fsm.FailedVolume] {
	if s.Group != "" || s.Completes {
		return func(func(fsm.FailedVolume) bool) {}
	}
	return s.state.LeftBehind(s.Cluster, s.To)
}

func (s subject) countLeftBehind() (n int) {
	for range s.leftBehind() {
		n++
	}
	return n
}

// takenAlong returns the groups with a site of their own that a failover of their cluster moves.
func (s subject) takenAlong(cl *fsm.Cluster) (moved []Group) {
	if s.Group != "" || (s.To == cl.ActiveBackendID && !cl.Held) {
		return nil
	}
	for at := range s.state.Moves(cl.Name, "") {
		if g, _ := s.state.Group(at.ID); at.From != cl.ActiveBackendID && at.From != s.To {
			moved = append(moved, Group{ID: g.ID, Name: g.Name, Site: at.From})
		}
	}
	return moved
}
