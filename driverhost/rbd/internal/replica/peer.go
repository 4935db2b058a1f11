package replica

import (
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// SampleSize is how many images each site report reads. It keeps the cost of a report independent of the pool's size.
const SampleSize = 16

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

// NextSampleAfter returns the image id after which the next sample for [PeerLostItsCluster] begins.
// The given sample began after the id after.
//
// Only the peer's primary images show its loss, and a pool may have any number of others. So the
// sample moves through the pool until it has such an image, and then stays.
func NextSampleAfter(after string, sample []cls.MirroredImage) string {
	if slices.ContainsFunc(sample, isCheckedByPeer) {
		return after
	}
	if len(sample) < SampleSize {
		return ""
	}
	return sample[len(sample)-1].ID
}

// isCheckedByPeer reports whether an image is in the cycle that [PeerLostItsCluster] observes.
func isCheckedByPeer(image cls.MirroredImage) bool {
	state := image.Remote.State
	return image.Remote.Up && (inTransition(state) || state == cls.StateStopped)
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
