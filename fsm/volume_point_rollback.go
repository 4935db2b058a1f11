package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// A rollback changes one volume after another, so an interrupted one leaves volumes from different moments. The
// log therefore records the rollback before the storage changes, and blocks each volume with [CauseRollback]
// until it has returned to the point. Any member that claims the record repeats the driver's call for the same
// point (G27).

// KeptPrefix begins the ID of each point with [Point].Kept. Drivers never remove those by themselves.
const KeptPrefix = "kept-"

// maxKeptPoints is how many points with kept writes a set may have before an operator's rollback is refused.
const maxKeptPoints = 16

// Rollback is the return of volumes to a recovery point. It never changes in place.
type Rollback struct {
	Point   string   `cbor:"1,keyasint"`
	KeepAs  string   `cbor:"2,keyasint"`           // the point that has the data from before
	Volumes []string `cbor:"3,keyasint,omitempty"` // that have yet to return; empty once it has ended
	Problem string   `cbor:"4,keyasint,omitempty"` // of the last try; after the end, why nothing was changed

	RequestedBy string `cbor:"5,keyasint,omitempty"`
	Failover    string `cbor:"6,keyasint,omitempty"` // that has begun it; empty for an operator's request
	Site        string `cbor:"7,keyasint,omitempty"` // the target of that failover

	// Needed says that the volumes may be inconsistent even if this rollback has changed nothing.
	Needed bool `cbor:"10,keyasint,omitempty"`

	// Staged are the volumes that an executor has returned at the site StagedAt, see [StageRollbacks].
	Staged   []string `cbor:"8,keyasint,omitempty"`
	StagedAt string   `cbor:"9,keyasint,omitempty"`

	// Shared says that any member may claim it. One that began before log format 8 belongs to the holder of [PointsLock].
	Shared bool   `cbor:"11,keyasint,omitempty" since:"8"`
	Lock   uint64 `cbor:"12,keyasint,omitempty" since:"8"` // of the last claim, until that reports
	Tries  uint64 `cbor:"13,keyasint,omitempty" since:"8"` // how often it was claimed

	// CountsFor is the failover whose switch has left its volumes blocked, until that has counted its end.
	CountsFor string `cbor:"14,keyasint,omitempty" since:"8"`

	// Interrupted are the volumes that had yet to return when a part of the log was lost, see [State.distrustPoints].
	Interrupted []string `cbor:"15,keyasint,omitempty" since:"8"`

	AsOf Time `cbor:"16,keyasint,omitempty" since:"8"` // the moment to which the volumes return

	Owner string `cbor:"17,keyasint,omitempty" json:",omitempty" since:"8"` // the project that has asked for it

	// Abandoned says that a requested rollback has released a volume that had not returned.
	Abandoned bool `cbor:"18,keyasint,omitempty" json:",omitempty" since:"8"`
}

// maker returns the maker of its kept writes.
func (r *Rollback) maker() PointMaker {
	if r.Failover != "" {
		return MadeByFailover
	}
	return makerOf(r.Owner)
}

// rollbackEnd is how the rollback of a set has ended.
type rollbackEnd uint8

const (
	rollbackReturned  rollbackEnd = iota
	rollbackUnchanged             // the volumes had the point's data already
	rollbackAbandoned             // a volume is in use without having returned
)

// IsOpen reports whether volumes have yet to return. The rollback may be nil.
func (r *Rollback) IsOpen() bool { return r != nil && len(r.Volumes) > 0 }

// HasFailed reports whether a try has failed, or several have ended without a report.
func (r *Rollback) HasFailed() bool { return r.Problem != "" || r.IsStuck() }

// RequestRollback returns the volumes of a set to one of its points. The caller must have made sure that no
// instance runs on them. Repeating it with the same KeepAs is harmless. It replaces a rollback that is stuck.
type RequestRollback struct {
	Cluster     string   `cbor:"1,keyasint"`
	Set         string   `cbor:"2,keyasint"`
	Point       string   `cbor:"3,keyasint"`
	Volumes     []string `cbor:"4,keyasint,omitempty" items:"64"` // as the operator was shown; see [State.ReturnableVolumes]
	KeepAs      string   `cbor:"5,keyasint"`                      // [KeptPrefix] and a UUID
	RequestedBy string   `cbor:"6,keyasint,omitempty"`

	Owner string `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // see [ownersCommand]
}

func (c RequestRollback) apply(s *State, m Meta) error {
	h := s.PointHistory(c.Cluster, c.Set)
	if h.indexOf(c.KeepAs) >= 0 && strings.HasPrefix(c.KeepAs, KeptPrefix) {
		return nil
	}
	if err := cmp.Or(c.check(s, &h), c.checkOwnersLimits(s)); err != nil {
		return err
	}
	r := &Rollback{Point: c.Point, KeepAs: c.KeepAs, Volumes: sortedSet(slices.Clone(c.Volumes)), RequestedBy: c.RequestedBy, Owner: c.Owner}
	r.Needed = slices.ContainsFunc(r.Volumes, func(id string) bool { return s.RefuseBlocked(id) != nil })

	// The volumes may have points under another ID too. No failover must undo the rollback with one of those.
	for _, id := range r.Volumes {
		for _, other := range s.PointHistoriesOf(id) {
			if other.key() != h.key() {
				s.putPointHistory(other.outdated(func(volume string) bool { return volume == id }))
			}
		}
	}
	s.beginRollback(&h, r, 0, m.At, m)
	if c.Owner != "" {
		s.noteRequestedPoint(c.Cluster)
	}
	return nil
}

func (c RequestRollback) check(s *State, h *PointHistory) error {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	if err := cmp.Or(s.serves(cl), checkKeepAs(c.KeepAs)); err != nil {
		return err
	}

	p, exists := h.Point(c.Point)
	kept := slices.DeleteFunc(slices.Clone(h.Points), func(p Point) bool { return !p.Kept })
	switch {
	case !exists || p.Discarded || len(c.Volumes) == 0:
		return refuseField(ErrNotFound, PointNotFound, "point", c.Point, c.Set)
	case h.Rollback.IsOpen() && (!h.Rollback.HasFailed() || !isSubset(h.Rollback.Volumes, c.Volumes)):
		return refuseField(ErrConflict, RollbackUnderWay, "point", h.Rollback.Point, c.Set)
	case len(kept) >= maxKeptPoints:
		return refuseField(ErrConflict, TooManyKeptPoints, "point", c.Point, c.Set, len(kept))
	}
	for _, id := range c.Volumes {
		if err := cmp.Or(s.refuseOtherRollback(h, id), s.refuseReturn(&p, id, c.Set)); err != nil {
			return err
		}
	}
	return nil
}

// refuseOtherRollback returns an error while a volume returns to a point of another history.
func (s *State) refuseOtherRollback(h *PointHistory, volume string) error {
	for _, other := range s.PointHistoriesOf(volume) {
		if other.key() != h.key() && other.Rollback.IsOpen() && slices.Contains(other.Rollback.Volumes, volume) {
			return refuseField(ErrConflict, RollbackUnderWay, "point", other.Rollback.Point, other.Set)
		}
	}
	return nil
}

func checkKeepAs(id string) error {
	if !strings.HasPrefix(id, KeptPrefix) {
		return refuseField(ErrInvalid, NameInvalid, "keep_as", id)
	}
	return nil
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(id string) bool { return !slices.Contains(all, id) })
}

// refuseReturn returns why an operator cannot return a volume to a point now, or nil.
func (s *State) refuseReturn(p *Point, volume, set string) error {
	v, _ := s.Volume(volume)
	d, covered := p.Disk(volume)
	switch {
	case !covered || !s.canReturn(d):
		return refuseField(ErrConflict, PointLacksVolume, "volume_id", volume, p.ID, set)
	case !v.Follows():
		return refuseField(ErrConflict, VolumeLost, "volume_id", volume)
	case !p.UsableAt(v.Site):
		return refuseField(ErrConflict, PointNotAtSite, "point", p.ID, v.Site, set)
	case v.Blocked&^CauseRollback != 0:
		return s.RefuseBlocked(volume)
	case v.busy() || s.workedOn(volume):
		return refuseField(ErrConflict, VolumeBusy, "volume_id", volume)
	}

	// If the volume is blocked, then only by an earlier rollback, which this one replaces.
	return s.refusePointUse(volume, UseOverwrite, ConditionRollingBack, ConditionBlocked)
}

// refusePointUse is like [State.refuseUse], but accepts a disk of Nova and a retained volume, which have points too.
func (s *State) refusePointUse(volume string, use Use, except ...Condition) error {
	except = append(except, ofNova)
	if s.has(protectsPoints) {
		except = append(except, ConditionRetained)
	}
	return s.refuseUse(volume, use, except...)
}

// beginRollback records a rollback with the point for its kept writes, and blocks its volumes. Requested is
// [RecoveryMoment].Before. The volumes have all writes from before dataAt, which is zero if that is unknown.
func (s *State) beginRollback(h *PointHistory, r *Rollback, requested, dataAt Time, m Meta) {
	kept := Point{ID: r.KeepAs, At: m.At, Clock: s.RetentionClock(), Kept: true}
	if s.has(notesOutcomes) {
		p, _ := h.Point(r.Point)
		r.AsOf = p.AsOf(requested)
		kept.Maker = r.maker()
		kept.At = max(dataAt, p.At) //mutant:kept-writes-dated-by-their-rollback
	}
	for _, id := range r.Volumes {
		v, _ := s.Volume(id)
		kept.Disks = append(kept.Disks, pointDiskOf(&v))

		site := cmp.Or(r.Site, v.Site)
		d, _ := s.Divergence(id, site)
		d.VolumeID = id
		d.Site = site
		d.Index = m.Index
		d.Causes |= CauseRollback //mutant:half-returned-volume-is-available
		s.putDivergence(&d)
	}

	r.Shared = s.has(sharesRollbacks)
	s.succeedRollback(h, r)

	next := h.edit()
	if s.has(sharesRollbacks) {
		next.Points = s.withoutUntaken(h) // a point that is being taken could get half-returned disks
	}
	next.failOpenSave(SaveOutdated)
	next.Points = append(next.Points, kept)
	next.Rollback = r
	s.putPointHistory(next)
}

// succeedRollback gives a new rollback to the member whose driver may still be working on the last one of h.
func (s *State) succeedRollback(h *PointHistory, r *Rollback) {
	last := h.Rollback
	if last.IsOpen() {
		r.Shared = last.Shared
		r.CountsFor = last.CountsFor
	}
	if s.IsClaimed(h) { //mutant:replaced-rollback-changes-hands
		r.Lock = last.Lock
		r.Tries = 1
	}
}

// forgetKeptWrites takes volumes that no try has changed out of the kept writes of h, which must be a copy.
func (h *PointHistory) forgetKeptWrites(volumes []string) {
	at := h.indexOf(h.Rollback.KeepAs)
	if at < 0 {
		return
	}
	kept := &h.Points[at]
	kept.Disks = slices.DeleteFunc(slices.Clone(kept.Disks), func(d PointDisk) bool { return slices.Contains(volumes, d.VolumeID) })
	if len(kept.Disks) == 0 {
		h.Points = slices.Delete(h.Points, at, at+1)
	}
}

// countEnd has a failover count the end of the rollback of h, which must be a copy from [PointHistory.editRollback].
func (s *State) countEnd(h *PointHistory, end rollbackEnd, m Meta) {
	s.rollbackEnded(h.Rollback.CountsFor, h.Set, end, m)
	h.Rollback.CountsFor = ""
}

// releaseFromRollback takes volumes out of the open rollback of h, which must be a copy, and ends their block.
func (s *State) releaseFromRollback(h *PointHistory, volumes []string) {
	r := new(*h.Rollback)
	r.Volumes = slices.DeleteFunc(slices.Clone(r.Volumes), func(id string) bool { return slices.Contains(volumes, id) })
	h.Rollback = r
	for _, id := range volumes {
		s.editDivergences(id, func(d *Divergence) { d.Causes &^= CauseRollback })
	}
}

// abandonRollback is [State.releaseFromRollback] for volumes that have not returned. The record of a failover counts
// the ends of its own rollbacks.
func (s *State) abandonRollback(h *PointHistory, volumes []string) {
	s.releaseFromRollback(h, volumes)
	if len(volumes) > 0 && h.Rollback.Shared && h.Rollback.Failover == "" {
		h.Rollback.Abandoned = true
	}
}

// finishRollback records that volumes have returned at a site. It returns the edited history.
func (s *State) finishRollback(h *PointHistory, volumes []string, site string) *PointHistory {
	next := h.outdated(func(id string) bool { return slices.Contains(volumes, id) })
	s.releaseFromRollback(next, volumes)
	next.Rollback.Problem = ""
	if at := next.indexOf(next.Rollback.KeepAs); at >= 0 {
		next.Points[at].Sites = []string{site}
	}
	return next
}

// giveUpRollback takes a volume out of its rollback, because an operator has accepted it as it is.
func (s *State) giveUpRollback(volume string, m Meta) {
	for _, h := range s.PointHistoriesOf(volume) {
		if !h.Rollback.IsOpen() || !slices.Contains(h.Rollback.Volumes, volume) {
			continue
		}
		next := h.outdated(func(id string) bool { return id == volume })
		s.abandonRollback(next, []string{volume})
		s.countEnd(next, rollbackAbandoned, m)
		s.putPointHistory(next)
	}
}

// interruptedRollback returns what remains of the rollback of h after a part of the log was lost, or nil.
func (s *State) interruptedRollback(h *PointHistory) *Rollback {
	r := h.Rollback
	if r == nil || !s.has(sharesRollbacks) {
		return nil
	}
	volumes := slices.Concat(r.Volumes, s.InterruptedVolumes(h))
	if len(volumes) == 0 {
		return nil
	}
	return &Rollback{Point: r.Point, KeepAs: r.KeepAs, Failover: r.Failover, Interrupted: volumes}
}

// InterruptedVolumes returns the volumes that an interrupted rollback still blocks. An operator must request the
// rollback again, or accept them.
func (s *State) InterruptedVolumes(h *PointHistory) []string {
	if h.Rollback == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.Rollback.Interrupted), func(id string) bool {
		return !slices.ContainsFunc(s.DivergencesOf(id), func(d Divergence) bool { return d.Causes.Has(CauseRollback) })
	})
}

// ReportRollback reports a try of a rollback at the active site. It is [ErrStale] if another has replaced the
// rollback, or a failover has begun.
type ReportRollback struct {
	Host   string `cbor:"1,keyasint"`
	Epoch  uint64 `cbor:"2,keyasint"`
	Set    string `cbor:"3,keyasint"`
	KeepAs string `cbor:"4,keyasint"`

	Volumes []string `cbor:"5,keyasint,omitempty" items:"64"` // that have returned, or no longer exist
	Problem string   `cbor:"6,keyasint,omitempty" chars:"1024"`

	// Unchanged says that no try has changed any volume. With a Problem, that ends a rollback that is not needed.
	Unchanged bool `cbor:"7,keyasint,omitempty"`

	Lock uint64 `cbor:"8,keyasint,omitempty" since:"8"` // of the member's claim

	// Untouched are those of the Volumes that no try has changed, and that so have no kept writes. They had the
	// point's data already, unless the storage LacksPoint for one of them.
	Untouched  []string `cbor:"9,keyasint,omitempty" items:"64" since:"8"`
	LacksPoint bool     `cbor:"10,keyasint,omitempty" since:"8"`

	// Hangs says that the driver's call ignores its cancellation. The claim lasts, and a further report follows.
	Hangs bool `cbor:"11,keyasint,omitempty" since:"8"`
}

func (c ReportRollback) service() string { return c.Host }

func (c ReportRollback) apply(s *State, m Meta) error {
	cl, err := s.clusterOfPointReport(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	h := s.PointHistory(cl.Name, c.Set)
	if !h.Rollback.IsOpen() || h.Rollback.KeepAs != c.KeepAs || !isSubset(c.Volumes, h.Rollback.Volumes) {
		return overtaken()
	}
	if h.Rollback.Lock != c.Lock { //mutant:report-without-the-claim
		return overtaken()
	}

	if c.Hangs {
		s.strandRollback(&h, c.Problem)
		return nil
	}

	next := h.editRollback()
	next.Rollback.Lock = 0
	if c.Problem != "" {
		s.putPointHistory(c.failed(s, next))
		return nil
	}

	site := cl.ActiveBackendID
	for _, id := range c.Volumes {
		if v, exists := s.Volume(id); exists && !slices.Contains(c.Untouched, id) {
			site = v.Site
			s.noteRollback(&v, m) //mutant:rollback-ignores-the-replica
		}
	}
	next.forgetKeptWrites(c.Untouched)
	c.tellOwners(s, &h, m)
	s.countEnd(next, c.end(), m)
	s.putPointHistory(s.finishRollback(next, c.Volumes, site))
	return nil
}

// tellOwners gives each owner a note about a requested rollback. A failover has written its notes in the switch.
func (c ReportRollback) tellOwners(s *State, h *PointHistory, m Meta) {
	switch {
	case h.Rollback.Failover == "": //mutant:restore-leaves-no-message
		s.noteReturn(h, c.Volumes, "", m)
	case c.end() != rollbackReturned:
		s.noteNoReturn(h.Rollback.CountsFor, c.Untouched)
	}
}

func (c ReportRollback) end() rollbackEnd {
	switch {
	case c.LacksPoint:
		return rollbackAbandoned
	case len(c.Untouched) == len(c.Volumes):
		return rollbackUnchanged
	}
	return rollbackReturned
}

// noteRollback records that the replicas of a volume may have a mixture until they have received its whole
// rollback (G26). A former primary that keeps the volume as it was before the failover receives nothing.
func (s *State) noteRollback(v *Volume, m Meta) {
	block, _ := s.Divergence(v.ID, v.Site)
	intact, _ := s.Divergence(v.ID, block.IntactAt)
	s.noteChange(v, CauseRevert, m)
	if block.IntactAt != "" && s.has(sharesRollbacks) {
		intact.VolumeID = v.ID
		intact.Site = block.IntactAt
		s.putDivergence(&intact)
	}
}

// failed returns the history after a try that has failed.
func (c ReportRollback) failed(s *State, h *PointHistory) *PointHistory {
	next := h.editRollback()
	next.Rollback.Problem = c.Problem
	if c.Unchanged && !h.Rollback.Needed {
		s.releaseFromRollback(next, h.Rollback.Volumes)
		next.Points = slices.DeleteFunc(next.Points, func(p Point) bool { return p.ID == c.KeepAs })
		return next
	}

	// Let the operator return to what has been kept so far.
	if at := next.indexOf(c.KeepAs); at >= 0 && !c.Unchanged {
		v, _ := s.Volume(h.Rollback.Volumes[0])
		next.Points[at].Sites = []string{v.Site}
	}
	return next
}

// DiscardKeptWrites gives up the data from before a rollback, a saved point, or the request for one. A member then
// removes the data from the storage.
type DiscardKeptWrites struct {
	Cluster string `cbor:"1,keyasint"`
	Set     string `cbor:"2,keyasint"`
	Point   string `cbor:"3,keyasint"`

	Owner string `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // see [ownersCommand]
}

func (c DiscardKeptWrites) apply(s *State, m Meta) error {
	h := s.PointHistory(c.Cluster, c.Set)
	p, exists := h.PointOrSave(c.Point)
	switch {
	case !exists:
		return refuseField(ErrNotFound, PointNotFound, "point", c.Point, c.Set)
	case p.IsScheduled():
		return refuseField(ErrConflict, PointNotKept, "point", c.Point, c.Cluster)
	case s.isPointInUse(&h, &p):
		return refuseField(ErrConflict, PointInUse, "point", c.Point, c.Set)
	}
	if err := s.RefuseOwnersDiscard(&h, &p); err != nil && c.Owner != "" {
		return err
	}

	next := h.edit()
	next.dropSaves(func(r PointSave) bool { return r.ID == c.Point })
	if at := h.indexOf(c.Point); at >= 0 {
		next.Points[at].Discarded = true
	}
	s.putPointHistory(next)
	s.releaseOwnersDisks(&p, m)
	return nil
}

// PointSource names the data that a volume has in a point.
type PointSource struct {
	VolumeID string `cbor:"1,keyasint,omitempty"`
	ID       string `cbor:"2,keyasint,omitempty"`
}

// checkPointSource returns why a new volume cannot get the data of a point, or nil.
func (s *State) checkPointSource(v *Volume, from PointSource) error {
	for _, h := range s.PointHistoriesOf(from.VolumeID) {
		p, exists := h.Point(from.ID)
		if !exists {
			continue
		}

		d, covered := p.Disk(from.VolumeID)
		source, isStored := s.pointVolume(d)
		fits := v.Size >= d.Size && (v.KeyID == "") == (d.KeyID == "") && v.ClusterName() == h.Cluster
		switch {
		case !covered || !isStored || !fits || v.ProjectID != d.ProjectID: //mutant:point-copied-for-another-project
			return refuseField(ErrConflict, PointLacksVolume, "volume_id", from.VolumeID, p.ID, h.Set)
		case !source.Follows():
			return refuseField(ErrConflict, VolumeLost, "volume_id", source.ID)
		case !p.UsableAt(source.Site) || !p.isCheckedAt(d, source.Site) || source.Site != s.activeSiteOf(v):
			return refuseField(ErrConflict, PointNotAtSite, "point", p.ID, s.activeSiteOf(v), h.Set)
		case source.Status == StatusDeleting || source.Status == StatusUnmanaging || source.Status == StatusRetyping:
			return refuseField(ErrConflict, VolumeBusy, "volume_id", source.ID)
		}
		return s.refusePointUse(source.ID, UseCopySnapshots)
	}
	return refuseField(ErrNotFound, PointNotFound, "point", from.ID, from.VolumeID)
}
