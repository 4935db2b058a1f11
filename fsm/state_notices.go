package fsm

import "slices"

// Notices have two sources. Operations and dropped records post their own notices, whichever command causes them:
// see volume_notice.go. This file posts the notices of changes that need no operation.

// applyWithNotices applies a command, and posts its notices if the state accepts it.
func (s *State) applyWithNotices(m Meta, cmd Command) error {
	if _, restores := cmd.(RestoreBackup); restores || !s.outbox.On {
		return cmd.apply(s, m)
	}
	if s.move.Phase != "" {
		return s.applyDuringMigration(m, cmd)
	}

	// Remember the record as it is before the command.
	events := s.eventsOf(cmd)
	before := s.notice(events.kind, events.id)

	// Collect the notices that the command causes. A refusal discards them.
	var notices []Notice
	s.pendingNotices = &notices
	defer func() { s.pendingNotices = nil }()
	if err := cmd.apply(s, m); err != nil {
		return err
	}

	// Put those notices between the command's own start and end events.
	after := s.notice(events.kind, events.id)
	caused := notices
	notices = nil
	events.postStart(s, before, after)
	notices = append(notices, caused...)
	events.postEnd(s, before, after)

	for i := range notices {
		s.enqueueNotice(&notices[i], m)
	}
	return nil
}

// applyDuringMigration applies a command during a migration from or to Cinder. It posts no notices, because Cinder
// sends those of the imported and exported records.
func (s *State) applyDuringMigration(m Meta, cmd Command) error {
	phase := s.move.Phase
	err := cmd.apply(s, m)
	if s.move.Phase == "" && phase != MoveExporting { // Cinder may have run its own audit
		s.outbox.Audit.skipTo(m.At) //mutant:cinders-periods-audited-again
	}
	return err
}

// eventSpec describes the start and end events that a command causes for one record. An event type is the record's
// kind and a suffix, such as "volume" and "update.start".
type eventSpec struct {
	kind, id   string // the record
	start, end string // the suffixes of the two events; an empty suffix means no event
	prefix     string // if set, replaces the kind in the event types
	members    bool   // each volume of the group has the same events

	related string // see [Notice]
	specs   []KeyValue
}

// startAndEnd returns the events "VERB.start" and "VERB.end" for a record.
func startAndEnd(kind, id, verb string) eventSpec {
	return eventSpec{kind: kind, id: id, start: verb + ".start", end: verb + ".end"}
}

// postStart posts the start event, with the record as it was before the command.
func (events eventSpec) postStart(s *State, before, after Notice) {
	if before.Event == "" { // the command has created the record
		before = after
	}
	events.post(s, before, events.start)
}

// postEnd posts the end event, with the record as it is after the command.
func (events eventSpec) postEnd(s *State, before, after Notice) {
	groupNotReady := after.Group != nil && events.prefix == "" && after.Group.Status != GroupAvailable
	switch {
	case groupNotReady: // no end event: the storage is still at work, or has refused
	case after.Event == "": // the command has deleted the record
		before.Gone = true
		events.post(s, before, events.end)
	default:
		events.post(s, after, events.end)
	}
}

// post posts one event, unless the record does not exist or the suffix is empty.
func (events eventSpec) post(s *State, n Notice, suffix string) {
	if n.Event == "" || suffix == "" {
		return
	}

	if events.prefix != "" {
		n.Event = events.prefix
	}
	if events.related != "" {
		n.Related = events.related
	}
	n.Specs = events.specs
	s.postNotice(n, suffix)

	if events.members {
		for _, id := range s.GroupVolumes(events.id) {
			s.postNotice(s.notice(ofVolume, id), suffix)
		}
	}
}

// eventsOf returns the events of a command that is about to be applied. For most commands, it returns the zero value.
func (s *State) eventsOf(cmd Command) eventSpec {
	for _, lookup := range [...]func(*State, Command) eventSpec{volumeEvents, attachmentEvents, groupEvents, typeEvents, qosEvents} {
		if events := lookup(s, cmd); events.kind != "" {
			return events
		}
	}
	return eventSpec{}
}

func volumeEvents(s *State, cmd Command) eventSpec {
	switch c := cmd.(type) {
	case EditVolume:
		if c.Edit.updates() {
			return startAndEnd(ofVolume, c.ID, "update")
		}
	case EditSnapshot:
		if c.Edit.Name != nil || c.Edit.Description != nil {
			return startAndEnd(ofSnapshot, c.ID, "update")
		}
	case ResetVolume:
		return startAndEnd(ofVolume, c.ID, "reset_status")
	case ResetSnapshot:
		return startAndEnd(ofSnapshot, c.ID, "reset_status")
	case ResetVolumeBackup:
		return startAndEnd(ofBackup, c.ID, "reset_status")
	case CreateTransfer:
		return startAndEnd(ofVolume, c.Transfer.VolumeID, "transfer.create")
	case DeleteTransfer:
		t, _ := s.Transfer(c.ID)
		return startAndEnd(ofVolume, t.VolumeID, "transfer.delete")
	case AcceptTransfer:
		t, _ := s.Transfer(c.ID)
		return startAndEnd(ofVolume, t.VolumeID, "transfer.accept")
	case AcceptVolume:
		if v, _ := s.Volume(c.ID); v.Blocked.Has(CauseTransfer) { // billing must learn of the return
			return startAndEnd(ofVolume, c.ID, "transfer.accept")
		}
	}
	return eventSpec{}
}

// updates reports whether an edit may come from the update of a volume, and not from a call for
// single keys of its metadata.
func (e Edit) updates() bool { return e.Name != nil || e.Description != nil || e.Replace }

func attachmentEvents(s *State, cmd Command) eventSpec {
	switch c := cmd.(type) {
	case CreateAttachment:
		if c.Attachment.Status == AttachAttached {
			return startAndEnd(ofVolume, c.Attachment.VolumeID, "attach")
		}
	case UpdateAttachment:
		a, _ := s.Attachment(c.ID)
		if c.Complete {
			return eventSpec{kind: ofVolume, id: a.VolumeID, end: "attach.end"}
		}
		return eventSpec{kind: ofVolume, id: a.VolumeID, start: "attach.start"}
	case DeleteAttachments:
		if s.attached(c.VolumeID) {
			return startAndEnd(ofVolume, c.VolumeID, "detach")
		}
	}
	return eventSpec{}
}

func groupEvents(s *State, cmd Command) (events eventSpec) {
	switch c := cmd.(type) {
	case CreateGroup:
		return startAndEnd(ofGroup, c.Group.ID, "create")
	case CopyGroup:
		return startAndEnd(ofGroup, c.Group.ID, "create")
	case EditGroup:
		events = startAndEnd(ofGroup, c.ID, "update")
		events.members = len(c.Add)+len(c.Remove) > 0
	case SetGroupReplication:
		action := "disable_replication"
		if c.Enabled {
			action = "enable_replication"
		}
		events = startAndEnd(ofGroup, c.ID, action)
		events.members = true
	case DeleteGroup:
		return eventSpec{kind: ofGroup, id: c.ID, start: "delete.start"}
	case ResetGroup:
		events = startAndEnd(ofGroup, c.ID, "reset_status")
		events.prefix = "groups"
		events.related = string(c.Status)
	case ResetGroupSnapshot:
		events = startAndEnd(ofGroupSnapshot, c.ID, "reset_status")
		events.prefix = "groupsnapshots"
		events.related = string(c.Status)
	case RequestFailover:
		if _, repeated := s.runs.Get(c.ID); !repeated {
			return eventSpec{kind: ofGroup, id: c.Group, start: "failover_replication.start"}
		}
	case FailoverCompleted:
		f, _ := deref(s.failovers.Get(c.Failover))
		return eventSpec{kind: ofGroup, id: f.Group, end: "failover_replication.end"}
	case EndOperation:
		op, _ := deref(s.operations.Get(c.Operation))
		return s.groupEndEvents(&op)
	}
	return events
}

// groupEndEvents returns the events of an operation's end, for the group that waits for it.
func (s *State) groupEndEvents(op *Operation) eventSpec {
	switch op.Kind { //nolint:exhaustive // no group waits for the others
	case OpCreateGroup:
		return eventSpec{kind: ofGroup, id: op.GroupID, end: "create.end"}
	case OpUpdateGroup:
		return eventSpec{kind: ofGroup, id: op.GroupID, end: "update.end", members: true}
	case OpReplicateGroup:
		return eventSpec{kind: ofGroup, id: op.GroupID, end: "enable_replication.end", members: true}
	case OpCreateVolume:
		v, _ := s.stored(op.VolumeID)
		if g, ok := s.groups.Get(v.GroupID); ok && g.Status == GroupCreating && !g.Nominal {
			return eventSpec{kind: ofGroup, id: g.ID, end: "create.end"}
		}
	}
	return eventSpec{}
}

func typeEvents(s *State, cmd Command) eventSpec {
	switch c := cmd.(type) {
	case CreateVolumeType:
		return eventSpec{kind: ofVolumeType, id: c.Type.ID, end: "create"}
	case EditVolumeType:
		return eventSpec{kind: ofVolumeType, id: c.ID, end: "update"}
	case DeleteVolumeType:
		return eventSpec{kind: ofVolumeType, id: c.ID, end: "delete"}
	case SetExtraSpecs:
		t, _ := s.TypeNamed(c.ID)
		events := eventSpec{kind: ofVolumeType, id: c.ID, prefix: "volume_type_extra_specs", specs: c.Set, related: c.Drop}
		return specsEvents(events, t.ExtraSpecs)
	case SetTypeAccess:
		end := "access.remove"
		if c.Granted {
			end = "access.add"
		}
		return eventSpec{kind: ofVolumeType, id: c.TypeID, prefix: "volume_type_project", end: end, related: c.ProjectID}
	case CreateGroupType:
		return eventSpec{kind: ofGroupType, id: c.Type.ID, end: "create"}
	case EditGroupType:
		t, _ := s.GroupType(c.ID)
		changesSpecs := len(c.Set) > 0 || c.Drop != ""
		if changesSpecs {
			events := eventSpec{kind: ofGroupType, id: c.ID, prefix: "group_type_specs", specs: c.Set, related: c.Drop}
			return specsEvents(events, t.Specs)
		}
		return eventSpec{kind: ofGroupType, id: c.ID, end: "update"}
	case DeleteGroupType:
		return eventSpec{kind: ofGroupType, id: c.ID, end: "delete"}
	}
	return eventSpec{}
}

// specsEvents sets the end event for a change of specs. The log does not say which call has set them, so a single key
// that the type has already counts as an update.
func specsEvents(events eventSpec, existing []KeyValue) eventSpec {
	updatesOneKey := len(events.specs) == 1 &&
		slices.ContainsFunc(existing, func(kv KeyValue) bool { return kv.Key == events.specs[0].Key })

	switch {
	case events.related != "": // the key to drop
		events.end = "delete"
	case updatesOneKey:
		events.end = "update"
		events.related = events.specs[0].Key
	default:
		events.end = "create"
	}
	return events
}

func qosEvents(_ *State, cmd Command) eventSpec {
	switch c := cmd.(type) {
	case CreateQoS:
		return eventSpec{kind: ofQoS, id: c.ID, end: "create", specs: c.Specs}
	case EditQoS:
		if len(c.Drop) > 0 {
			return eventSpec{kind: ofQoS, id: c.ID, end: "delete_keys"}
		}
		return eventSpec{kind: ofQoS, id: c.ID, end: "update", specs: c.Set}
	case DeleteQoS:
		return eventSpec{kind: ofQoS, id: c.ID, end: "delete"}
	case AssociateQoS:
		return eventSpec{kind: ofQoS, id: c.ID, end: "associate", related: c.TypeID}
	case DisassociateQoS:
		if c.TypeID == "" {
			return eventSpec{kind: ofQoS, id: c.ID, end: "disassociate_all"}
		}
		return eventSpec{kind: ofQoS, id: c.ID, end: "disassociate", related: c.TypeID}
	}
	return eventSpec{}
}
