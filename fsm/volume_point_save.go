package fsm

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A saved point is a recovery point that somebody has asked for, under a name (G30). Its request is a record of its
// own, and becomes a [Point] only once the storage has all snapshots. A saved point takes no part in the schedule, so
// it neither delays nor replaces a point that a failover needs.

const (
	// SaveWindow is how long after its request an attempt may begin. Later, the owner may have begun her upgrade.
	SaveWindow = 30 * time.Second

	// savePause is the least time between two requests for a set, because each attempt delays its guests' writes.
	savePause = 10 * time.Second

	// maxSaveTries bounds the attempts of a request, for the same reason.
	maxSaveTries = 3

	// maxFailedSaves is how many failed requests of a set stay listed.
	maxFailedSaves = 4
)

// SaveFailure is why a request has no saved point.
type SaveFailure string

// The failures. The API shows them.
const (
	SaveLate        SaveFailure = "late"          // no attempt has succeeded that began within [SaveWindow]
	SaveRefused     SaveFailure = "storage"       // the driver has failed
	SaveLacksSpace  SaveFailure = "no_space"      // the storage is nearly full
	SaveOutdated    SaveFailure = "disks_changed" // a disk was detached, overwritten or blocked meanwhile
	SaveInterrupted SaveFailure = "interrupted"   // by a failover, or by the loss of a part of the log
	SaveLost        SaveFailure = "lost"          // a forced failover came before its point had replicated
)

// PointSave is a request for a saved point. It is open until it has failed, or its point replaces it.
type PointSave struct {
	ID      string      `cbor:"1,keyasint"`
	Name    string      `cbor:"2,keyasint"`
	At      Time        `cbor:"3,keyasint,omitempty"`
	Disks   []PointDisk `cbor:"4,keyasint,omitempty"`
	Maker   PointMaker  `cbor:"5,keyasint,omitempty"`
	Tries   uint64      `cbor:"6,keyasint,omitempty"` // the attempts that have begun
	Failure SaveFailure `cbor:"7,keyasint,omitempty"`
	Problem string      `cbor:"8,keyasint,omitempty"` // the driver's words about the last attempt
}

// IsOpen reports whether the request may still get its point.
func (r PointSave) IsOpen() bool { return r.Failure == "" }

// IsOverdue reports whether no attempt of an open request has begun, and none can begin any more. Only a member would
// commit that failure, and none may be at work. The margin is for a clock that is ahead of the leader's.
func (r PointSave) IsOverdue(now Time) bool {
	return r.IsOpen() && r.Tries == 0 && now.Sub(r.At) > 2*SaveWindow
}

// PointID returns the ID of the last attempt's snapshots. It begins with the ID of the request.
func (r PointSave) PointID() string { return fmt.Sprintf("%s-%d", r.ID, r.Tries) }

// Volumes returns the IDs of its disks, sorted.
func (r PointSave) Volumes() (ids []string) {
	for _, d := range r.Disks {
		ids = append(ids, d.VolumeID)
	}
	return ids
}

// OpenSave returns the open request of a history. It has at most one.
func (h *PointHistory) OpenSave() (PointSave, bool) {
	if at := slices.IndexFunc(h.Saves, PointSave.IsOpen); at >= 0 {
		return h.Saves[at], true
	}
	return PointSave{}, false
}

func (h *PointHistory) isSaving(now Time) bool {
	r, isOpen := h.OpenSave()
	return isOpen && !r.IsOverdue(now)
}

// PointOrSave is like [PointHistory.Point], and also finds a request for a saved point. No site has that point.
func (h *PointHistory) PointOrSave(id string) (Point, bool) {
	for _, r := range h.Saves {
		if r.ID == id {
			return Point{ID: r.ID, Name: r.Name, At: r.At, Disks: r.Disks, Maker: r.Maker}, true
		}
	}
	return h.Point(id)
}

// putSave makes a request the newest one of h, which must be a copy.
func (h *PointHistory) putSave(r PointSave) {
	h.dropSaves(func(other PointSave) bool { return other.ID == r.ID })
	h.Saves = append(h.Saves, r)
	h.Saves = h.Saves[max(len(h.Saves)-maxFailedSaves-1, 0):]
}

// dropSaves removes requests from h, which must be a copy.
func (h *PointHistory) dropSaves(matches func(PointSave) bool) {
	h.Saves = slices.DeleteFunc(slices.Clone(h.Saves), matches)
	if len(h.Saves) == 0 {
		h.Saves = nil
	}
}

// failOpenSave ends the open request of h, which must be a copy, if it has one.
func (h *PointHistory) failOpenSave(why SaveFailure) {
	if r, isOpen := h.OpenSave(); isOpen {
		r.Failure = why
		h.putSave(r)
	}
}

// isForgottenSave reports whether a failed request has outlasted all its disks.
func (s *State) isForgottenSave(r PointSave) bool {
	return !r.IsOpen() && !s.isOnStorage(&Point{Disks: r.Disks})
}

// HasOpenSaves reports whether any set of a cluster waits for a saved point.
func (s *State) HasOpenSaves(cluster string) bool { return tree.HasChild(s.openSaves, cluster) }

// OpenSaves yields the sets of a cluster that wait for a saved point, with their requests.
func (s *State) OpenSaves(cluster string) iter.Seq2[string, PointSave] {
	return func(yield func(string, PointSave) bool) {
		tree.EachChild(s.openSaves, cluster, func(_ string, h *PointHistory) bool {
			r, _ := h.OpenSave()
			return yield(h.Set, r)
		})
	}
}

// SavableVolumes returns the volumes of a set that can be part of a point now.
func (s *State) SavableVolumes(set *PointSet) []string {
	return slices.DeleteFunc(slices.Clone(set.Volumes), func(id string) bool {
		v, _ := s.Volume(id)
		return !s.canTakePoint(&v) || s.isLeavingItsStorage(id)
	})
}

// canSave reports whether the disks of a request are unchanged, and would keep their snapshots.
func (s *State) canSave(cluster string, r PointSave) bool {
	migrates := slices.ContainsFunc(r.Volumes(), s.isLeavingItsStorage) //mutant:saved-point-of-a-migrating-volume
	return !migrates && s.hasPresentDisks(cluster, &Point{Disks: r.Disks}, r.Volumes())
}

// SavePoint requests a saved point of some volumes of a set. It replaces a failed request with the same name.
type SavePoint struct {
	Cluster string   `cbor:"1,keyasint"`
	Set     string   `cbor:"2,keyasint"`
	ID      string   `cbor:"3,keyasint"` // a UUID
	Name    string   `cbor:"4,keyasint"`
	Volumes []string `cbor:"5,keyasint,omitempty" items:"64"`
	Owner   string   `cbor:"6,keyasint,omitempty"` // see [ownersCommand]
}

func (c SavePoint) apply(s *State, m Meta) error {
	h := s.PointHistory(c.Cluster, c.Set)
	if err := cmp.Or(c.checkRequest(s), c.checkPace(&h, m.At)); err != nil {
		return err
	}
	disks, _ := s.disksForPoint(c.Cluster, c.Volumes)
	request := PointSave{ID: c.ID, Name: c.Name, At: m.At, Disks: disks, Maker: makerOf(c.Owner)}
	if !s.canSave(c.Cluster, request) {
		return refuseField(ErrConflict, DisksNotSavable, "set", c.Set)
	}
	for _, id := range c.Volumes {
		if err := c.checkVolume(s, id, m.At); err != nil {
			return err
		}
	}

	next := h.edit()
	next.SavedAt = m.At
	next.failOpenSave(SaveLate)
	next.dropSaves(func(failed PointSave) bool { return failed.Name == c.Name })
	next.putSave(request)
	s.putPointHistory(next)
	s.noteRequestedPoint(c.Cluster)
	return nil
}

func (c SavePoint) checkRequest(s *State) error {
	cl, exists := s.clusters.Get(c.Cluster)
	switch {
	case !exists:
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	case !s.TakesPoints(c.Cluster):
		return refuseField(ErrConflict, CannotTakePoints, "cluster", c.Cluster)
	case c.Name == "":
		return refuseField(ErrInvalid, NameLengthInvalid, "name", c.Name, 0)
	}
	return cmp.Or(checkName("set", c.Set), checkName("id", c.ID), s.serves(cl))
}

func (c SavePoint) checkPace(h *PointHistory, now Time) error {
	if h.isSaving(now) || now.Sub(h.SavedAt).Abs() < savePause {
		return refuseField(ErrConflict, SavedJustNow, "set", c.Set)
	}
	return nil
}

// checkVolume counts by volume, because a new instance would reset a count by set.
func (c SavePoint) checkVolume(s *State, volume string, now Time) error {
	count := 0
	for p := range s.pointsOf(volume) {
		if p.Name == c.Name {
			return refuseField(ErrExists, PointNameTaken, "name", c.Name, c.Set)
		}
		if p.Name != "" {
			count++
		}
	}
	for _, h := range s.PointHistoriesOf(volume) {
		if h.isSaving(now) {
			return refuseField(ErrConflict, SavedJustNow, "set", c.Set)
		}
	}
	if limit := s.ClusterPoints(c.Cluster).Policy.SavedLimit(); count >= limit { //mutant:saved-points-unlimited
		return refuseField(ErrConflict, TooManySavedPoints, "volume_id", volume, limit, c.Set)
	}
	return nil
}

// BeginSave records a further attempt before the driver makes it, or else fails its request. No member
// knows whether the snapshots of an unreported attempt belong together, so each attempt has its own ID.
// It is [ErrStale] once a failover has begun.
type BeginSave struct {
	Host  string `cbor:"1,keyasint"`
	Epoch uint64 `cbor:"2,keyasint"`
	Set   string `cbor:"3,keyasint"`
	ID    string `cbor:"4,keyasint"`
	Tries uint64 `cbor:"5,keyasint,omitempty"` // before this attempt

	ShortOfSpace bool `cbor:"6,keyasint,omitempty"`
}

func (c BeginSave) service() string { return c.Host }

func (c BeginSave) apply(s *State, m Meta) error {
	h, r, err := s.editOpenSave(c.Host, c.Epoch, c.Set, c.ID, c.Tries)
	if err != nil {
		return err
	}
	switch {
	case m.At.Sub(r.At).Abs() > SaveWindow: //mutant:save-begins-late
		r.Failure = SaveLate
	case c.ShortOfSpace:
		r.Failure = SaveLacksSpace
	case !s.canSave(h.Cluster, r):
		r.Failure = SaveOutdated
	default:
		r.Tries++
	}
	h.putSave(r)
	s.putPointHistory(h)
	return nil
}

// editOpenSave returns a copy of a history and its open request, if that is as a member has seen it.
func (s *State) editOpenSave(host string, epoch uint64, set, id string, tries uint64) (*PointHistory, PointSave, error) {
	cl, err := s.clusterOfPointReport(host, epoch)
	if err != nil {
		return nil, PointSave{}, err
	}
	h := s.PointHistory(cl.Name, set)
	r, isOpen := h.OpenSave()
	if !isOpen || r.ID != id || r.Tries != tries {
		return nil, r, overtaken()
	}
	return h.edit(), r, nil
}

// ReportSave records the outcome of an attempt. It is [ErrStale] if the request has ended, or has a later attempt.
type ReportSave struct {
	Host  string `cbor:"1,keyasint"`
	Epoch uint64 `cbor:"2,keyasint"`
	Set   string `cbor:"3,keyasint"`
	ID    string `cbor:"4,keyasint"`
	Tries uint64 `cbor:"5,keyasint,omitempty"`
	At    Time   `cbor:"6,keyasint,omitempty"` // before the driver's call, on the member's clock

	// Problem is empty after a success. With MayRetry, the request stays open for its further attempts.
	Problem  string `cbor:"7,keyasint,omitempty" chars:"1024"`
	MayRetry bool   `cbor:"8,keyasint,omitempty"`
}

func (c ReportSave) service() string { return c.Host }

func (c ReportSave) apply(s *State, _ Meta) error {
	h, r, err := s.editOpenSave(c.Host, c.Epoch, c.Set, c.ID, c.Tries)
	if err != nil {
		return err
	}

	r.Problem = c.Problem
	h.putSave(r)
	switch {
	case c.MayRetry && r.Tries < maxSaveTries:
	case c.Problem != "" || r.Tries == 0: //mutant:failed-save-counts
		h.failOpenSave(SaveRefused)
	case !s.canSave(h.Cluster, r):
		h.failOpenSave(SaveOutdated)
	default:
		v, _ := s.Volume(r.Disks[0].VolumeID)
		h.dropSaves(PointSave.IsOpen)
		h.Points = append(h.Points, Point{
			ID: r.PointID(), Name: r.Name, Maker: r.Maker, At: c.At, Clock: s.RetentionClock(), Disks: r.Disks, Sites: []string{v.Site},
		})
	}
	s.putPointHistory(h)
	return nil
}

// noteLostSaves follows a switch. It lists the saved points that no site has any more as lost, and tells their owners.
// h must be a copy.
func (s *State) noteLostSaves(h *PointHistory, before []Point, m Meta) {
	for i, p := range before {
		if p.Name == "" || p.Discarded || len(h.Points[i].Sites) > 0 { //mutant:saved-point-vanishes
			continue
		}
		h.Points[i].Name = "" // a rollback may still refer to the point
		h.putSave(PointSave{ID: p.ID, Name: p.Name, At: p.At, Disks: p.Disks, Maker: p.Maker, Failure: SaveLost})

		if stored := s.StoredVolumes(&p); len(stored) > 0 {
			n := noteAbout(&stored[0], NoteSaveLost)
			n.ProjectID = p.Disks[0].ProjectID
			n.Name = p.Name
			n.AsOf = p.At
			s.addOwnerNote(n, m)
		}
	}
}
