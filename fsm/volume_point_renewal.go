package fsm

import "time"

// CurrentAt returns the time from which the lag of a point counts: when it was taken, or last renewed. The
// writes that it lacks of a crashed guest count as lag, but the time since the crash does not.
func (p *Point) CurrentAt() Time { return max(p.At, p.RenewedAt-Time(p.Unsaved.Microseconds())) }

// DataAt returns the latest time at which the disks are known to have had the data of the point.
func (p *Point) DataAt() Time {
	if p.Abandoned {
		return p.At
	}
	return p.CurrentAt()
}

// AsOf returns the moment to which the point returns its disks, given [RecoveryMoment].Before or 0.
func (p *Point) AsOf(before Time) Time { return p.limitTo(p.DataAt(), before) }

// LagFrom is [Point.AsOf] for the span of lost writes, to which a crashed guest adds nothing while it is off.
func (p *Point) LagFrom(before Time) Time { return p.limitTo(p.CurrentAt(), before) }

// limitTo returns the requested time if the point stands for it, and otherwise the last one for which it stands.
func (p *Point) limitTo(last, requested Time) Time {
	if requested < p.At {
		return last
	}
	return min(last, requested)
}

// RenewablePoint returns the point that can stand in for a new point of some volumes, if they have not changed.
// The point may still be on its way, unless its set has a problem: it may then never arrive.
func (s *State) RenewablePoint(set *PointSet, volumes []string) (Point, bool) {
	h := s.PointHistory(set.Cluster, set.ID)
	at := s.newestCurrent(&h)
	if at < 0 || !s.has(renewsPoints) {
		return Point{}, false
	}
	p := h.Points[at]
	isSound := p.UsableAt(set.Site) && (h.Problem == "" || s.isAtAllSites(h.Cluster, &p))
	return p, isSound && s.hasPresentDisks(set.Cluster, &p, volumes)
}

// PointRenewal says that a member has inspected the disks of a point at the active site, and needs no new point.
type PointRenewal struct {
	Set string `cbor:"1,keyasint"`
	ID  string `cbor:"2,keyasint"`
	At  Time   `cbor:"3,keyasint,omitempty"` // before the inspection, on the member's clock

	// Abandoned says that disks have changed, but that their guest has crashed, so they can get no new point.
	// Otherwise all disks have the data of the point.
	Abandoned bool `cbor:"4,keyasint,omitempty"`
}

// RenewPoints lets points count as if they had just been taken. It skips a point that is no longer the newest of
// its set, or has an outdated disk. Repeating it is harmless. It is [ErrStale] once a failover has begun.
type RenewPoints struct {
	Host     string         `cbor:"1,keyasint"`
	Epoch    uint64         `cbor:"2,keyasint"`
	Renewals []PointRenewal `cbor:"3,keyasint,omitempty" items:"1000"`

	ShortOfSpace bool `cbor:"4,keyasint,omitempty"`
}

func (c RenewPoints) service() string { return c.Host }

func (c RenewPoints) apply(s *State, _ Meta) error {
	cl, err := s.clusterOfPointReport(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	s.notePointSpace(cl.Name, c.ShortOfSpace)

	for _, renewal := range c.Renewals {
		h := s.PointHistory(cl.Name, renewal.Set)
		at := s.newestCurrent(&h)
		if at < 0 || h.Points[at].ID != renewal.ID {
			continue
		}
		next := h.edit()
		p := &next.Points[at]
		if p.IsUntaken() || s.currentDisks(p) < len(p.Disks) { //mutant:outdated-point-renewed
			continue
		}

		p.renew(renewal)
		p.Clock = s.RetentionClock() // the history must keep the point for its full span after the next change
		if p.Transient {
			s.admitToHistory(next, p)
			s.noteGapBefore(next, at)
		}
		if s.isAtAllSites(cl.Name, p) {
			next.Problem = ""
		}
		s.putPointHistory(next)
	}
	return nil
}

func (p *Point) renew(r PointRenewal) {
	switch {
	case !r.Abandoned:
		p.Unsaved = 0
	case p.Unsaved == 0: //mutant:crash-hides-lost-writes
		// The guest may have written until now. Later renewals find the same crash, and add nothing.
		p.Unsaved = max(r.At.Sub(p.CurrentAt()), time.Microsecond)
	}
	p.RenewedAt = r.At
	p.Abandoned = r.Abandoned
}

// endAbandonment follows the first sign that a crashed guest runs again, so that a second crash adds to the lag.
func (p *Point) endAbandonment() {
	if p.Unsaved > 0 {
		p.RenewedAt = p.CurrentAt()
		p.Unsaved = 0
	}
}
