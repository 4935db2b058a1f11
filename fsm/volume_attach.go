package fsm

import (
	"slices"
	"strings"
)

// AttachStep is one of the steps in which older clients attach and detach a volume.
type AttachStep uint8

// The steps. Values are stored: append only.
const (
	StepReserve        AttachStep = iota + 1 // available becomes attaching
	StepUnreserve                            // and back
	StepBeginDetaching                       // in-use becomes detaching
	StepRollDetaching                        // and back
)

// MoveAttaching moves a volume one step towards being attached or detached.
type MoveAttaching struct {
	VolumeID string     `cbor:"1,keyasint"`
	Step     AttachStep `cbor:"2,keyasint"`
}

func (c MoveAttaching) apply(s *State, m Meta) error {
	var from, to VolumeStatus
	switch c.Step {
	case StepReserve:
		from, to = StatusAvailable, StatusAttaching
	case StepUnreserve:
		from, to = StatusAttaching, StatusAvailable
	case StepBeginDetaching:
		from, to = StatusInUse, StatusDetaching
	case StepRollDetaching:
		from, to = StatusDetaching, StatusInUse
	default:
		return refuseField(ErrInvalid, AttachStepUnknown, "step", c.Step)
	}

	return s.editVolumeWith(c.VolumeID, m, func(v, seen *Volume) error {
		status := c.effectiveStatus(s, v, seen)
		reserving := c.Step == StepReserve
		if err := s.refuseAttachment(v); err != nil && reserving {
			return err
		}

		switch {
		case c.Step == StepBeginDetaching && s.swapping(v.ID): // it stays in use, so that its server can be evacuated
		case status == from:
			v.Status = to
			s.noteWriteAccess(v.ID)
			if c.Step == StepUnreserve && s.attached(v.ID) { // another server still uses the volume
				v.Status = StatusInUse
			}
		case reserving && seen.Status == StatusInUse && v.Multiattach: // it stays in use while a further server attaches it
		case reserving || c.Step == StepBeginDetaching: // a step back from another status does nothing
			return statusRefusal(seen.Status, from)
		}
		return nil
	})
}

// effectiveStatus returns the status that decides whether the step is allowed. A volume that a failover has left behind
// cannot be attached to a new server, but its servers can detach it.
func (c MoveAttaching) effectiveStatus(s *State, v, seen *Volume) VolumeStatus {
	isStepBack := c.Step == StepUnreserve || c.Step == StepRollDetaching
	mayStepBack := isStepBack && s.has(stepsBackOutOfReach)
	mayDetach := c.Step == StepBeginDetaching && s.has(detachesOutOfReach)

	// These steps go by the stored status, and all others by the status that clients see.
	status := seen.Status
	if mayStepBack || mayDetach {
		status = v.Status //mutant:step-back-ignored-out-of-reach
	}
	return status
}

// CreateAttachment records that a server uses a volume, or will use it. An attachment
// without a connector reserves the volume.
type CreateAttachment struct {
	Attachment Attachment `cbor:"1,keyasint"`
}

// maxAttachments bounds the attachments of one volume, because no quota counts them.
const maxAttachments = 1000

func (c CreateAttachment) apply(s *State, m Meta) error {
	a := c.Attachment
	if err := checkName("id", a.ID); err != nil {
		return err
	}
	if _, taken := s.attachments.Get(a.ID); taken {
		return refuseField(ErrExists, AttachmentExists, "id", a.ID)
	}

	return s.editVolumeWith(a.VolumeID, m, func(v, seen *Volume) error {
		to, err := s.reservation(&a, v, seen)
		if err != nil {
			return err
		}
		if len(s.Attachments(v.ID)) >= maxAttachments { //mutant:attachments-without-bound
			return refuseField(ErrOverQuota, TooManyAttachments, "volume_uuid", v.ID, maxAttachments)
		}

		a.ProjectID = s.projectOf(&a, v) // also when an administrator attaches it //mutant:attachment-of-another-project
		a.VolumeID = v.ID
		a.CreatedAt = m.At
		a.UpdatedAt = m.At
		a.Index = s.place(m)
		a.AttachedAt = 0
		a.Export = Export{}

		v.Status = to
		s.noteWriteAccess(v.ID)

		// A client may create the attachment as already complete. Otherwise it only reserves the volume.
		if a.Status == AttachAttached {
			a.AttachedAt = m.At
			s.connect(&a, v)
			v.Status = StatusInUse
			v.AdminMetadata = setPairs(v.AdminMetadata, []KeyValue{{Key: metadataAttachedMode, Value: a.Mode}})
			if _, found := findPair(v.AdminMetadata, metadataReadonly); !found {
				v.AdminMetadata = setPairs(v.AdminMetadata, []KeyValue{{Key: metadataReadonly, Value: pyBool(nil)}})
			}
		} else {
			a.Status = AttachReserved
		}

		s.putAttachment(&a)
		return nil
	})
}

// reservation returns the status of a volume with a new attachment, or why it takes none.
func (s *State) reservation(a *Attachment, v, seen *Volume) (VolumeStatus, error) {
	var except []Condition
	if s.migrates(a, v) { // a recorded server may still move
		except = []Condition{ConditionUnconfirmedOwner, ConditionUnconfirmedUse}
	}
	if err := s.refuseAttachment(v, except...); err != nil {
		return "", err
	}

	completesAttach := a.Status == AttachAttached && seen.Status == StatusAttaching
	shareable := seen.Status == StatusInUse && v.Multiattach
	switch {
	case completesAttach || seen.Status == StatusAvailable || shareable:
		return StatusReserved, nil
	case s.migrates(a, seen) && s.has(migratesServers): // the server migrates to another host
		return seen.Status, nil
	case s.migrates(a, v) && a.Status != AttachAttached && s.has(detachesOutOfReach): // it is shelved while the volume is out of reach
		return v.Status, nil
	}
	return "", statusRefusal(seen.Status, StatusAvailable)
}

// maxSingleServerAttachments bounds the attachments of a volume that only one server may use, because each can
// have a large connector. A live migration needs two, and Nova leaves one behind when a move fails.
func (s *State) maxSingleServerAttachments() int {
	if !s.has(keepsStrayAttachments) {
		return 2
	}
	return 16
}

// screen rejects too many attachments of a volume to one server.
func (c CreateAttachment) screen(s *State) error {
	v, _ := s.Volume(c.Attachment.VolumeID)
	_, repeated := s.attachments.Get(c.Attachment.ID)
	if !repeated && !v.Multiattach && len(s.Attachments(v.ID)) >= s.maxSingleServerAttachments() { //mutant:third-attachment-of-a-migration
		return statusRefusal(v.Status, StatusAvailable)
	}
	return nil
}

// migrates reports whether a new attachment belongs to a server that already has the
// volume. A live migration needs two until it ends.
func (s *State) migrates(a *Attachment, seen *Volume) bool {
	hasServer := seen.Status == StatusInUse || seen.Status == StatusReserved
	return a.Instance != "" && hasServer &&
		slices.ContainsFunc(s.Attachments(a.VolumeID), func(other Attachment) bool { return other.Instance == a.Instance }) //mutant:migration-refused
}

// checkSecondConnection refuses a second connection of a volume to the same host, if only one
// server may use the volume at a time.
func (s *State) checkSecondConnection(v *Volume, id, host string) error {
	for _, other := range s.Attachments(v.ID) {
		otherConnection := other.ID != id && other.Connected
		sameHost := host != "" && other.HostName == host //mutant:connected-twice
		if !v.Multiattach && otherConnection && sameHost {
			return refuseField(ErrConflict, VolumeConnected, "connector", host, v.ID, other.ID)
		}
	}
	return nil
}

// UpdateAttachment records the connector of an attachment, or that the attachment is
// complete. The client decides when it is complete. As in Cinder, an attachment without a
// connector can be complete too.
type UpdateAttachment struct {
	ID         string `cbor:"1,keyasint"`
	Complete   bool   `cbor:"2,keyasint,omitempty"`
	HostName   string `cbor:"3,keyasint,omitempty"`
	Mountpoint string `cbor:"4,keyasint,omitempty"`
	Mode       string `cbor:"5,keyasint,omitempty"`
	Connector  string `cbor:"6,keyasint,omitempty" bytes:"16384"` // as in [Attachment]

	// KeepSite says that the server does not get the new connection, so it stays stale.
	KeepSite bool `cbor:"7,keyasint,omitempty" json:",omitempty" since:"3"`
}

func (c UpdateAttachment) apply(s *State, m Meta) error {
	old, ok := s.attachments.Get(c.ID)
	if !ok {
		return noAttachment(c.ID)
	}

	a := new(*old)
	a.UpdatedAt = m.At
	if c.Complete {
		a.Status = AttachAttached
	} else {
		c.setConnector(a, m)
	}

	return s.editVolumeWith(a.VolumeID, m, func(v, _ *Volume) error {
		if v.busy() {
			return busyRefusal(v.Status)
		}

		// The guard has checked for maintenance, and an incomplete volume gets Cinder's words below.
		if err := s.refuseUse(v.ID, UseConnect, ConditionMaintenance, ConditionIncomplete); err != nil { //mutant:blocked-volume-connected
			return err
		}
		if c.forbiddenBy(v) {
			return refuseField(ErrConflict, VolumeInError, "status", v.Status, v.ID)
		}

		v.Status = StatusInUse
		if !c.Complete {
			if err := s.checkSecondConnection(v, a.ID, a.HostName); err != nil {
				return err
			}
			v.Status = StatusAttaching
			c.connect(s, a, v)
		}

		s.putAttachment(a)
		s.followAttachments(v) // another attachment may keep the volume in use
		return nil
	})
}

func (c UpdateAttachment) connect(s *State, a *Attachment, v *Volume) {
	if !c.KeepSite {
		s.connect(a, v)
	}
}

// forbiddenBy reports whether an error of the volume forbids the update. Completing an attachment clears an error
// status, as in Cinder, but is refused for a partially written volume.
func (c UpdateAttachment) forbiddenBy(v *Volume) bool {
	inError := strings.Contains(string(v.Status), "error")
	return v.Partial || (inError && !c.Complete)
}

// setConnector records the connector. A different connector or mode invalidates the export.
func (c UpdateAttachment) setConnector(a *Attachment, m Meta) {
	if a.Connector != c.Connector || a.Mode != c.Mode {
		a.Export = Export{}
	}

	a.Status = AttachAttaching
	a.Connected = true
	a.AttachedAt = m.At
	a.HostName = c.HostName
	a.Mountpoint = c.Mountpoint
	a.Mode = c.Mode
	a.Connector = c.Connector
}

// DeleteAttachments ends an attachment of a volume. Without an ID, it ends the volume's
// only attachment.
type DeleteAttachments struct {
	VolumeID string `cbor:"1,keyasint"`
	ID       string `cbor:"2,keyasint,omitempty"`

	Force bool `cbor:"3,keyasint,omitempty" json:",omitempty" since:"3"` // also end an error that an administrator has set
}

func (c DeleteAttachments) apply(s *State, m Meta) error {
	selected, ok := s.attachments.Get(c.ID)
	belongsToVolume := ok && selected.VolumeID == c.VolumeID
	if c.ID != "" && !belongsToVolume {
		return noAttachment(c.ID)
	}

	return s.editVolumeWith(c.VolumeID, m, func(v, _ *Volume) error {
		all := s.Attachments(v.ID)
		if c.ID == "" && len(all) > 1 { //mutant:detached-from-all
			return refuseField(ErrConflict, AttachmentNotNamed, "attachment_id", "")
		}
		for _, a := range all {
			c.end(s, &a, v)
		}
		if !v.busy() { //mutant:detaching-for-ever
			s.followAttachments(v)
		}
		return nil
	})
}

// end drops an attachment if the command selects it.
func (c DeleteAttachments) end(s *State, a *Attachment, v *Volume) {
	if c.ID != "" && a.ID != c.ID {
		return
	}
	s.dropAttachment(a)

	// A forced detach clears an error that an administrator has set, if the volume's data is complete.
	errorSetByAdmin := v.Status == StatusError && v.Nominal
	dataComplete := !v.Partial && !v.Uncreated
	if c.Force && errorSetByAdmin && dataComplete {
		v.Status = StatusInUse
		v.Nominal = false
	}
}
