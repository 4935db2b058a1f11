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

// The mirror daemon of each site greets the pool of the other, also while no image changes. The pool keeps the time in
// its record of that peer. librbd's C interface omits it, so the driver compares the stored records.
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

	// A daemon needs no storage to greet, so the greetings of one that has lost its cluster do not count.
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

// isUnanswered reports whether an error lacks any word of the cluster. A wrong key or a missing pool is an answer.
func isUnanswered(err error) bool {
	return errors.Is(err, errNoAnswer) || cephCode(err) == codeTimedOut
}

// isUnreachable is [driverhost.SiteReport].Silent for a read that has failed. A slow cluster answers after its report.
func (s *site) isUnreachable(err error) bool { return isUnanswered(err) && !s.isSlow() }

// isSlow reports whether the site has recently answered, but too late for its report.
func (s *site) isSlow() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.answeredLate) <= driverhost.SlowSite
}

func (s *site) noteLateAnswer(asked time.Time, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isUnanswered(err) && time.Since(asked) > answerWithin {
		s.answeredLate = time.Now()
	}
}
