package fsm

import "time"

// PointLimit is why the sets of a cluster get their points less often than its policy says.
type PointLimit string

// The limits. The API shows them.
const (
	LimitRate        PointLimit = "rate"         // see [PointPolicy].Rate
	LimitSlowStorage PointLimit = "slow_storage" // the driver's calls take too long
	LimitTrimBacklog PointLimit = "trim_backlog" // the member has slowed down, because removed snapshots pile up
	LimitFailures    PointLimit = "failures"     // the member has slowed down, because most points fail
)

// PointPace is what the member that takes the points of a cluster has measured.
type PointPace struct {
	// Snapshots is the cost of one point for each set whose disks change.
	Snapshots int `cbor:"1,keyasint,omitempty"`

	// Shortest is the shortest interval that the storage allows, and Limit is why. Both are zero while it keeps up.
	Shortest time.Duration `cbor:"2,keyasint,omitempty"`
	Limit    PointLimit    `cbor:"3,keyasint,omitempty"`
}

// PointPaceOf returns the last reported pace of a cluster. Without a report, each disk of the given sets counts as
// one snapshot.
func (s *State) PointPaceOf(cluster string, sets []PointSet) (pace PointPace) {
	if reported := s.ClusterPoints(cluster).Pace; reported != nil {
		return *reported
	}
	for i := range sets {
		if s.WantsPoints(&sets[i]) {
			pace.Snapshots += len(sets[i].Volumes)
		}
	}
	return pace
}

// AchievedPointInterval returns how often the sets of a cluster get a point at some pace. If that is less often
// than [State.PointInterval], it also returns why.
func (s *State) AchievedPointInterval(cluster string, pace PointPace) (time.Duration, PointLimit) {
	wanted := s.PointInterval(cluster)
	byRate := s.ClusterPoints(cluster).Policy.ShortestInterval(pace.Snapshots)
	switch {
	case pace.Shortest > max(wanted, byRate):
		return pace.Shortest, pace.Limit
	case byRate > wanted:
		return byRate, LimitRate
	}
	return wanted, ""
}

// ReportPointPace replaces the pace of a cluster. It is [ErrStale] once a failover has begun.
type ReportPointPace struct {
	Host  string    `cbor:"1,keyasint"`
	Epoch uint64    `cbor:"2,keyasint"`
	Pace  PointPace `cbor:"3,keyasint,omitzero"`
}

func (c ReportPointPace) service() string { return c.Host }

func (c ReportPointPace) apply(s *State, _ Meta) error {
	cl, err := s.clusterOfPointReport(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	record := s.ClusterPoints(cl.Name)
	record.Pace = &c.Pace
	s.clusterPoints.Set(cl.Name, &record)
	return nil
}

// notePointsWanted records that many sets of a cluster may have begun to wait for their first point.
func (s *State) notePointsWanted(cluster string, m Meta) {
	if !s.has(renewsPoints) {
		return
	}
	record := s.ClusterPoints(cluster)
	record.WantedAt = m.At
	s.clusterPoints.Set(cluster, &record)
}
