package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// maxLostHosts is the bound of [RunOptions.LostHosts].
const maxLostHosts = 1000

// AmendRun gives an open run what an operator has learned since it began. The runs of the clusters that
// leave the site with it get the same, because one of them moves the servers of all. Blocked and failed
// servers get another try, unless the run has stopped and waits for [RetryRun].
// Repeating the command is harmless.
type AmendRun struct {
	ID string `cbor:"1,keyasint,omitempty"`

	// These add to the fields of [RunOptions] with the same names.
	LostHosts       []string `cbor:"2,keyasint,omitempty" items:"1000"`
	HostsOff        bool     `cbor:"3,keyasint,omitempty"`
	OldDisksRemoved bool     `cbor:"4,keyasint,omitempty"`
}

// RunToAmend returns the run of a cluster that works on servers, if [FollowServers] cannot replace it.
func (s *State) RunToAmend(cluster string) (Run, bool) {
	r, open := s.OpenRun(cluster)
	return r, open && r.recoversServers() && !r.isReplaceable()
}

// recoversServers reports whether the run has servers, and has neither ended nor been given up.
func (r *Run) recoversServers() bool {
	return r.Options.Servers && r.Outcome == "" && !r.State.Terminal()
}

func (c AmendRun) apply(s *State, m Meta) error {
	r, ok := s.Run(c.ID)
	switch {
	case !ok:
		return refuseField(ErrNotFound, RunNotFound, "run", c.ID)
	case !r.Options.Servers:
		return refuse(ErrInvalid, RunWithoutServers)
	case r.Outcome != "":
		return refuseField(ErrConflict, RunEnded, "run", c.ID, r.Outcome)
	case r.State.Terminal():
		return refuseField(ErrConflict, RunEnded, "run", c.ID, r.State)
	}

	// Check all runs before the first change.
	var amended []*Run
	for other := range tree.Values(s.liveRuns) {
		together := slices.Contains(r.Options.With, other.Cluster) && slices.Contains(other.Options.With, r.Cluster)
		if other.ID != r.ID && (!together || !other.recoversServers()) {
			continue
		}
		next := c.amend(&other)
		if count := len(next.Options.LostHosts); count > maxLostHosts {
			return refuseField(ErrTooLarge, TooManyItems, "lost_hosts", count, maxLostHosts)
		}
		amended = append(amended, next)
	}
	for _, next := range amended {
		s.putRun(next, m)
	}
	return nil
}

// amend returns a changed copy of a run.
func (c AmendRun) amend(old *Run) *Run {
	r := old.edit()
	r.Options.LostHosts = union(r.Options.LostHosts, c.LostHosts)
	r.Options.HostsOff = r.Options.HostsOff || c.HostsOff
	r.Options.OldDisksRemoved = r.Options.OldDisksRemoved || c.OldDisksRemoved
	isRepetition := old.Options.Declares(r.Options)
	if isRepetition || r.State == RunStopped { // a stopped run must keep showing why
		return r
	}
	r.resetServersForRetry()
	return r
}

// Declares reports whether the options say all that others do about lost hosts and old disks.
func (o RunOptions) Declares(other RunOptions) bool {
	isNew := func(host string) bool { return !slices.Contains(o.LostHosts, host) }
	switch {
	case other.HostsOff && !o.HostsOff, other.OldDisksRemoved && !o.OldDisksRemoved:
		return false
	default:
		return !slices.ContainsFunc(other.LostHosts, isNew)
	}
}
