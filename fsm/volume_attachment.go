package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// AttachStatus is the status of an attachment, in Cinder's terms.
type AttachStatus string

// The statuses of an attachment.
const (
	AttachReserved  AttachStatus = "reserved"
	AttachAttaching AttachStatus = "attaching" // its connector is known
	AttachAttached  AttachStatus = "attached"
)

// ModeReadOnly is the mode of an attachment whose server may not write.
const ModeReadOnly = "ro"

// Attachment records which server uses a volume, or is about to.
type Attachment struct {
	ID         string       `cbor:"1,keyasint"`
	VolumeID   string       `cbor:"2,keyasint"`
	ProjectID  string       `cbor:"3,keyasint,omitempty"` // the volume's project
	Status     AttachStatus `cbor:"4,keyasint"`
	Instance   string       `cbor:"5,keyasint,omitempty"` // UUID of the server
	HostName   string       `cbor:"6,keyasint,omitempty"`
	Mountpoint string       `cbor:"7,keyasint,omitempty"`
	Mode       string       `cbor:"8,keyasint,omitempty"` // rw or ro; empty if the client named none
	Connected  bool         `cbor:"9,keyasint,omitempty"` // the client has given a connector
	AttachedAt Time         `cbor:"10,keyasint,omitempty"`
	CreatedAt  Time         `cbor:"11,keyasint,omitempty"`
	UpdatedAt  Time         `cbor:"12,keyasint,omitempty"`
	Index      uint64       `cbor:"13,keyasint,omitempty"`                   // its place in lists, see place
	Connector  string       `cbor:"14,keyasint,omitempty" bytes:"16384"`     // what the server says about itself, as JSON; only if the storage needs it
	Site       string       `cbor:"15,keyasint,omitempty"`                   // where the server's connection leads
	SiteEpoch  uint64       `cbor:"16,keyasint,omitempty"`                   // epoch that had led to Site when the server connected
	Export     Export       `cbor:"17,keyasint,omitzero" json:"-" since:"3"` // the last answer of the driver
}

// MaxConnector is the greatest length of a connector in bytes.
const MaxConnector = 16 << 10

type attachmentTable struct {
	attachments     tree.Map[string, *Attachment]
	attachmentOrder tree.Map[uint64, string]
	attachmentsOf   tree.Map[string, string] // volume id/attachment id -> attachment id

	attachmentsByProject  projectIndex
	attachmentsByInstance projectIndex // ordered by the instance in place of the project
}

func (t *attachmentTable) copyFrom(s *State) {
	t.attachments = tree.Copy(s.attachments)
	t.attachmentOrder = tree.Copy(s.attachmentOrder)
	t.attachmentsOf = tree.Copy(s.attachmentsOf)
	t.attachmentsByProject = copyOfListed(s.attachmentsByProject)
	t.attachmentsByInstance = copyOfListed(s.attachmentsByInstance)
}

func (t *attachmentTable) sections(s *State) []section {
	return []section{sectionOf(13, t.attachments, s.putAttachment)}
}

// Attachment returns the attachment with the given id.
func (s *State) Attachment(id string) (Attachment, bool) { return deref(s.attachments.Get(id)) }

// Attachments returns the attachments of a volume, by id.
func (s *State) Attachments(volumeID string) []Attachment {
	var all []Attachment
	tree.EachChild(s.attachmentsOf, volumeID, func(_, id string) bool {
		if a, ok := s.attachments.Get(id); ok {
			all = append(all, *a)
		}
		return true
	})
	return all
}

// EveryAttachment yields the attachments created before a log index, newest first. A
// before of zero starts with the newest.
func (s *State) EveryAttachment(before uint64) iter.Seq[Attachment] {
	return tree.NewestFirst(s.attachmentOrder, s.Attachment, before)
}

// connect records where the connection of a server leads.
func (s *State) connect(a *Attachment, v *Volume) { a.Site, a.SiteEpoch = s.reach(v) }

// reach returns where servers reach a volume, and the epoch that led there.
func (s *State) reach(v *Volume) (site string, epoch uint64) {
	cl, ok := s.clusters.Get(v.ClusterName())
	switch {
	case !ok:
		return "", 0
	case !v.Replicated: // it never moves
		return cmp.Or(v.BackendID, cl.ActiveBackendID), 0
	}
	at := cl.siteOf(s.replicaGroup(v))
	return at.backend, at.epoch
}

// Stale reports whether a switch has moved the volume of an attachment since its server
// connected. The server then still has the old connection. Site is where the volume is now.
func (s *State) Stale(a *Attachment) (site string, stale bool) {
	v, ok := s.stored(a.VolumeID)
	if !ok {
		return "", false
	}
	site, epoch := s.reach(&v)
	return site, a.Site != "" && (site != a.Site || epoch != a.SiteEpoch)
}

// Connects reports whether servers need the driver's help to reach the volumes of a
// cluster. Without it, the location of a volume is enough.
func (s *State) Connects(cluster string) bool {
	for svc := range s.Members(cluster) {
		if svc.Reported.Connects {
			return true
		}
	}
	return false
}

// StorageOf returns the vendor and the protocol of a cluster's storage, as its members'
// drivers say. Both are empty if no driver does.
func (s *State) StorageOf(cluster string) (vendor, protocol string) {
	for svc := range s.Members(cluster) {
		vendor, protocol = cmp.Or(vendor, svc.Reported.Vendor), cmp.Or(protocol, svc.Reported.Protocol)
	}
	return vendor, protocol
}

func (s *State) attached(volumeID string) bool {
	return tree.HasChild(s.attachmentsOf, volumeID)
}

func (s *State) putAttachment(a *Attachment) {
	if old, replaced := s.attachments.Set(a.ID, a); replaced {
		s.attachmentsByProject.Delete(listed{old.ProjectID, old.Index})
		s.attachmentsByInstance.Delete(listed{old.Instance, old.Index})
	}
	s.attachmentsByProject.Set(listed{a.ProjectID, a.Index})
	s.attachmentsByInstance.Set(listed{a.Instance, a.Index})
	s.attachmentOrder.Set(a.Index, a.ID)
	s.attachmentsOf.Set(tree.ChildKey(a.VolumeID, a.ID), a.ID)
}

func (s *State) dropAttachment(a *Attachment) {
	if old, existed := s.attachments.Delete(a.ID); existed {
		s.attachmentsByProject.Delete(listed{old.ProjectID, old.Index})
		s.attachmentsByInstance.Delete(listed{old.Instance, old.Index})
	}
	s.attachmentOrder.Delete(a.Index)
	s.attachmentsOf.Delete(tree.ChildKey(a.VolumeID, a.ID))
	s.noteDetached(a)
}

// dropAttachments forgets all attachments of a volume.
func (s *State) dropAttachments(volumeID string) {
	for _, a := range s.Attachments(volumeID) {
		s.dropAttachment(&a)
	}
}

func noAttachment(id string) error {
	return refuseField(ErrNotFound, AttachmentNotFound, "attachment_id", id)
}

// followAttachments sets the status of a volume after one of its attachments has ended.
// The most advanced remaining attachment decides, as in Cinder's attachment_delete.
func (s *State) followAttachments(v *Volume) {
	if !s.has(followsAttachments) {
		return
	}

	// A status that does not depend on the attachments, such as an error, stays.
	if !slices.Contains([]VolumeStatus{StatusInUse, StatusReserved, StatusAttaching, StatusDetaching}, v.Status) {
		if !s.attached(v.ID) {
			v.forgetMode()
		}
		return
	}

	left := s.Attachments(v.ID)
	has := func(status AttachStatus) bool {
		return slices.ContainsFunc(left, func(a Attachment) bool { return a.Status == status })
	}
	switch {
	case has(AttachAttached): //mutant:detach-frees-a-shared-volume
		v.Status = StatusInUse
	case has(AttachAttaching):
		v.Status = StatusAttaching
	case len(left) > 0:
		v.Status = StatusReserved
	default:
		v.Status = StatusAvailable
		v.forgetMode()
	}
}

// forgetMode clears the mode in which a volume was attached.
func (v *Volume) forgetMode() {
	if at, ok := findPair(v.AdminMetadata, metadataAttachedMode); ok {
		v.AdminMetadata = append(v.AdminMetadata[:at:at], v.AdminMetadata[at+1:]...)
	}
}
