package fsm

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// LostCopy names data that only a site has which a failover has left.
type LostCopy struct {
	Site      string `cbor:"1,keyasint,omitempty"`
	Reference string `cbor:"2,keyasint,omitempty"` // the driver's name for them
}

// RescueVolume requests a new volume with the content of a lost copy. The site keeps that copy until
// the volume has it. Data come first, so neither a full quota nor a disabled cluster prevents it.
// An owner's copy of a point, however, is an ordinary creation.
type RescueVolume struct {
	Volume Volume   `cbor:"1,keyasint"` // with its Cluster, or the host of a standalone service there
	From   LostCopy `cbor:"2,keyasint"`

	BackupID string `cbor:"3,keyasint,omitempty" json:",omitempty"` // in place of From, for a volume that a failover has left behind

	Point PointSource `cbor:"10,keyasint,omitzero" json:",omitzero" since:"7"` // in place of both

	Owner string `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // see [ownersCommand]
}

func (c RescueVolume) apply(s *State, m Meta) (err error) {
	v := c.Volume
	v.Reference, v.SnapshotID, v.SourceVolumeID, v.GroupID = "", "", "", ""
	v.Host = s.ownerFor(&v, "")
	if err := cmp.Or(v.checkNew(), s.screenType(&v), s.placeVolume(&v, m), c.takeSource(s, &v)); err != nil {
		return err
	}
	if err := s.RefuseOwnersVolumes(c.Owner, []Volume{v}); err != nil { //mutant:owners-copy-ignores-the-quota
		return err
	}
	if v.ImageMetadata, err = setProperties(nil, c.Volume.ImageMetadata); err != nil {
		return err
	}
	v.RescuedFrom = c.Volume.RescuedFrom // placeVolume clears it, so that only a rescue has one
	s.addVolume(&v)
	if b, fromBackup := s.backups.Get(c.BackupID); fromBackup {
		s.passSchedules(s.originalOf(&v, b), &v)
	}
	s.owe(&Operation{Kind: OpCreateVolume, VolumeID: v.ID, Host: v.Host, Cluster: v.ClusterName(), Lost: c.From, Point: c.Point, Job: Job{BackupID: c.BackupID}}, m)
	return nil
}

// RefuseOwnersVolumes returns why a project cannot get some new volumes together. An empty owner is an operator.
func (s *State) RefuseOwnersVolumes(owner string, volumes []Volume) error {
	if owner == "" {
		return nil
	}
	for _, v := range volumes {
		if t, isTyped := s.TypeNamed(v.VolumeType); isTyped && !s.TypeOpenTo(&t, owner) {
			return refuseField(ErrNotFound, VolumeTypeNotFound, "volume_type", v.VolumeType)
		}
		cl, _ := s.Cluster(v.ClusterName())
		if err := cl.enabled(); err != nil {
			return err
		}
	}
	return s.checkQuotaOfAll(owner, volumes)
}

// originalOf returns the volume that a rescue replaces. Of one that is gone, only the id and the project are known.
func (s *State) originalOf(rescued *Volume, b *VolumeBackup) *Volume {
	id, isNamed := strings.CutPrefix(rescued.RescuedFrom, BackupSource(b.ID, ""))
	if !isNamed {
		id = b.retentionVolumeID()
	}
	if v, exists := s.stored(id); exists {
		return &v
	}
	return &Volume{ID: id, ProjectID: b.ProjectID}
}

func (c RescueVolume) takeSource(s *State, v *Volume) error {
	if c.Point != (PointSource{}) {
		if c.From != (LostCopy{}) || c.BackupID != "" {
			return refuseField(ErrInvalid, SeveralSources, "point", c.Point.ID)
		}
		return s.checkPointSource(v, c.Point)
	}
	if c.BackupID != "" {
		if c.From != (LostCopy{}) {
			return refuseField(ErrInvalid, SeveralSources, "backup_id", c.BackupID)
		}
		return s.prepareCreateFromBackup(v, c.BackupID)
	}
	if s.givenUp(v.ClusterName(), c.From.Site) { //mutant:rescue-beside-a-resync
		return refuseField(ErrConflict, LostWritesGivenUp, "backend_id", c.From.Site, v.ClusterName())
	}
	return checkName("backend_id", c.From.Site)
}

// refuseRescuing returns an error while a new volume needs what only a site has.
func (s *State) refuseRescuing(cluster, site string) error {
	if s.refuseHeld("", tree.ChildKey(cluster, site)) != nil {
		return refuseField(ErrConflict, RescueUnderWay, "backend_id", site, cluster)
	}
	return nil
}
