//go:build ceph

package rbd

import (
	"encoding/hex"
	"errors"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// The mirror daemon of each site pings the pool of the other, also while no image changes. The pool keeps
// the time of the last ping in its record of that peer. librbd's C interface omits that time, so the driver
// reports a hash of the stored records.
const (
	peerPrefix     = "mirror_peer_"
	heartbeatEvery = 30 * time.Second
	maxPeers       = 16
)

// heartbeat is [driverhost.SiteReport].Pulse. It is empty if the pool has no peer, or does not tell.
func (s *site) heartbeat(p *pool) string {
	peers, err := p.io.GetOmapValues(cls.MirroringObject, "", peerPrefix, maxPeers)
	if err != nil || len(peers) == 0 {
		return ""
	}

	// A daemon needs no storage to ping, so the pings of one that has lost its cluster do not count.
	images, err := s.sampleImages(p)
	if err != nil {
		return ""
	}
	if replica.PeerLostItsCluster(images) {
		return "stalled"
	}

	sum := fnv.New64a()
	_, _ = fmt.Fprint(sum, peers) // it sorts the keys, and never fails
	return hex.EncodeToString(sum.Sum(nil))
}

// sampleImages returns a few mirrored images, and chooses where the next call reads.
func (s *site) sampleImages(p *pool) ([]cls.MirroredImage, error) {
	s.mu.Lock()
	after := s.sampleAfter
	s.mu.Unlock()

	images, err := p.classes().MirroredImages(after, replica.SampleSize)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.sampleAfter = replica.NextSampleAfter(after, images)
	return images, nil
}

// isUnanswered reports whether an error is a timeout. A wrong key or a missing pool is an answer.
func isUnanswered(err error) bool {
	return errors.Is(err, errNoAnswer) || cephCode(err) == codeTimedOut
}

// isUnreachable is [driverhost.SiteReport].Silent for a read that has failed. A cluster that answers late
// is slow, and not unreachable.
func (s *site) isUnreachable(err error) bool { return isUnanswered(err) && !s.isSlow() }

// isSlow reports whether the site has recently answered, but too late for its report.
func (s *site) isSlow() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.answeredLate) <= driverhost.SlowSite
}

// noteLateAnswer records the time if a read that began at asked was answered, but after [answerWithin].
func (s *site) noteLateAnswer(asked time.Time, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isUnanswered(err) && time.Since(asked) > answerWithin {
		s.answeredLate = time.Now()
	}
}
