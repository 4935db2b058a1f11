package fsm

import (
	"slices"
	"strconv"
	"strings"
)

// guarded is a command with a rule that log format 4 added. [State.Apply] checks it before the
// command's other rules.
type guarded interface{ guard(*State) error }

// guard spares a volume that a server may be writing to, and the snapshots of other projects.
func (c DeleteVolume) guard(s *State) error {
	v, ok := s.stored(c.ID)
	if !ok {
		return nil
	}
	reaches := func(a Attachment) bool { return a.Status != AttachReserved }
	if c.Force && slices.ContainsFunc(s.Attachments(c.ID), reaches) { //mutant:attached-volume-deleted-by-force
		return refuseField(ErrConflict, VolumeAttached, "volume_id", c.ID)
	}
	if !c.Cascade || c.Force || c.Others {
		return nil
	}
	ids, _ := s.snapshotsIn(c.ID)
	for _, id := range ids {
		if sn, ok := s.snapshots.Get(id); ok && sn.ProjectID != v.ProjectID { //mutant:cascade-into-another-project
			return refuseField(ErrConflict, SnapshotOfAnotherProject, "volume_id", c.ID)
		}
	}
	return nil
}

// guard spares the volumes that the group's owner could not delete one by one.
func (c DeleteGroup) guard(s *State) error {
	g, ok := s.groups.Get(c.ID)
	if !ok || !c.Volumes {
		return nil
	}
	for _, id := range s.GroupVolumes(c.ID) {
		if v, _ := s.stored(id); v.ProjectID != g.ProjectID && !c.Others { //mutant:group-deletes-another-project
			return groupRefusal(g, VolumeOfAnotherProject, id)
		}
		if err := s.refuseFor(id, ConditionMaintenance); err != nil { //mutant:group-deletes-in-maintenance
			return err
		}
	}
	return nil
}

func (c EditVolume) guard(s *State) error        { return s.refuseUse(c.ID, UseEdit) }
func (c EditImageMetadata) guard(s *State) error { return s.refuseUse(c.ID, UseEdit) }

func (c ResetVolume) guard(s *State) error {
	if v, _ := s.stored(c.ID); v.Role != "" || !c.endsMigration() {
		return s.refuseUse(c.ID, UseAdminister)
	}
	return nil
}

// ReadOnly reports whether servers may only read the volume.
func (v *Volume) ReadOnly() bool {
	return slices.Contains(v.AdminMetadata, KeyValue{Key: metadataReadonly, Value: pyBool(new(true))})
}

// AttachedReadOnly reports whether the volume was last attached in one step, and read-only.
func (v *Volume) AttachedReadOnly() bool {
	return slices.Contains(v.AdminMetadata, KeyValue{Key: metadataAttachedMode, Value: ModeReadOnly})
}

// guard rejects an attachment that records a server as writing to a read-only volume.
func (c CreateAttachment) guard(s *State) error {
	a := &c.Attachment
	if v, _ := s.stored(a.VolumeID); v.ReadOnly() && a.Status == AttachAttached && a.Mode != ModeReadOnly {
		return refuseField(ErrConflict, VolumeReadOnly, "mode", a.Mode, v.ID)
	}
	return nil
}

// guard keeps a read-only attachment so, and keeps servers from ending the maintenance of a volume.
func (c UpdateAttachment) guard(s *State) error {
	a, ok := s.attachments.Get(c.ID)
	if !ok {
		return nil
	}
	if !c.Complete && a.Mode == ModeReadOnly && c.Mode != ModeReadOnly { //mutant:read-only-becomes-writable
		return refuseField(ErrConflict, AttachmentReadOnly, "mode", c.Mode, a.ID)
	}
	return s.refuseFor(a.VolumeID, ConditionMaintenance) //mutant:connected-in-maintenance
}

func (c CreateVolume) guard(s *State) error { return s.checkSize(c.Volume.VolumeType, c.Volume.Size) }

func (c RecordUnplaced) guard(s *State) error { return s.checkSize(c.Volume.VolumeType, c.Volume.Size) }

func (c ExtendVolume) guard(s *State) error {
	v, _ := s.stored(c.ID)
	return s.checkSize(v.VolumeType, c.Size)
}

func (c RetypeVolume) guard(s *State) error {
	v, _ := s.stored(c.ID)
	return s.checkSize(c.Type, v.Size)
}

// The extra specs that bound the size of a type's volumes, in GiB.
const (
	specMinSize = "provisioning:min_vol_size"
	specMaxSize = "provisioning:max_vol_size"
)

// checkSize rejects a size that a volume type does not allow. A limit that is no number allows
// none, because its author meant to forbid some.
func (s *State) checkSize(volumeType string, size int64) error {
	t, _ := s.TypeNamed(volumeType)
	for _, spec := range t.ExtraSpecs {
		if spec.Key != specMinSize && spec.Key != specMaxSize || spec.Value == "" || size < 1 { // other rules refuse that size
			continue
		}
		switch limit, err := strconv.ParseInt(strings.TrimSpace(spec.Value), 10, 64); {
		case err != nil:
			return refuseField(ErrInvalid, SizeLimitInvalid, "volume_type", t.Name, spec.Key, spec.Value)
		case spec.Key == specMinSize && size < limit:
			return refuseField(ErrInvalid, SizeBelowType, "size", size, limit, t.Name)
		case spec.Key == specMaxSize && size > limit:
			return refuseField(ErrInvalid, SizeAboveType, "size", size, limit, t.Name)
		}
	}
	return nil
}
