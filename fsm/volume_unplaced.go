package fsm

// RecordUnplaced records a new volume that no backend can take. Cinder's clients expect it
// in error, with a message. It has no host and no data, so its deletion needs no member.
type RecordUnplaced struct {
	Volume Volume `cbor:"1,keyasint"`
	Why    string `cbor:"2,keyasint,omitempty" chars:"4096"`
}

func (c RecordUnplaced) apply(s *State, m Meta) error {
	return s.recordUnplaced(&c.Volume, refuse(ErrConflict, NoValidBackend, c.Why), m)
}

func (s *State) recordUnplaced(asked *Volume, why *Refusal, m Meta) error {
	if err := asked.checkNew(); err != nil {
		return err
	}
	if _, taken := s.volumes.Get(asked.ID); taken {
		return refuseField(ErrExists, VolumeExists, "id", asked.ID)
	}
	if err := s.checkQuota(asked, Usage{Volumes: 1, Gigabytes: asked.Size}); err != nil {
		return err
	}
	s.addVolume(&Volume{
		ID: asked.ID, ProjectID: asked.ProjectID, UserID: asked.UserID, Name: asked.Name, Description: asked.Description,
		Size: asked.Size, VolumeType: asked.VolumeType, Metadata: asked.Metadata,
		Status: StatusError, Uncreated: true, CreatedAt: m.At, Index: s.nextIn(s.volumeOrder, m),
	})
	s.noteEnd(&Operation{Kind: OpCreateVolume, VolumeID: asked.ID}, why, m)
	return nil
}

// screen rejects a volume type as for a [CreateVolume].
func (c RecordUnplaced) screen(s *State) error { return s.screenType(&c.Volume) }

func (v *Volume) unplaced() bool { return v.Host == "" }
