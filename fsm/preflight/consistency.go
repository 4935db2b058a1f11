package preflight

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Consistency tells which volumes belong together, but can recover to different moments.
type Consistency struct {
	Servers uint64      // see [fsm.State.InconsistentServers]
	Groups  []fsm.Group // see [fsm.State.InconsistentGroups]

	// Tears says that this failover can leave the disks of an instance at different moments, although no operator or owner chose that.
	Tears bool

	Skew     time.Duration // how far apart a forced failover can leave replicating volumes; negative if unknown
	Excluded int           // broken or syncing replicas, which can be further apart
}

func (c Consistency) warns() bool       { return len(c.Groups) > 0 || c.Tears }
func (Consistency) fingerprint() string { return "" }

func (s subject) checkConsistency() Finding {
	target := s.newestReplication()
	skew, _ := target.Lacks() // one replica may be current, and another a whole lag behind
	found := Consistency{
		Servers:  s.state.InconsistentServers(s.Cluster, s.Group, s.To, s.Moment),
		Groups:   s.state.InconsistentGroups(s.Cluster, s.Group),
		Skew:     skew,
		Excluded: target.Replicas.Excluded(),
	}
	if found.Servers == 0 && len(found.Groups) == 0 {
		return nil
	}

	found.Tears = s.Mode == fsm.Forced && slices.ContainsFunc(s.state.PointSets(s.Cluster), s.lacksPoint)

	// A disk that its instance's point lacks stays as new as it is.
	if points := s.forecastPoints(); points.Partial > 0 {
		found.Skew = points.Loss
	}
	return found
}

// lacksPoint reports whether the failover moves a set without the recovery point that it needs.
func (s subject) lacksPoint(set fsm.PointSet) bool {
	moves := set.Site != s.To && slices.ContainsFunc(set.Volumes, s.moves)
	return moves && s.state.PointCover(&set, s.To, s.Moment).Gap != ""
}
