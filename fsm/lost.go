package fsm

import "cmp"

// LostAt returns the site where a volume was left, if its services cannot reach it since
// the last switch. An unreplicated volume stays at the site that stores it. A volume
// whose promotion failed stays at the last site where it was in use.
func (s *State) LostAt(id string) (site string, lost bool) {
	v, ok := s.stored(id)
	if !ok {
		return "", false
	}
	return s.lostAt(&v)
}

func (s *State) lostAt(v *Volume) (site string, lost bool) {
	if s.oldRules() {
		return "", false // df4a9ef worked on such a volume like on any other
	}
	seen, lost := s.derive(v)
	if lost && seen.Replicated && seen.BackendID == "" {
		return s.leftInHistory(&seen), true
	}
	return seen.Site, lost
}

// refuseLost refuses to delete a volume, or its snapshots, while the volume is out of
// reach. The data would stay at the other site without any record of it. If the cluster
// cannot serve, refuseLost returns that error instead, because the commands that it
// suggests would fail.
func (s *State) refuseLost(v *Volume) error {
	site, lost := s.lostAt(v)
	cl, ok := s.clusters.Get(v.clusterName())
	if !lost || !ok { //mutant:lost-volume-deleted
		return nil
	}
	if err := s.serves(cl); err != nil {
		return err
	}
	return refuseField(ErrConflict, VolumeLeft, "site", site, v.ID)
}

// ForgetVolume forgets a volume that is out of reach, with its snapshots, and leaves its
// data on the storage. An operator uses it if the volume's site will not come back.
type ForgetVolume struct {
	ID   string `cbor:"1,keyasint"`
	Site string `cbor:"2,keyasint"` // site where the volume was left; the state rejects any other one
}

func (c ForgetVolume) apply(s *State, _ Meta) error {
	v, seen, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}
	if cl, ok := s.clusters.Get(v.clusterName()); ok {
		if err := s.serves(cl); err != nil {
			return err
		}
	}
	site, lost := s.lostAt(v)
	snapshots, busy := s.snapshotsIn(v.ID)
	switch {
	case !lost:
		return refuseField(ErrConflict, VolumeWithinReach, "volume_id", v.ID)
	case c.Site != site: //mutant:forgotten-within-reach
		return refuseField(ErrConflict, VolumeLeftElsewhere, "site", c.Site, v.ID, site).allowing(site)
	case seen.busy() || busy:
		return refuseField(ErrConflict, VolumeBusy, "volume_id", v.ID)
	case s.attached(v.ID):
		return refuseField(ErrConflict, VolumeAttached, "volume_id", v.ID)
	case len(snapshots) > maxCascade:
		return refuseField(ErrTooLarge, TooManySnapshots, "volume_id", v.ID, maxCascade)
	}
	s.dropWith(&Operation{Snapshots: snapshots}, v)
	return nil
}

// endLost turns the end of an operation into a failure if a switch has put the volume out
// of reach meanwhile. The driver worked at the active site, where the volume is not.
func (c EndOperation) endLost(s *State, op *Operation) EndOperation {
	for _, id := range s.worksOn(op) {
		if _, lost := s.LostAt(id); lost {
			c.Error, c.Update = cmp.Or(c.Error, "out of reach"), VolumeUpdate{} // the text is part of the log's format
		}
	}
	return c
}
