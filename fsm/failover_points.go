package fsm

import (
	"cmp"
	"iter"
	"slices"
)

// The switch of a forced failover waits for no rollback. Its executor only commits [BeginRollbacks], which fixes the
// points for every later attempt. The switch then blocks those volumes, so no instance ever sees them torn, and the
// members return them afterwards (G27).

// FailoverPoints counts what a forced failover has done up to its switch with the sets whose disks can tear, or
// have an earlier point. [RollbackEnds] continues it.
type FailoverPoints struct {
	Returned uint64 `cbor:"1,keyasint,omitempty" json:"returned,omitempty"`  // to a point; their later writes are kept
	OldestAt Time   `cbor:"2,keyasint,omitempty" json:"oldest_at,omitempty"` // of those points

	Complete   uint64 `cbor:"3,keyasint,omitempty" json:"complete,omitempty"`    // all their writes had arrived
	OneChanged uint64 `cbor:"4,keyasint,omitempty" json:"one_changed,omitempty"` // at most one disk had changed since the point
	Newest     uint64 `cbor:"5,keyasint,omitempty" json:"newest,omitempty"`      // the newest writes were chosen
	Uncovered  uint64 `cbor:"6,keyasint,omitempty" json:"uncovered,omitempty"`   // they had no point, or it lacked a disk
	Unfinished uint64 `cbor:"7,keyasint,omitempty" json:"unfinished,omitempty"`  // their rollback continues after the switch

	// NotEarlier counts the sets that had no point from before [RecoveryMoment].Before. They count above, too.
	NotEarlier uint64 `cbor:"8,keyasint,omitempty" json:"not_earlier,omitempty"`
}

// RollbackEnds counts how the rollbacks have ended that a switch has left [FailoverPoints].Unfinished.
type RollbackEnds struct {
	Returned  uint64 `cbor:"1,keyasint,omitempty"` // their later writes are kept
	Unchanged uint64 `cbor:"2,keyasint,omitempty"` // no disk had changed since the point

	// Abandoned counts those with a disk that lacked the point at the storage, or that an operator has accepted.
	Abandoned      uint64   `cbor:"3,keyasint,omitempty"`
	NamedAbandoned []string `cbor:"4,keyasint,omitempty"` // the first of these sets
}

// countRollback adds the end of a set's rollback to the record of a failover, if the history has that.
func (s *State) countRollback(failover, set string, end rollbackEnd, m Meta) {
	f, exists := s.Failover(failover)
	if !exists {
		return
	}
	switch ends := &f.Rollbacks; end {
	case rollbackReturned:
		ends.Returned++
	case rollbackUnchanged:
		ends.Unchanged++
	case rollbackAbandoned:
		ends.Abandoned++
		if len(ends.NamedAbandoned) < maxNamed {
			ends.NamedAbandoned = append(slices.Clone(ends.NamedAbandoned), set)
		}
	}
	s.putFailover(&f, m)
}

// RollbacksLeftBy yields the histories whose volumes a failover has left blocked, and that have yet to return.
func (s *State) RollbacksLeftBy(f *Failover) iter.Seq[PointHistory] {
	return func(yield func(PointHistory) bool) {
		for h := range s.OpenRollbacks(f.Cluster) {
			r := h.Rollback
			isOfFailover := r.CountsFor == f.ID || (!r.Shared && r.Failover == f.ID)
			if isOfFailover && len(s.DueVolumes(&h)) > 0 && !yield(h) {
				return
			}
		}
	}
}

// AwaitsRollbacks reports whether a failover has left a rollback that is open, and not stuck.
func (s *State) AwaitsRollbacks(f *Failover) bool {
	for h := range s.RollbacksLeftBy(f) {
		if !h.Rollback.IsStuck() {
			return true
		}
	}
	return false
}

// leaveToRollbacks makes a failover count the rollbacks of the volumes that its switch has blocked. It returns the
// other blocked volumes, which need an operator.
func (s *State) leaveToRollbacks(f *Failover, blocked []BlockedVolume) []BlockedVolume {
	if !s.has(sharesRollbacks) {
		return blocked
	}
	for _, v := range blocked {
		if h, isOpen := s.OpenRollbackOf(v.ID); isOpen && h.Rollback.CountsFor != f.ID {
			next := h.editRollback()
			next.Rollback.CountsFor = f.ID
			s.putPointHistory(next)
		}
	}
	return slices.DeleteFunc(blocked, func(v BlockedVolume) bool { return s.IsReturning(v.ID) })
}

// checkMoment validates the request's choice of recovery points.
func (c RequestFailover) checkMoment() error {
	if c.Moment != (RecoveryMoment{}) && c.Mode != Forced {
		return refuseField(ErrInvalid, PointNeedsForce, "mode", c.Mode).allowing(string(Forced))
	}
	return c.Moment.Choice.check()
}

// checkPoints refuses a request that would not give the data of the requested time, or would lose protected points.
func (c RequestFailover) checkPoints(s *State, cl *Cluster) error {
	target := c.targetSite(s)
	if !s.has(protectsPoints) || target == c.sourceSite(s, cl) {
		return nil
	}
	if c.Mode == Planned {
		if awaited := s.AwaitedAt(cl.Name, c.Group, target); awaited.Count > 0 { //mutant:planned-move-leaves-the-history
			return refuseField(ErrConflict, HistoryNotAtTarget, "backend_id", target, cl.Name, awaited.Count)
		}
	}
	if c.Moment.Before == 0 {
		return nil
	}

	var sets, earlier, inGap int
	var example string
	moves := func(id string) bool { return s.wouldPromote(id, cl.Name, c.Group, target) }
	for _, set := range s.PointSets(cl.Name) {
		if !slices.ContainsFunc(set.Volumes, moves) {
			continue
		}
		sets++
		cover := s.PointCover(&set, target, c.Moment)
		if cover.Earlier {
			earlier++
		}
		if cover.InGap {
			inGap++
			example = cmp.Or(example, set.ID)
		}
	}

	switch {
	case sets > 0 && earlier == 0:
		return refuseField(ErrConflict, NoEarlierPoint, "point", "", cl.Name)
	case inGap > 0 && !c.Moment.AllowGap: //mutant:failover-into-a-gap
		return refuseField(ErrConflict, PointInGap, "allow_gap", "false", inGap, example)
	}
	return nil
}

// SetRollback names the volumes of a set that return to a point in a failover.
type SetRollback struct {
	Set     string   `cbor:"1,keyasint"`
	Point   string   `cbor:"2,keyasint,omitempty"`
	KeepAs  string   `cbor:"3,keyasint"`
	Volumes []string `cbor:"4,keyasint,omitempty" items:"64"`

	// ReplicatedAt is a time before which the target has all writes to the volumes. It is zero if that is unknown.
	ReplicatedAt Time `cbor:"5,keyasint,omitempty" json:",omitempty" since:"8"`
}

// BeginRollbacks records which volumes return to their points after the switch. It skips a set with
// a volume whose rollback has begun, because that must end on its own point.
type BeginRollbacks struct {
	Failover   string        `cbor:"1,keyasint"`
	Attempt    uint64        `cbor:"2,keyasint"`
	ClaimIndex uint64        `cbor:"3,keyasint"`
	Rollbacks  []SetRollback `cbor:"4,keyasint,omitempty" items:"1000"`
}

func (c BeginRollbacks) attempt() (failover string, attempt uint64) { return c.Failover, c.Attempt }

func (c BeginRollbacks) apply(s *State, m Meta) error {
	f, err := s.claimedFailover(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	for _, asked := range c.Rollbacks {
		h := s.PointHistory(f.Cluster, asked.Set)
		if !s.admitsRollback(&h, asked, f) {
			continue
		}
		s.beginRollback(&h, &Rollback{
			Point:    asked.Point,
			KeepAs:   asked.KeepAs,
			Volumes:  sortedSet(slices.Clone(asked.Volumes)),
			Failover: f.ID,
			Site:     f.Target,
			Needed:   true,
		}, f.Moment.Before, asked.ReplicatedAt, m)
	}
	return nil
}

// admitsRollback reports whether a failover may begin a rollback that its executor asks for.
func (s *State) admitsRollback(h *PointHistory, asked SetRollback, f *Failover) bool {
	p, _ := h.Point(asked.Point)
	if f.Mode != Forced || !p.UsableAt(f.Target) {
		return false
	}
	if checkKeepAs(asked.KeepAs) != nil || h.indexOf(asked.KeepAs) >= 0 {
		return false // the kept writes need a point ID of their own
	}

	// A rollback that has begun must end on its own point.
	hasBegun := func(id string) bool { return s.ContinuesRollback(h, id, f.Target) }
	if slices.ContainsFunc(asked.Volumes, hasBegun) { //mutant:second-attempt-chooses-another-point
		return false
	}

	// The point must have usable data for every volume.
	for _, id := range asked.Volumes {
		d, covered := p.Disk(id)
		if !covered || !s.canReturn(d) {
			return false
		}
	}
	return len(asked.Volumes) > 0
}

// ContinuesRollback reports whether a failover to a site must continue the rollback of a volume. It must not if the
// rollback never reached that site: an earlier failover has begun it elsewhere and never switched, or the site is a
// former primary that has kept the volume as it was.
func (s *State) ContinuesRollback(h *PointHistory, volume, target string) bool {
	r := h.Rollback
	if !r.IsOpen() || !slices.Contains(r.Volumes, volume) {
		return false
	}
	v, _ := s.Volume(volume)
	block, _ := s.Divergence(volume, v.Site)
	return r.Site == target || (v.Blocked.Has(CauseRollback) && block.IntactAt != target) //mutant:intact-copy-is-rolled-back
}

// StageRollbacks records volumes that an executor has returned before the switch. Only the executors of log format 7 do that.
type StageRollbacks struct {
	Failover   string        `cbor:"1,keyasint"`
	Attempt    uint64        `cbor:"2,keyasint"`
	ClaimIndex uint64        `cbor:"3,keyasint"`
	Rollbacks  []SetRollback `cbor:"4,keyasint,omitempty" items:"1000"`
}

func (c StageRollbacks) attempt() (failover string, attempt uint64) { return c.Failover, c.Attempt }

func (c StageRollbacks) apply(s *State, _ Meta) error {
	f, err := s.claimedFailover(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	for _, done := range c.Rollbacks {
		h := s.PointHistory(f.Cluster, done.Set)
		if !h.Rollback.IsOpen() || h.Rollback.KeepAs != done.KeepAs || !isSubset(done.Volumes, h.Rollback.Volumes) {
			continue
		}
		next := h.editRollback()
		next.Rollback.Staged = done.Volumes
		next.Rollback.StagedAt = f.Target
		s.putPointHistory(next)
	}
	return nil
}

// switchPoints brings the points of a cluster into the next epoch. It precedes the switch, which blocks the volumes
// that have yet to return.
func (s *State) switchPoints(f *Failover, m Meta) {
	moves := func(volume string) bool {
		v, _ := s.stored(volume)
		return !f.Completes && (f.Group == "" || f.Group == v.GroupID)
	}
	for _, h := range slices.Collect(s.PointHistories(f.Cluster)) {
		next := h.outdated(moves)
		for i := range next.Points {
			p := &next.Points[i]
			if f.Mode == Forced && slices.ContainsFunc(p.Disks, func(d PointDisk) bool { return moves(d.VolumeID) }) {
				p.keepOnlyAt(f.Target)
			}
		}
		next.failOpenSave(SaveInterrupted)
		s.noteLostSaves(next, h.Points, m)
		if next.Rollback.IsOpen() {
			next = s.switchRollback(next, f, moves)
		}
		s.dropUntaken(next)
		s.putPointHistory(next)

		// A forced failover also finishes the rollbacks that an earlier one has begun.
		r := next.Rollback
		isInherited := r.IsOpen() && r.Failover != "" && f.Mode == Forced && slices.ContainsFunc(r.Volumes, moves)
		if isInherited || (r.IsOpen() && r.Failover == f.ID) {
			s.noteReturn(next, r.Volumes, f.ID, m)
		}
	}
}

// noteRecoveredDisks gives a note to each instance whose own disks a forced failover has promoted, unless it has one.
// Their records would not tell later, because Nova replaces them.
func (s *State) noteRecoveredDisks(f *Failover, m Meta) {
	isOfWholeCluster := f.Group == "" && !f.Completes && f.From != f.Target
	if f.Mode != Forced || !isOfWholeCluster || !s.has(notesOutcomes) {
		return
	}
	hasNote := map[string]bool{} // by instance
	for n := range s.NotesOfFailover(f.ID) {
		hasNote[n.Instance] = true
	}
	for v := range s.Disks() {
		if v.ClusterName() != f.Cluster || !v.Follows() || hasNote[v.Disk.Owner.ID] {
			continue
		}
		hasNote[v.Disk.Owner.ID] = true
		n := noteAbout(&v, NoteRecovered)
		n.Failover = f.ID
		s.addOwnerNote(n, m)
	}
}

// HasAllNotesOf reports whether a failover has notes, and none of them has been replaced.
func (s *State) HasAllNotesOf(f *Failover) bool {
	isComplete := s.ownerNotes.Len() < maxOwnerNotes
	s.ownerNotes.Scan(func(oldest uint64, _ *OwnerNote) bool {
		isComplete = isComplete || oldest < f.RequestedIn<<failureBits
		return false
	})
	for range s.NotesOfFailover(f.ID) {
		return isComplete
	}
	return false
}

// switchRollback ends the part of an open rollback that a switch has finished, or has made obsolete.
func (s *State) switchRollback(h *PointHistory, f *Failover, moves func(volume string) bool) *PointHistory {
	r := h.Rollback
	var obsolete []string
	for _, id := range r.Volumes {
		if moves(id) && !s.ContinuesRollback(h, id, f.Target) {
			obsolete = append(obsolete, id)
		}
	}
	s.abandonRollback(h, obsolete)
	if r.Shared && r.Tries == 0 {
		h.forgetKeptWrites(obsolete)
	}

	// The drain has ended every try, and the failures at another site say nothing about this one.
	h.Rollback.Lock = 0
	h.Rollback.Tries = min(r.Tries, 1)

	// What the executor has rolled back counts only if it did so at the site that becomes active.
	if r.StagedAt == f.Target { //mutant:rollback-at-another-site-counts
		h = s.finishRollback(h, r.Staged, f.Target)
	}

	h.Rollback.Needed = true // the replicas are not from one moment
	h.Rollback.Staged = nil
	h.Rollback.StagedAt = ""
	return h
}
