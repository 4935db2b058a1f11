package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// MaxSettled is how many volumes one [SettleVolumes] may name.
const MaxSettled = 1000

// SettleVolumes requests that volumes which someone has switched at the storage are open at their own
// site again, and only there. It skips those that are gone, left behind, or being settled.
type SettleVolumes struct {
	Cluster string   `cbor:"1,keyasint"`
	Volumes []string `cbor:"2,keyasint,omitempty" items:"1000"`
}

func (c SettleVolumes) apply(s *State, m Meta) error {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok || s.memberOr(c.Cluster, "") == "" {
		return clusterNotFound(c.Cluster)
	}
	if err := s.serves(cl); err != nil {
		return err
	}
	owed := s.Settling()
	for i, id := range c.Volumes {
		if v, _ := s.Volume(id); v.ClusterName() == c.Cluster && v.Follows() && !owed[id] {
			op := &Operation{Kind: OpSettleVolume, VolumeID: id, Cluster: c.Cluster, Host: s.ownerFor(&v, "")}
			s.noteEnd(op, nil, m) // the failure of an earlier request is over
			s.oweNth(op, i, m)
			owed[id] = true
		}
	}
	return nil
}

// Settling returns the ids of the volumes that are being settled.
func (s *State) Settling() map[string]bool {
	owed := map[string]bool{}
	for op := range tree.Values(s.readers) {
		if op.Kind == OpSettleVolume {
			owed[op.VolumeID] = true
		}
	}
	return owed
}

// RefuseSwitched returns why a volume that waits to be settled gets no connection.
func RefuseSwitched(volume string) error {
	return refuseField(ErrConflict, VolumeSwitched, "volume_id", volume)
}
