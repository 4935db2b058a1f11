package fsm

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// When a deployment continues from a state backup or from a minority's log, any volume may have been transferred or
// attached since. So requests to attach, change or delete a volume are refused until its owner and its attachments
// are confirmed: see repair_confirm.go. Existing attachments keep working, and the volume still fails over.

// Doubt records which facts about a volume may be outdated, because the end of the log was lost.
type Doubt struct {
	VolumeID string `cbor:"1,keyasint"`
	Owner    bool   `cbor:"2,keyasint,omitempty"` // the volume may have been transferred to another project
	Use      bool   `cbor:"3,keyasint,omitempty"` // the volume may have been attached to a server

	// UsedBy is the project of a server to which Nova has attached the volume, if that is not the recorded owner.
	UsedBy string `cbor:"4,keyasint,omitempty"`

	// Recent says that the record comes from a surviving node's log, and not from a backup. It may then be
	// newer than Nova's database, which can come back from a replica after the same disaster.
	Recent bool `cbor:"5,keyasint,omitempty"`

	// Server is one to which Nova has attached the volume, although a recent record has no such attachment.
	Server string `cbor:"6,keyasint,omitempty"`
}

// IsContradicted reports whether Nova is known to disagree with the record.
func (d Doubt) IsContradicted() bool { return d.Server != "" || (d.Owner && d.UsedBy != "") }

type doubtTable struct {
	doubts tree.Map[string, *Doubt] // by volume
}

func (t *doubtTable) copyFrom(s *State) { t.doubts = tree.Copy(s.doubts) }

func (t *doubtTable) sections(*State) []section {
	return []section{sectionOf(90, t.doubts, t.putDoubt)}
}

// putDoubt stores a record, or deletes it if nothing is in doubt.
func (t *doubtTable) putDoubt(d *Doubt) {
	if !d.Owner && !d.Use {
		t.doubts.Delete(d.VolumeID)
		return
	}
	t.doubts.Set(d.VolumeID, d)
}

// Doubt returns what is not confirmed about a volume, if anything.
func (s *State) Doubt(volume string) (Doubt, bool) { return deref(s.doubts.Get(volume)) }

// Doubts yields the doubts about all volumes, by volume.
func (s *State) Doubts() iter.Seq[Doubt] { return tree.Values(s.doubts) }

// DoubtCount returns the number of unconfirmed volumes.
func (s *State) DoubtCount() int { return s.doubts.Len() }

// doubtVolume closes a volume whose record may be outdated.
func (s *State) doubtVolume(v *Volume, fromBackup bool) {
	if !s.has(doubtsBackups) || !v.belongsToUser() {
		return
	}
	earlier, _ := s.Doubt(v.ID)
	isOld := fromBackup || (earlier.Use && !earlier.Recent) // a recovery makes a restored record no newer
	s.putDoubt(&Doubt{VolumeID: v.ID, Owner: true, Use: true, Recent: !isOld})
}

// doubtUse asks for the servers of an unconfirmed volume again, because it has lost its attachments.
func (s *State) doubtUse(volume string) {
	if d, ok := s.Doubt(volume); ok {
		d.Use = true
		s.putDoubt(&d)
	}
}

// endSurveyedDoubts ends the doubts that a survey has settled. The storage may keep the owners, and a
// volume without data needs no protection.
func (s *State) endSurveyedDoubts(cl *Cluster, unreached []string) {
	if s.doubts.Len() == 0 {
		return
	}
	can, _ := s.Abilities(cl.Name)
	for _, d := range slices.Collect(s.Doubts()) {
		v, _ := s.Volume(d.VolumeID)
		switch {
		case v.ClusterName() != cl.Name, slices.Contains(unreached, v.Site):
		case v.Uncreated && len(unreached) == 0:
			s.doubts.Delete(v.ID)
		case can.Owners:
			d.Owner = false
			s.putDoubt(&d)
		}
	}
}

// belongsToUser reports whether a user has created the volume. It may be retained.
func (v *Volume) belongsToUser() bool { return v.Role == "" || v.Retained() }
