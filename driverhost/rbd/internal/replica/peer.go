package replica

import "github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"

// PeerLostItsCluster reports whether the other site's mirror daemon runs, but cannot read its own pool.
//
// Every 30 seconds, that daemon starts to replay each image, reads that its own is the primary one,
// and stops again. Without its cluster, it stays in the middle of that cycle, and keeps reporting so.
func PeerLostItsCluster(images []cls.MirroredImage) bool {
	stuck := 0
	finished := 0
	for _, image := range images {
		if !image.Remote.Up {
			continue
		}
		if inTransition(image.Remote.State) {
			stuck++
		}
		if image.Remote.State == cls.StateStopped {
			finished++
		}
	}
	return stuck > finished
}

// PeerReportsNoPrimary reports whether the other site's mirror daemon runs, but reports no image
// in the cycle that [PeerLostItsCluster] observes. They may all be mirrored in the other direction.
func PeerReportsNoPrimary(images []cls.MirroredImage) bool {
	runs := false
	for _, image := range images {
		if !image.Remote.Up {
			continue
		}
		if inTransition(image.Remote.State) || image.Remote.State == cls.StateStopped {
			return false
		}
		runs = true
	}
	return runs
}

// DaemonStates is what the mirror daemons of both sites have last concluded about an image.
type DaemonStates struct{ local, remote cls.State }

// Update returns the states after a new report. It ignores starting and stopping, because every
// primary image passes through both every 30 seconds.
func (s DaemonStates) Update(image cls.MirroredImage) DaemonStates {
	if !inTransition(image.Local.State) {
		s.local = image.Local.State
	}
	if !inTransition(image.Remote.State) {
		s.remote = image.Remote.State
	}
	return s
}

func inTransition(state cls.State) bool {
	return state == cls.StateStarting || state == cls.StateStopping
}
