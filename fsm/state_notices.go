package fsm

import "slices"

// Notices have two sources. Operations and dropped records post their own notices, whichever command causes them:
// see volume_notice.go. This file posts the notices of changes that need no operation.

// applyTelling applies a command, and posts its notices if the state accepts it.
func (s *State) applyTelling(m Meta, cmd Command) error {
	if _, restores := cmd.(RestoreBackup); restores || !s.outbox.On {
		return cmd.apply(s, m)
	}
	if s.move.Phase != "" {
		return s.applyMoving(m, cmd)
	}

	// Remember the record as it is before the command.
	about := s.storyOf(cmd)
	before := s.notice(about.kind, about.id)

	// Collect the notices that the command causes. A refusal discards them.
	var news []Notice
	s.news = &news
	defer func() { s.news = nil }()
	if err := cmd.apply(s, m); err != nil {
		return err
	}

	// Put those notices between the command's own start and end events.
	after, caused := s.notice(about.kind, about.id), news
	news = nil
	about.tellStart(s, before, after)
	news = append(news, caused...)
	about.tellEnd(s, before, after)

	for i := range news {
		s.enqueueNotice(&news[i], m)
	}
	return nil
}

// applyMoving applies a command during a migration from or to Cinder. It posts no notices, because Cinder sends
// those of the imported and exported records.
func (s *State) applyMoving(m Meta, cmd Command) error {
	phase := s.move.Phase
	err := cmd.apply(s, m)
	if s.move.Phase == "" && phase != MoveExporting { // Cinder may have run its own audit
		s.outbox.Audit.skipTo(m.At) //mutant:cinders-periods-audited-again
	}
	return err
}

// story says which events a command causes about one record.
type story struct {
	kind, id   string
	start, end string // what follows the kind in the event types; either may be empty
	prefix     string // takes the kind's place in them
	members    bool   // each volume of the group has the same events

	related string // see [Notice]
	specs   []KeyValue
}

func span(kind, id, verb string) story {
	return story{kind: kind, id: id, start: verb + ".start", end: verb + ".end"}
}

func (st story) tellStart(s *State, before, after Notice) {
	if before.Event == "" {
		before = after
	}
	st.tell(s, before, st.start)
}

func (st story) tellEnd(s *State, before, after Notice) {
	switch g := after.Group; {
	case g != nil && st.prefix == "" && g.Status != GroupAvailable: // the storage is still at work, or has refused
	case after.Event == "":
		before.Gone = true
		st.tell(s, before, st.end)
	default:
		st.tell(s, after, st.end)
	}
}

func (st story) tell(s *State, n Notice, suffix string) {
	if n.Event == "" || suffix == "" {
		return
	}
	if st.prefix != "" {
		n.Event = st.prefix
	}
	if st.related != "" {
		n.Related = st.related
	}
	n.Specs = st.specs
	s.tell(n, suffix)
	if st.members {
		for _, id := range s.GroupVolumes(st.id) {
			s.tell(s.notice(ofVolume, id), suffix)
		}
	}
}

// storyOf returns the story of a command that is about to be applied. It is zero for most.
func (s *State) storyOf(cmd Command) story {
	for _, of := range [...]func(*State, Command) story{volumeStory, attachmentStory, groupStory, typeStory, qosStory} {
		if st := of(s, cmd); st.kind != "" {
			return st
		}
	}
	return story{}
}

func volumeStory(s *State, cmd Command) story {
	switch c := cmd.(type) {
	case EditVolume:
		if c.Edit.updates() {
			return span(ofVolume, c.ID, "update")
		}
	case EditSnapshot:
		if c.Edit.Name != nil || c.Edit.Description != nil {
			return span(ofSnapshot, c.ID, "update")
		}
	case ResetVolume:
		return span(ofVolume, c.ID, "reset_status")
	case ResetSnapshot:
		return span(ofSnapshot, c.ID, "reset_status")
	case ResetVolumeBackup:
		return span(ofBackup, c.ID, "reset_status")
	case CreateTransfer:
		return span(ofVolume, c.Transfer.VolumeID, "transfer.create")
	case DeleteTransfer:
		t, _ := s.Transfer(c.ID)
		return span(ofVolume, t.VolumeID, "transfer.delete")
	case AcceptTransfer:
		t, _ := s.Transfer(c.ID)
		return span(ofVolume, t.VolumeID, "transfer.accept")
	case AcceptVolume:
		if v, _ := s.Volume(c.ID); v.Blocked.Has(CauseTransfer) { // billing must learn of the return
			return span(ofVolume, c.ID, "transfer.accept")
		}
	}
	return story{}
}

// updates reports whether an edit may come from the update of a volume, and not from a call for
// single keys of its metadata.
func (e Edit) updates() bool { return e.Name != nil || e.Description != nil || e.Replace }

func attachmentStory(s *State, cmd Command) story {
	switch c := cmd.(type) {
	case CreateAttachment:
		if c.Attachment.Status == AttachAttached {
			return span(ofVolume, c.Attachment.VolumeID, "attach")
		}
	case UpdateAttachment:
		a, _ := s.Attachment(c.ID)
		if c.Complete {
			return story{kind: ofVolume, id: a.VolumeID, end: "attach.end"}
		}
		return story{kind: ofVolume, id: a.VolumeID, start: "attach.start"}
	case DeleteAttachments:
		if s.attached(c.VolumeID) {
			return span(ofVolume, c.VolumeID, "detach")
		}
	}
	return story{}
}

func groupStory(s *State, cmd Command) (st story) {
	switch c := cmd.(type) {
	case CreateGroup:
		return span(ofGroup, c.Group.ID, "create")
	case CopyGroup:
		return span(ofGroup, c.Group.ID, "create")
	case EditGroup:
		st = span(ofGroup, c.ID, "update")
		st.members = len(c.Add)+len(c.Remove) > 0
	case SetGroupReplication:
		action := "disable_replication"
		if c.Enabled {
			action = "enable_replication"
		}
		st = span(ofGroup, c.ID, action)
		st.members = true
	case DeleteGroup:
		return story{kind: ofGroup, id: c.ID, start: "delete.start"}
	case ResetGroup:
		st = span(ofGroup, c.ID, "reset_status")
		st.prefix, st.related = "groups", string(c.Status)
	case ResetGroupSnapshot:
		st = span(ofGroupSnapshot, c.ID, "reset_status")
		st.prefix, st.related = "groupsnapshots", string(c.Status)
	case RequestFailover:
		if _, repeated := s.runs.Get(c.ID); !repeated {
			return story{kind: ofGroup, id: c.Group, start: "failover_replication.start"}
		}
	case FailoverCompleted:
		f, _ := deref(s.failovers.Get(c.Failover))
		return story{kind: ofGroup, id: f.Group, end: "failover_replication.end"}
	case EndOperation:
		op, _ := deref(s.operations.Get(c.Operation))
		return s.endOfGroup(&op)
	}
	return st
}

// endOfGroup returns the story of an operation's end, for the group that waits for it.
func (s *State) endOfGroup(op *Operation) story {
	switch op.Kind { //nolint:exhaustive // no group waits for the others
	case OpCreateGroup:
		return story{kind: ofGroup, id: op.GroupID, end: "create.end"}
	case OpUpdateGroup:
		return story{kind: ofGroup, id: op.GroupID, end: "update.end", members: true}
	case OpReplicateGroup:
		return story{kind: ofGroup, id: op.GroupID, end: "enable_replication.end", members: true}
	case OpCreateVolume:
		v, _ := s.stored(op.VolumeID)
		if g, ok := s.groups.Get(v.GroupID); ok && g.Status == GroupCreating && !g.Nominal {
			return story{kind: ofGroup, id: g.ID, end: "create.end"}
		}
	}
	return story{}
}

func typeStory(s *State, cmd Command) story {
	switch c := cmd.(type) {
	case CreateVolumeType:
		return story{kind: ofVolumeType, id: c.Type.ID, end: "create"}
	case EditVolumeType:
		return story{kind: ofVolumeType, id: c.ID, end: "update"}
	case DeleteVolumeType:
		return story{kind: ofVolumeType, id: c.ID, end: "delete"}
	case SetExtraSpecs:
		t, _ := s.TypeNamed(c.ID)
		return specsStory(story{kind: ofVolumeType, id: c.ID, prefix: "volume_type_extra_specs", specs: c.Set, related: c.Drop}, t.ExtraSpecs)
	case SetTypeAccess:
		end := "access.remove"
		if c.Granted {
			end = "access.add"
		}
		return story{kind: ofVolumeType, id: c.TypeID, prefix: "volume_type_project", end: end, related: c.ProjectID}
	case CreateGroupType:
		return story{kind: ofGroupType, id: c.Type.ID, end: "create"}
	case EditGroupType:
		if t, _ := s.GroupType(c.ID); len(c.Set) > 0 || c.Drop != "" {
			return specsStory(story{kind: ofGroupType, id: c.ID, prefix: "group_type_specs", specs: c.Set, related: c.Drop}, t.Specs)
		}
		return story{kind: ofGroupType, id: c.ID, end: "update"}
	case DeleteGroupType:
		return story{kind: ofGroupType, id: c.ID, end: "delete"}
	}
	return story{}
}

// specsStory names a change of specs. The log does not say which call has set them, so a single key
// that the type has already counts as an update.
func specsStory(st story, had []KeyValue) story {
	switch {
	case st.related != "":
		st.end = "delete"
	case len(st.specs) == 1 && slices.ContainsFunc(had, func(kv KeyValue) bool { return kv.Key == st.specs[0].Key }):
		st.end, st.related = "update", st.specs[0].Key
	default:
		st.end = "create"
	}
	return st
}

func qosStory(_ *State, cmd Command) story {
	switch c := cmd.(type) {
	case CreateQoS:
		return story{kind: ofQoS, id: c.ID, end: "create", specs: c.Specs}
	case EditQoS:
		if len(c.Drop) > 0 {
			return story{kind: ofQoS, id: c.ID, end: "delete_keys"}
		}
		return story{kind: ofQoS, id: c.ID, end: "update", specs: c.Set}
	case DeleteQoS:
		return story{kind: ofQoS, id: c.ID, end: "delete"}
	case AssociateQoS:
		return story{kind: ofQoS, id: c.ID, end: "associate", related: c.TypeID}
	case DisassociateQoS:
		if c.TypeID == "" {
			return story{kind: ofQoS, id: c.ID, end: "disassociate_all"}
		}
		return story{kind: ofQoS, id: c.ID, end: "disassociate", related: c.TypeID}
	}
	return story{}
}
