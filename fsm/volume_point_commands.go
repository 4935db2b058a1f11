package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// maxAwaitedPoints is how many points of a set may be on their way to the target. Further ones would only queue up.
const maxAwaitedPoints = 2

// CanTakePoint reports whether a volume, as [State.Volume] returns it, may be part of a new point.
func (v *Volume) CanTakePoint() bool {
	isLeaving := v.Status == StatusDeleting || v.Status == StatusUnmanaging || v.Status == StatusRetyping
	isCopying := v.Disk != nil && !v.hasDiskReplica()
	return v.Follows() && v.HasTenantData() && v.Blocked == 0 && !v.Partial && !isLeaving && !isCopying
}

// PointDueIn returns how long some volumes of a set can wait for their next point. A change of the volumes makes
// it due at once. It reports false while earlier points have yet to arrive.
func (s *State) PointDueIn(set *PointSet, volumes []string, now Time) (wait time.Duration, ok bool) {
	h := s.PointHistory(set.Cluster, set.ID)
	targets := s.PointTargets(set.Cluster, set.Site)
	var newest *Point
	awaited := 0
	for _, p := range slices.Backward(h.Points) {
		if p.Kept || s.currentDisks(&p) == 0 {
			continue
		}
		if newest == nil {
			newest = &p
		}
		if len(targets) == 0 || slices.ContainsFunc(targets, p.UsableAt) || awaited == maxAwaitedPoints {
			break
		}
		awaited++
	}

	switch {
	case awaited == maxAwaitedPoints:
		return 0, false
	case newest == nil:
		return -maxPointInterval, true
	}
	interval := s.PointInterval(set.Cluster)
	if !slices.Equal(newest.volumesOf(set, s.isCurrent), volumes) {
		interval = MinPointInterval
	}
	return interval - now.Sub(newest.At).Abs(), true // a clock that was set back must not stop the points
}

// PointTargets returns the sites that receive the points which are taken at a site of a cluster.
func (s *State) PointTargets(cluster, site string) []string {
	return slices.DeleteFunc(s.replicaSites(cluster), func(id string) bool { return id == site })
}

// NewPoint is a point that a member is about to take.
type NewPoint struct {
	Set     string   `cbor:"1,keyasint"`
	ID      string   `cbor:"2,keyasint"`
	Volumes []string `cbor:"3,keyasint,omitempty" items:"64"`
}

// BeginPoints records points before the driver takes them, so that whatever happens to a volume meanwhile also
// happens to its point. It skips a point that a volume no longer allows. It is [ErrStale] once a failover has begun.
type BeginPoints struct {
	Host   string     `cbor:"1,keyasint"`
	Epoch  uint64     `cbor:"2,keyasint"`
	At     Time       `cbor:"3,keyasint,omitempty"` // on the member's clock, like the lag
	Points []NewPoint `cbor:"4,keyasint,omitempty"`

	ShortOfSpace bool `cbor:"5,keyasint,omitempty"`
}

func (c BeginPoints) service() string { return c.Host }

func (c BeginPoints) apply(s *State, _ Meta) error {
	cl, err := s.clusterOfPointReport(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	record := s.ClusterPoints(cl.Name)
	record.Used = true
	record.ShortOfSpace = c.ShortOfSpace
	s.clusterPoints.Set(cl.Name, &record)

	for _, asked := range c.Points {
		h := s.PointHistory(cl.Name, asked.Set)
		disks, ok := s.disksForPoint(cl.Name, asked.Volumes)
		if !ok || h.indexOf(asked.ID) >= 0 || checkName("set", asked.Set) != nil {
			continue
		}

		// A set has one point at a time that is being taken. An earlier one is left over from a crash.
		next := h.edit()
		next.Points = s.withoutUntaken(next)
		next.Ended = false
		next.Points = append(next.Points, Point{
			ID: asked.ID, At: c.At, Clock: s.RetentionClock(), Disks: disks, Transient: c.ShortOfSpace || record.Policy.Hold,
		})
		s.putPointHistory(next)
	}
	return nil
}

// IsUntaken reports whether no site is known to have an ordinary point.
func (p Point) IsUntaken() bool { return len(p.Sites) == 0 && !p.Kept }

// IsListed reports whether operators see a point. They also see kept writes that no site is known to have any more,
// because a forced failover came before those had replicated.
func (h *PointHistory) IsListed(p *Point) bool {
	isBeingKept := h.Rollback.IsOpen() && h.Rollback.KeepAs == p.ID
	return !p.Discarded && (len(p.Sites) > 0 || (p.Kept && !isBeingKept))
}

// withoutUntaken returns the points of a history that some site has, or that are still needed.
func (s *State) withoutUntaken(h *PointHistory) []Point {
	return slices.DeleteFunc(slices.Clone(h.Points), func(p Point) bool { return s.IsLeftOver(h, &p) })
}

// IsLeftOver reports whether nothing needs an untaken point, unless a member is taking it.
func (s *State) IsLeftOver(h *PointHistory, p *Point) bool {
	return p.IsUntaken() && !s.isPointInUse(h, p)
}

// disksForPoint describes volumes for a new point. It reports false unless all can have one.
func (s *State) disksForPoint(cluster string, volumes []string) (disks []PointDisk, ok bool) {
	for _, id := range sortedSet(slices.Clone(volumes)) {
		v, _ := s.Volume(id)
		if v.ClusterName() != cluster || !v.CanTakePoint() {
			return nil, false
		}
		disks = append(disks, pointDiskOf(&v))
	}
	return disks, len(disks) > 0
}

// clusterOfPointReport returns the cluster of a member's report, or why the report is void. None counts during a
// failover, because the executor must find the points with which it began.
func (s *State) clusterOfPointReport(host string, epoch uint64) (*Cluster, error) {
	cl, err := s.clusterInEpoch(host, epoch)
	if err != nil {
		return nil, err
	}
	if !s.admitsLook(host, epoch) { //mutant:points-change-during-a-failover
		return nil, overtaken()
	}
	return cl, nil
}

// PointReport is what a member has found out about a point of a set. Without an ID, it only has the set's points thinned.
type PointReport struct {
	Set string `cbor:"1,keyasint"`
	ID  string `cbor:"2,keyasint,omitempty"`

	// Sites are those at which the point is usable. Without any, the point has failed, will never be usable
	// at a target, or has been removed after it was discarded.
	Sites   []string `cbor:"3,keyasint,omitempty"`
	Problem string   `cbor:"4,keyasint,omitempty" chars:"1024"` // why

	// Ended says that the set wants no further points, so a failover must not use its older ones.
	Ended bool `cbor:"5,keyasint,omitempty"`
}

// ReportPoints records the outcome of points, and drops those that are no longer needed. The member then removes
// them from the storage. Repeating it is harmless. It is [ErrStale] once a failover has begun.
type ReportPoints struct {
	Host    string        `cbor:"1,keyasint"`
	Epoch   uint64        `cbor:"2,keyasint"`
	Reports []PointReport `cbor:"3,keyasint,omitempty" items:"1000"`
}

func (c ReportPoints) service() string { return c.Host }

func (c ReportPoints) apply(s *State, _ Meta) error {
	cl, err := s.clusterOfPointReport(c.Host, c.Epoch)
	if err != nil {
		return err
	}

	for _, report := range c.Reports {
		h, ok := s.pointHistories.Get(tree.ChildKey(cl.Name, report.Set))
		if !ok {
			continue
		}

		next := h.edit()
		if report.Ended {
			next = h.outdated(everyVolume)
			next.Problem = ""
			next.Ended = true
		}

		s.recordPointReport(next, report)
		next.Points = s.neededPoints(next)
		s.putPointHistory(next)
	}
	return nil
}

// recordPointReport edits h, which must be a copy.
func (s *State) recordPointReport(h *PointHistory, report PointReport) {
	at := h.indexOf(report.ID)
	if at < 0 {
		return
	}
	p := &h.Points[at]
	known := s.BackendIDs(h.Cluster)
	sites := slices.DeleteFunc(slices.Clone(report.Sites), func(site string) bool { return !slices.Contains(known, site) })

	switch {
	case len(sites) > 0:
		p.Sites = sortedSet(append(sites, p.Sites...))
		if len(p.Sites) >= len(s.replicaSites(h.Cluster)) && !p.Kept {
			h.Problem = ""
		}
	case s.IsLeftOver(h, p), p.Discarded: //mutant:kept-writes-dropped-unasked
		h.Points = slices.Delete(h.Points, at, at+1)
		h.Problem = cmp.Or(report.Problem, h.Problem)
	case s.currentDisks(p) > 0:
		h.Problem = cmp.Or(report.Problem, h.Problem)
		if len(p.Sites) == 1 { // no other target has it either, but the history may keep it for its own site
			*p = p.outdated(everyVolume)
		}
	}
}
