package fsm

import (
	"cmp"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm/internal/dedup"
	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Format 1 has two layouts. This file reads the older one, which the release df4a9ef wrote.
//
// Its records differ in three ways: errors are texts, a failover has a flag where NotBegun is
// now, and each request is a record of its own. No field tells the layouts apart, but none of
// these records decodes in both.
//
// Its rules differ, too, and a log also holds the commands that were refused. So the entries
// of df4a9ef replay by its rules. Otherwise a deleted volume could return, or a refused
// failover begin. The first entry of a later release ends those rules, see [State.leaveOldRules].

// oldRules reports whether only nodes of df4a9ef have written the log so far. A later [rule]
// depends on it, unless [State.applyOld] has the whole command.
func (s *State) oldRules() bool {
	if s.metLaterRelease() {
		return false
	}
	old := false
	s.nodes.Scan(func(_ string, n *Node) bool { old = n.Format == 1; return old })
	return old
}

// metLaterRelease reports whether the log has an entry that df4a9ef cannot have written.
func (s *State) metLaterRelease() bool {
	later := s.format > 1 || s.origin != 0
	if !later {
		s.nodes.Scan(func(_ string, n *Node) bool { later = n.Format > 1; return !later })
	}
	return later
}

// unlessReplayingOldLog returns the refusal of a rule that the release df4a9ef lacked.
// It returns nil while the entries of that release replay, because the rule did not apply to them.
func (s *State) unlessReplayingOldLog(refusal error) error {
	if s.oldRules() {
		return nil
	}
	return refusal
}

// applyOld applies a command as df4a9ef did.
func (s *State) applyOld(m Meta, cmd Command) error {
	switch c := cmd.(type) {
	case RemoveNode:
		node, _ := s.Node(c.ID)
		c.Directory = cmp.Or(c.Directory, node.Directory.ID)
		return c.apply(s, m)
	case DeleteService:
		c.Lost = c.Lost || c.Registered == 0
		return c.apply(s, m)
	case EndOperation:
		if op, ok := s.operations.Get(c.Operation); ok && op.SnapshotID != "" {
			c.Update = VolumeUpdate{}
		}
		return c.apply(s, m)
	case UpdateAttachment:
		return c.applyOld(s, m)
	case DeleteAttachments:
		return c.applyOld(s, m)
	}
	return cmd.apply(s, m)
}

// Removes reports whether the command is meant for the node as it is registered. A removal
// by df4a9ef names no directory.
func (c RemoveNode) Removes(node Node) bool {
	return c.Directory == node.Directory.ID || c.Directory == "" && node.Format == 1
}

func (c UpdateAttachment) applyOld(s *State, m Meta) error {
	a, ok := s.Attachment(c.ID)
	if !ok {
		return noAttachment(c.ID)
	}
	status := StatusInUse
	a.Status, a.UpdatedAt = AttachAttached, m.At
	if !c.Complete {
		status, a.Status, a.Connected, a.AttachedAt = StatusAttaching, AttachAttaching, true, m.At
		a.HostName, a.Mountpoint, a.Mode = c.HostName, c.Mountpoint, c.Mode
	}
	return s.editVolumeWith(a.VolumeID, m, func(v, _ *Volume) error {
		if v.busy() {
			return busyRefusal(v.Status)
		}
		v.Status = status
		s.putAttachment(&a)
		return nil
	})
}

func (c DeleteAttachments) applyOld(s *State, m Meta) error {
	if a, ok := s.attachments.Get(c.ID); c.ID != "" && (!ok || a.VolumeID != c.VolumeID) {
		return noAttachment(c.ID)
	}
	return s.editVolumeWith(c.VolumeID, m, func(v, _ *Volume) error {
		for _, a := range s.Attachments(v.ID) {
			if c.ID == "" || a.ID == c.ID {
				s.dropAttachment(&a)
			}
		}
		if s.attached(v.ID) || v.busy() {
			return nil
		}
		if slices.Contains([]VolumeStatus{StatusInUse, StatusReserved, StatusAttaching, StatusDetaching}, v.Status) {
			v.Status = StatusAvailable
		}
		v.forgetMode()
		return nil
	})
}

// oldOwnerFor is [State.ownerFor] of df4a9ef, which did not ask whether a member can work.
func (s *State) oldOwnerFor(v *Volume, asked string) string {
	if svc, ok := s.services.Get(asked); ok && svc.ClusterName() == v.ClusterName() {
		return asked
	}
	return s.memberOr(v.ClusterName(), v.Host)
}

// projectOf returns the project of a new attachment. For df4a9ef it was that of the request.
func (s *State) projectOf(a *Attachment, v *Volume) string {
	if s.oldRules() {
		return a.ProjectID
	}
	return v.ProjectID
}

// checkClone is [Volume.CheckSource]. df4a9ef also cloned a volume whose adoption had failed.
func (s *State) checkClone(source Volume) error {
	if s.oldRules() {
		source.Reference = ""
	}
	return source.CheckSource()
}

// asOld drops the history that df4a9ef did not keep. A node that replays its log then has the
// same record as one that reads its snapshot. F must not be in the state yet.
func (f *Failover) asOld() {
	f.NamedFailed, f.Unclaimed, f.Unreplicated, f.PromotingAt, f.Attempts = nil, 0, 0, 0, nil
	f.Members = slices.Clone(f.Members)
	for i := range f.Members {
		f.Members[i].Reports = nil
	}
}

// asOld makes an operation mean what it meant to df4a9ef: it reserves no quota, and a retype
// does not change how many servers can use the volume.
func (op *Operation) asOld(s *State) {
	v, _ := s.stored(op.VolumeID)
	op.Reserved, op.Multiattach = Usage{}, op.Kind == OpRetypeVolume && v.Multiattach
}

// leaveOldRules derives what today's rules need and df4a9ef did not store. It uses only what a
// snapshot of df4a9ef holds, so all nodes agree, wherever their last snapshots were taken.
func (s *State) leaveOldRules(m Meta) {
	for _, svc := range slices.Collect(s.Services()) {
		if svc.Registered < m.Index {
			svc.Registered = 0
			s.restoreService(&svc)
		}
	}
	s.staged.Scan(func(_ string, st *stage) bool { st.Named = nil; return true })
	for _, a := range slices.Collect(tree.Values(s.attachments)) {
		// The server may have connected before the last switch, but the next one is noticed.
		if v, ok := s.stored(a.VolumeID); ok && (a.Connected || a.Status == AttachAttached) {
			s.connect(&a, &v)
		} else {
			a.Site, a.SiteEpoch = "", 0
		}
		s.putAttachment(&a)
	}
	s.acceptOldClaims(m)
}

// acceptOldClaims makes clusters own the claims before m. A site may hold the token of any attempt
// since the last switch, and df4a9ef kept only the last one. A full list accepts all older claims.
func (s *State) acceptOldClaims(m Meta) {
	for f := range tree.Values(s.failovers) {
		if cl, ok := deref(s.clusters.Get(f.Cluster)); ok && f.RequestedIn > cl.Claim && (f.Unknown || f.ClaimIndex != 0) {
			for range maxClaims {
				cl.noteClaim(m.Index)
			}
			s.clusters.Set(cl.Name, &cl)
		}
	}
}

// decodeEither decodes a record in today's layout, or else in the layout Old of df4a9ef.
func decodeEither[V any, Old interface{ converted() V }](data []byte) (V, error) {
	var v V
	err := cbor.Unmarshal(data, &v)
	if err == nil {
		return v, nil
	}
	var old Old
	if cbor.Unmarshal(data, &old) != nil {
		return v, err
	}
	return old.converted(), nil
}

// oldGiveUp is a [GiveUp] of df4a9ef. Its field hides the embedded one with the same key.
type oldGiveUp struct {
	GiveUp

	Text string `cbor:"5,keyasint"`
}

func (old oldGiveUp) converted() GiveUp {
	old.Error = driverError(old.Text)
	return old.GiveUp
}

// decodeBody decodes the command of an entry.
func decodeBody[C Command](body []byte, format uint8) (cmd C, err error) {
	if giveUp, ok := any(&cmd).(*GiveUp); ok && format == 1 {
		*giveUp, err = decodeEither[GiveUp, oldGiveUp](body)
		return cmd, err
	}
	err = cbor.Unmarshal(body, &cmd)
	return cmd, err
}

// oldFailover is a [Failover] of df4a9ef. Its fields hide the embedded ones with the same keys.
type oldFailover struct {
	Failover

	Claimed    bool   `cbor:"12,keyasint"` // follows from the other fields, see mayHavePromoted
	Text       string `cbor:"15,keyasint"`
	OldMembers []struct {
		Member

		Text string `cbor:"3,keyasint"`
	} `cbor:"16,keyasint"`
}

func (old oldFailover) converted() Failover {
	old.Error = driverError(old.Text)
	for _, member := range old.OldMembers {
		member.Error = driverError(member.Text)
		if member.Text == "no answer" { // log format 1 stored only this text, and no reason
			member.Error = refuse(ErrConflict, NoAnswer)
		}
		old.Members = append(old.Members, member.Member)
	}
	return old.Failover
}

// oldRequest is a request that df4a9ef remembered.
type oldRequest struct {
	ID      string `cbor:"1,keyasint"`
	Outcome struct {
		Index   uint64   `cbor:"1,keyasint"`
		Refusal *Refusal `cbor:"2,keyasint"` // with the sentence in place of a reason
	} `cbor:"2,keyasint"`
}

// remember puts the request among today's. It has no time, so it ages from the next request on.
func (old *oldRequest) remember(r *requests) {
	var err error
	if refusal := old.Outcome.Refusal; refusal != nil {
		refusal.Message, refusal.Reason = string(refusal.Reason), ""
		err = refusal
	}
	r.remember(Meta{Request: old.ID, Index: old.Outcome.Index}, err)
}

func (s *State) restoreEitherFailover(data *cbor.RawMessage) error {
	f, err := decodeEither[Failover, oldFailover](*data)
	if err == nil {
		s.restoreFailover(&f)
	}
	return err
}

func (s *State) restoreEitherRequests(data *cbor.RawMessage) error {
	var old oldRequest
	if cbor.Unmarshal(*data, &old) == nil && old.ID != "" {
		old.remember(&s.requests)
		return nil
	}
	var rec dedup.Record
	if err := cbor.Unmarshal(*data, &rec); err != nil {
		return err
	}
	return s.requests.restore(&rec)
}
