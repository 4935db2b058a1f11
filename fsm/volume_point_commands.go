package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// maxAwaitedPoints is how many points of a set may be on their way to the target. Further ones would only queue up.
const maxAwaitedPoints = 2

// canTakePoint reports whether a volume, as [State.Volume] returns it, may be part of a new point.
func (s *State) canTakePoint(v *Volume) bool {
	isLeaving := v.Status == StatusDeleting || v.Status == StatusUnmanaging || v.Status == StatusRetyping
	isSetUp := v.Disk == nil || v.hasDiskReplica() || (v.awaitsFirstCopy() && s.has(protectsPoints)) //mutant:new-disk-waits-for-the-target
	return v.Follows() && v.HasTenantData() && v.Blocked == 0 && !v.Partial && !isLeaving && isSetUp
}

// abandonedChecks is how often in an interval a member looks whether a crashed guest has started again.
const abandonedChecks = 4

// NextPoint returns the volumes of a set's next point, and how long that or a renewal can wait. It returns no volumes
// if the set needs no point now. Replicating are the volumes whose replicas a new point would reach.
//
// A failover needs a point of only those, and no further one while earlier points have yet to arrive. A history needs
// a point of all disks, whatever the target does. If the two differ, they take turns.
func (s *State) NextPoint(set *PointSet, replicating []string, interval time.Duration, now Time) (volumes []string, wait time.Duration) {
	h := s.PointHistory(set.Cluster, set.ID)
	var forHistory, forTarget []string
	for _, id := range set.Volumes {
		v, _ := s.Volume(id)
		if !s.canTakePoint(&v) {
			continue
		}
		forHistory = append(forHistory, id)
		if slices.Contains(replicating, id) && !v.awaitsFirstCopy() {
			forTarget = append(forTarget, id)
		}
	}

	if s.ClusterPoints(set.Cluster).Policy.History == 0 { //mutant:history-waits-for-the-target
		if len(forTarget) < 2 || s.awaitedPoints(&h, set.Site) >= maxAwaitedPoints {
			return nil, 0
		}
		return forTarget, s.pointDueIn(&h, forTarget, interval, now)
	}

	if at := s.newestCurrent(&h); at >= 0 && len(forTarget) > 0 && len(forTarget) < len(forHistory) {
		wait = s.pointDueIn(&h, forTarget, interval/2, now)
		if s.hasPresentDisks(h.Cluster, &h.Points[at], forHistory) {
			return forTarget, s.pointDueIn(&h, forHistory, interval/2, now)
		}
		return forHistory, wait
	}
	return forHistory, s.pointDueIn(&h, forHistory, interval, now)
}

// pointDueIn returns how long some volumes can wait for their next point. Any change of the disks makes a point due
// within seconds.
func (s *State) pointDueIn(h *PointHistory, volumes []string, interval time.Duration, now Time) time.Duration {
	at := s.newestCurrent(h)
	if at < 0 {
		return -maxPointInterval
	}

	newest := &h.Points[at]
	age := now.Sub(max(newest.At, newest.RenewedAt)).Abs() // a clock that was set back must not stop the points
	switch {
	case !s.hasPresentDisks(h.Cluster, newest, volumes): //mutant:detach-brings-no-point
		if age >= MinPointInterval {
			return -maxPointInterval // ahead of the sets that are merely overdue
		}
		interval = MinPointInterval
	case newest.Unsaved > 0:
		interval = max(interval/abandonedChecks, MinPointInterval)
	}
	return interval - age
}

// isCurrentPoint reports whether a failover may return any disk to a point by itself, once it has arrived.
func (s *State) isCurrentPoint(p *Point) bool { return p.IsScheduled() && s.currentDisks(p) > 0 }

// newestCurrent returns the index of the newest current point of a history, or -1.
func (s *State) newestCurrent(h *PointHistory) int {
	for i := range slices.Backward(h.Points) {
		if s.isCurrentPoint(&h.Points[i]) {
			return i
		}
	}
	return -1
}

// awaitedPoints counts the current points that were taken at a site after the last one which a target has.
func (s *State) awaitedPoints(h *PointHistory, site string) (count int) {
	targets := s.PointTargets(h.Cluster, site)
	for _, p := range slices.Backward(h.Points) {
		if !s.isCurrentPoint(&p) {
			continue
		}
		if len(targets) == 0 || slices.ContainsFunc(targets, p.UsableAt) {
			break
		}
		count++
	}
	return count
}

// hasPresentDisks reports whether a new point of some volumes would have the same disks as a point.
func (s *State) hasPresentDisks(cluster string, p *Point, volumes []string) bool {
	disks, ok := s.disksForPoint(cluster, volumes)
	return ok && slices.Equal(p.Disks, disks)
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
	s.notePointSpace(cl.Name, c.ShortOfSpace)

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
		for i := range next.Points {
			next.Points[i].endAbandonment()
		}
		p := Point{ID: asked.ID, At: c.At, Clock: s.RetentionClock(), Disks: disks, Transient: true}
		s.admitToHistory(next, &p)
		next.Points = append(next.Points, p)
		s.putPointHistory(next)
	}
	return nil
}

// notePointSpace records that a cluster has points, and whether its storage is short of space.
func (s *State) notePointSpace(cluster string, isShort bool) {
	record := s.ClusterPoints(cluster)
	record.Used = true
	record.ShortOfSpace = isShort
	s.clusterPoints.Set(cluster, &record)
}

// admitToHistory lets a transient point join the history, if any may now.
func (s *State) admitToHistory(h *PointHistory, p *Point) {
	record := s.ClusterPoints(h.Cluster)
	if !p.Transient || record.ShortOfSpace {
		return
	}
	if !s.has(protectsPoints) {
		p.Transient = record.Policy.Hold
		return
	}

	// A migration began with the consent to lose the history.
	migrates := func(d PointDisk) bool { return s.isLeavingItsStorage(d.VolumeID) }
	p.Transient = s.RetentionClock() < h.PausedUntil || slices.ContainsFunc(p.Disks, migrates) //mutant:hold-ends-the-history
	p.JoinedOnHold = record.Policy.Hold
}

// isLeavingItsStorage reports whether a migration will delete the present snapshots of a volume, with its source.
func (s *State) isLeavingItsStorage(volume string) bool {
	mg, exists := s.migrations.Get(volume)
	return exists && !mg.Switched
}

// IsUntaken reports whether no site is known to have an ordinary point.
func (p Point) IsUntaken() bool { return len(p.Sites) == 0 && !p.Kept }

func (s *State) isAtAllSites(cluster string, p *Point) bool {
	return len(p.Sites) >= len(s.replicaSites(cluster))
}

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
		if v.ClusterName() != cluster || !s.canTakePoint(&v) {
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

	// Retained is [Point.UncheckedDisks] at the start of a check. One that began before Nova deleted a disk has
	// looked at its former replica.
	Retained []string `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"`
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
		next.dropSaves(s.isForgottenSave)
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

	switch isEqual := len(sites) > 1; {
	case isEqual:
		p.recordCheck(report.Retained, sites)
		p.Unfit = false
	case len(sites) == 0 && report.Problem != "":
		p.Unfit = s.has(protectsPoints)
	}

	switch {
	case len(sites) > 0:
		isNew := p.IsUntaken()
		p.Sites = sortedSet(append(sites, p.Sites...))
		if isNew {
			s.noteGapBefore(h, at)
		}
		if s.isAtAllSites(h.Cluster, p) && p.IsScheduled() {
			h.Problem = ""
		}
	case s.IsLeftOver(h, p), p.Discarded: //mutant:kept-writes-dropped-unasked
		h.Points = slices.Delete(h.Points, at, at+1)
		h.Problem = cmp.Or(report.Problem, h.Problem)
	case s.currentDisks(p) > 0 && p.Name == "":
		h.Problem = cmp.Or(report.Problem, h.Problem)
		if len(p.Sites) == 1 { // no other target has it either, but the history may keep it for its own site
			*p = p.outdated(everyVolume)
		}
	}
}
