package fsm

import "slices"

// A fenced guard kills its guests, and nova-compute may then mark their instances as stopped. So the
// built-in fence records which instances ran. The record lasts until the host is readmitted, and serves
// every run that recovers one of them: those of other clusters, and those that an operator opens later.

const (
	// MaxRunningBatch is how many servers one [RecordRunningServers] can name.
	MaxRunningBatch = 1000

	maxRunningOfHost = 4096
)

// RunningServer is a server that Nova shows as running on a compute host.
type RunningServer struct {
	ID   string `cbor:"1,keyasint,omitempty"`
	Host string `cbor:"2,keyasint,omitempty"`
}

// RecordRunningServers adds to [Guard.Running]. Only the running attempt of a [GuardFence] may do that.
// It ignores the servers of hosts that are not fenced, except to correct the host of their disks.
type RecordRunningServers struct {
	Task    StepTask        `cbor:"1,keyasint,omitempty"`
	Servers []RunningServer `cbor:"2,keyasint,omitempty" items:"1000"`
}

func (c RecordRunningServers) service() string { return c.Task.Host }

func (c RecordRunningServers) apply(s *State, _ Meta) error {
	_, st, err := s.editStep(c.Task, StepRunning)
	if err != nil {
		return err
	}
	if !st.isGuardFence() {
		return c.Task.staleError()
	}

	for _, server := range c.Servers {
		if s.HasDisksElsewhere(server) {
			s.setDiskHost(server.ID, server.Host, "") //mutant:fence-misses-a-migrated-disk
		}

		g, _ := s.Guard(server.Host)
		at, recorded := slices.BinarySearch(g.Running, server.ID)
		if g.Mode != GuardFenced || recorded || len(g.Running) >= maxRunningOfHost {
			continue
		}
		g.Running = slices.Insert(slices.Clone(g.Running), at, server.ID)
		s.putGuard(&g)
	}
	return nil
}

// HasDisksElsewhere reports whether the records of a server's disks name another host, as after a recent migration.
func (s *State) HasDisksElsewhere(server RunningServer) bool {
	disks := s.DisksOf(server.ID)
	return len(disks) > 0 && server.Host != "" && disks[0].Disk.Owner.Host != server.Host
}

// ranBeforeFence reports whether a server ran on its host when the built-in fence began.
func (s *State) ranBeforeFence(v *RunServer) bool {
	g, _ := s.Guard(v.Host)
	_, recorded := slices.BinarySearch(g.Running, v.ID)
	return recorded
}
