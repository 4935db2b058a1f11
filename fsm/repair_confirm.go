package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// This file has the commands that end a [Doubt]: Nova's report, and an operator's confirmation. A survey ends
// doubts too, see [State.endSurveyedDoubts].

// MaxVolumeUses is the number of volumes that one [ReportUses] may name.
const MaxVolumeUses = 100

// VolumeUse says which servers have a volume, according to Nova.
type VolumeUse struct {
	VolumeID string      `cbor:"1,keyasint"`
	Servers  []ServerUse `cbor:"2,keyasint,omitempty" items:"1000"`
	Ended    []string    `cbor:"3,keyasint,omitempty" items:"1000"` // ids of recorded attachments that their servers no longer have
}

// ServerUse is one server of a [VolumeUse].
type ServerUse struct {
	Instance     string `cbor:"1,keyasint"`
	ProjectID    string `cbor:"2,keyasint,omitempty"`
	AttachmentID string `cbor:"3,keyasint"` // empty: the server gets no attachment, see [Doubt].Recent
}

// ReportUses corrects the attachments of unconfirmed volumes by a complete list of Nova's servers.
// A server of the recorded project also confirms the owner. A server that is left without an attachment
// keeps the use in doubt.
type ReportUses struct {
	Incarnation uint64      `cbor:"1,keyasint,omitempty"` // of the state before Nova was asked
	Volumes     []VolumeUse `cbor:"2,keyasint,omitempty" items:"100"`
}

func (c ReportUses) apply(s *State, m Meta) error {
	if c.Incarnation != s.Incarnation() {
		return overtaken()
	}
	for _, use := range c.Volumes {
		d, _ := s.Doubt(use.VolumeID)
		v, _, err := s.editVolume(use.VolumeID)
		if err != nil || !d.Use {
			continue
		}
		isOwners := func(server ServerUse) bool { return server.ProjectID == v.ProjectID }
		d.Owner = d.Owner && !slices.ContainsFunc(use.Servers, isOwners)
		d.UsedBy = ""
		if d.Owner && len(use.Servers) > 0 {
			d.UsedBy = use.Servers[0].ProjectID
		}
		use.correctAttachments(s, v, cmp.Or(d.UsedBy, v.ProjectID), m)

		unrecorded := use.unrecordedServer(s.Attachments(v.ID), v.ProjectID)
		d.Server = unrecorded.Instance
		d.Use = d.Server != ""
		if d.Use && !isOwners(unrecorded) {
			d.UsedBy = unrecorded.ProjectID
		}
		s.putDoubt(&d)
	}
	return nil
}

// unrecordedServer returns a server that is left without a new or a recorded attachment, if any. It prefers
// one that does not belong to the volume's owner.
func (use VolumeUse) unrecordedServer(recorded []Attachment, project string) (found ServerUse) {
	for _, server := range use.Servers {
		isOfServer := func(a Attachment) bool { return strings.EqualFold(a.Instance, server.Instance) }
		if server.AttachmentID != "" || slices.ContainsFunc(recorded, isOfServer) {
			continue
		}
		if server.ProjectID != project {
			return server
		}
		found = server
	}
	return found
}

// correctAttachments gives a volume the attachments that Nova has. They keep Nova's ids, because Nova
// removes a volume from its server if a reboot finds no attachment. For that reason they also belong to the given
// project, which is the likely owner.
func (use VolumeUse) correctAttachments(s *State, v *Volume, project string, m Meta) {
	changed := false
	for _, a := range s.Attachments(v.ID) {
		if slices.Contains(use.Ended, a.ID) {
			s.dropAttachment(&a)
			changed = true
		}
	}

	for _, server := range use.Servers {
		if _, known := s.attachments.Get(server.AttachmentID); known || server.AttachmentID == "" {
			continue
		}
		a := &Attachment{
			ID: server.AttachmentID, VolumeID: v.ID, ProjectID: project, Status: AttachAttached, Instance: server.Instance,
			AttachedAt: m.At, CreatedAt: m.At, UpdatedAt: m.At, Index: s.nextIn(s.attachmentOrder, m),
		}
		s.connect(a, v)
		s.putAttachment(a)
		changed = true
	}

	if !changed {
		return
	}

	// The server has undeleted the volume, or ended its offer, in the lost part of the log.
	if len(use.Servers) > 0 && v.Retained() {
		s.undeleteVolume(v.ID, m)
		v, _, _ = s.editVolume(v.ID)
	}
	if len(use.Servers) > 0 && (v.Status == StatusAvailable || v.Status == StatusAwaitingTransfer) {
		v.Status = StatusInUse
		s.noteWriteAccess(v.ID)
	}
	if !v.busy() {
		s.followAttachments(v)
	}
	s.putVolume(v, m)
}

// ConfirmVolumes is an operator's confirmation that the recorded owners and attachments are right.
type ConfirmVolumes struct {
	IDs []string `cbor:"1,keyasint,omitempty" items:"1000"`
	All bool     `cbor:"2,keyasint,omitempty"` // except those that Nova contradicts, see [Doubt.IsContradicted]

	// ProjectID names the true owner of the volumes in IDs. A volume that changes hands loses its former
	// owner's attachments. Its use stays in doubt, unless Nova has found it on a server of the new one.
	ProjectID string `cbor:"3,keyasint,omitempty"`

	// FromNova says instead that Nova is newer than the records of the volumes in IDs. They stay closed until
	// the next [ReportUses] has corrected their attachments.
	FromNova bool `cbor:"4,keyasint,omitempty"`
}

func (c ConfirmVolumes) apply(s *State, m Meta) error {
	for _, id := range c.IDs {
		if _, exists := s.volumes.Get(id); !exists {
			return noVolume(id)
		}
		if _, inDoubt := s.doubts.Get(id); !inDoubt {
			return refuseField(ErrConflict, VolumeConfirmed, "volume_id", id)
		}
	}

	for _, id := range c.IDs {
		d, _ := s.Doubt(id)
		if c.FromNova {
			d.Recent = false
			s.putDoubt(&d)
			continue
		}
		v, _ := s.stored(id)
		if c.ProjectID == "" || c.ProjectID == v.ProjectID {
			s.doubts.Delete(id)
			continue
		}
		ofNewOwner := slices.DeleteFunc(s.Attachments(id), func(a Attachment) bool { return a.ProjectID != c.ProjectID })
		s.repeatTransfer(&v, owner{project: c.ProjectID}, m)
		s.putDoubt(&Doubt{VolumeID: id, Use: len(ofNewOwner) == 0, Recent: d.Recent, Server: d.Server})
		s.reattach(id, ofNewOwner, m)
	}

	if c.All {
		for _, d := range slices.Collect(s.Doubts()) {
			if !d.IsContradicted() { //mutant:confirm-all-undoes-a-known-transfer
				s.doubts.Delete(d.VolumeID)
			}
		}
	}
	return nil
}

// reattach gives a volume back some attachments that it has just lost.
func (s *State) reattach(volume string, attachments []Attachment, m Meta) {
	v, _, err := s.editVolume(volume)
	if err != nil || len(attachments) == 0 {
		return
	}
	for _, a := range attachments {
		s.putAttachment(&a)
	}
	if v.Status == StatusAvailable {
		v.Status = StatusInUse
	}
	s.putVolume(v, m)
}

// repeatTransfer gives a volume and its owner's snapshots to the project that had accepted them.
func (s *State) repeatTransfer(v *Volume, to owner, m Meta) {
	for _, id := range s.VolumeSnapshots(v.ID) {
		if sn, _ := s.snapshots.Get(id); sn.ProjectID == v.ProjectID && sn.GroupSnapshotID == "" {
			s.giveSnapshot(id, to, m)
			s.changeHands(id, to, m)
		}
	}
	s.changeHands(v.ID, to, m)
	s.enforceOwner(Owner{ID: v.ID, ProjectID: to.project}, m)
}

// doubtSite closes a cluster until an operator names its active site, unless its storage would show a
// failover that the log lacks. The cluster must be a copy.
func (s *State) doubtSite(cl *Cluster) {
	if !s.has(doubtsBackups) || !s.hasTargets(cl.Name) || s.storageTellsSite(cl.Name) {
		return
	}
	cl.Unadopted = true
	cl.SiteUnknown = true
}

// storageTellsSite reports whether a cluster's storage is known to record fencing tokens or the active site.
func (s *State) storageTellsSite(cluster string) bool {
	for site := range s.Sites(cluster) {
		if site.Seen.InUse || site.Seen.Epoch > 0 {
			return true
		}
	}
	can, _ := s.Abilities(cluster)
	return can.Owners || can.Ancestry
}
