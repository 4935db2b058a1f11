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
		switch image.Remote.State {
		case cls.StateStarting, cls.StateStopping:
			stuck++
		case cls.StateStopped:
			finished++
		case cls.StateUnknown, cls.StateError, cls.StateSyncing, cls.StateReplaying:
			// The image is not primary there.
		}
	}
	return stuck > finished
}
