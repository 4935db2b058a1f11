package message

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// The events of the messages about a failover.
const (
	recoveredEvent  = "VOLUME_VOLUME_FAILOVER_FORCED"
	leftBehindEvent = "VOLUME_VOLUME_FAILOVER_LEFT_BEHIND"
	blockedEvent    = "VOLUME_VOLUME_FAILOVER_BLOCKED"
)

// The message about a snapshot that a failover has promoted with other bytes.
const (
	changedSnapshotEvent = "VOLUME_VOLUME_SNAPSHOT_FAILOVER_CHANGED"
	changedSnapshotText  = "fail over snapshot:The snapshot's data changed in a failover, because replication had damaged its replica." +
		" Check what you restore from it, or delete it."
)

// recoveredLifetime is how long a message about lost writes lasts. It is Cinder's default message_ttl.
const recoveredLifetime = 30 * 24 * time.Hour

// failoverOutcome is what one failover has meant for one volume.
type failoverOutcome struct {
	failover    *fsm.Failover
	volumeIndex uint64
	replicated  bool
	leftBehind  bool
	pending     bool
	blocked     fsm.DivergenceCauses // with leftBehind, because the volume is just as unusable

	isReturning   bool // to a recovery point
	hasKeptWrites bool // from after the recovery point to which it has returned

	unverified *fsm.UnverifiedChanges // nil if replication cannot have damaged the volume
}

func (o *failoverOutcome) event(state *fsm.State, volume string) (id, text string) {
	const (
		action = "fail over volume:"
		remedy = " Its data stays at the former site, and it is unusable until the storage returns there." +
			" Restore a backup, or ask an operator."
	)

	switch {
	case o.blocked != 0:
		return blockedEvent, action + blockedText(o.blocked)
	case o.leftBehind && o.pending:
		return leftBehindEvent, action + "The volume has not failed over yet, because its replica could not be read." +
			" It is unusable until an operator has repaired the storage."
	case o.leftBehind && o.replicated:
		return leftBehindEvent, action + "The volume did not fail over, because its replica could not be promoted." + remedy
	case o.leftBehind:
		return leftBehindEvent, action + "The volume did not fail over, because it is not replicated." + remedy
	}

	loss := lossText(state, o.failover, volume)
	switch {
	case o.isReturning:
		loss += " It is returning to a recovery point of its instance, and has the status error until then."
	case o.hasKeptWrites:
		loss += " It returned to a recovery point of its instance. An operator can rescue the later writes that had arrived."
	}
	if o.unverified != nil {
		loss += " " + unverifiedText(o.unverified.ComparedAt)
	}

	return recoveredEvent, fmt.Sprintf("%sThe volume was recovered from its replica in a forced failover at %s. %s Check your data.",
		action, o.failover.SwitchedAt.Time().Format(time.RFC3339), loss)
}

// unverifiedText tells an owner which damage the replica can have had.
func unverifiedText(comparedAt fsm.Time) string {
	const damage = "replication can damage a volume: data that you zeroed or discarded may be back."
	if comparedAt == 0 {
		return "Its replica had never been verified, and " + damage + " Other data may be missing."
	}
	return fmt.Sprintf("Changes from about %s on were not verified, and %s", comparedAt.Time().Format(time.RFC3339), damage)
}

func blockedText(causes fsm.DivergenceCauses) string {
	text := "The volume is blocked since a failover, because " + explain.BlockCauses(causes.Names()) + "."
	switch {
	case causes.Has(fsm.CauseTransfer):
		return text + " An operator can recover it from the former site, or return it to its former owner if you have not used it."
	case causes.Has(fsm.CauseSuperseded):
		return text + " Use the rescued volume. Only this one has the writes from after its last backup: ask an operator to accept it if you need them."
	case causes == fsm.CauseOffer:
		return text + " Delete the transfer, check your data, and offer the volume again."
	}
	return text + " Restore a backup into a new volume, or ask an operator to accept the volume as it is."
}

// lossText says from which moment a forced failover has brought a disk back.
func lossText(state *fsm.State, f *fsm.Failover, volume string) string {
	point, isKnown := web.MomentOf(state, f, volume)
	if !isKnown {
		return "Its recovery point is unknown, so earlier writes may be lost."
	}
	return fmt.Sprintf("Its recovery point is %s: writes between then and the failover may be lost.", point.Format(time.RFC3339))
}

// switchHistory derives the messages about failovers, which the state does not store.
type switchHistory struct {
	state    *fsm.State
	switches []*fsm.Failover // newest first
	now      time.Time
}

func newSwitchHistory(state *fsm.State) switchHistory {
	h := switchHistory{state: state, now: time.Now()}
	for f := range state.Failovers(0) {
		if f.SwitchedAt != 0 {
			h.switches = append(h.switches, &f)
		}
	}
	return h
}

// covers reports whether a volume is within the scope of a failover.
func covers(f *fsm.Failover, v *fsm.Volume) bool {
	if f.Completes { // it names the volumes that it has promoted
		return f.Recovery != nil && slices.ContainsFunc(f.Recovery.Exceptions, func(e fsm.RecoveryException) bool { return e.VolumeID == v.ID })
	}
	return f.Cluster == v.ClusterName() && (f.Group == "" || f.Group == v.ReplicaGroup)
}

// lastSwitchOf returns the newest switch that covers a volume, from a position in the history on, or nil.
func (h switchHistory) lastSwitchOf(v *fsm.Volume, from int) *fsm.Failover {
	for _, f := range h.switches[from:] {
		if covers(f, v) {
			return f
		}
	}
	return nil
}

// lostWritesRecently reports whether a failover can have messages about lost writes.
func (h switchHistory) lostWritesRecently(f *fsm.Failover) bool {
	return f.Mode == fsm.Forced && h.now.Sub(f.SwitchedAt.Time()) < recoveredLifetime
}

// mayHaveMessages reports whether the ith switch can still have messages. It saves a list from scanning the volumes
// for each switch of a long history.
func (h switchHistory) mayHaveMessages(i int) bool {
	f := h.switches[i]
	if h.lostWritesRecently(f) {
		return true
	}
	for _, later := range h.switches[:i] {
		if later.Cluster == f.Cluster && !later.Completes && (later.Group == "" || later.Group == f.Group) {
			return false
		}
	}
	return f.FailedCount+f.Unreplicated+f.BlockedCount > 0
}

// promotedReplica reports whether the ith switch may have replaced a volume by its replica.
func (h switchHistory) promotedReplica(i int, v *fsm.Volume) bool {
	f := h.switches[i]
	if !v.Replicated || v.Uncreated || stayedBehind(f, v) {
		return false
	}
	previous := h.lastSwitchOf(v, i+1)
	switch {
	case f.Completes:
		return true
	case previous == nil:
		return f.From != f.Target
	case stayedBehind(previous, v): // it can only have returned with its own data
		return false
	case previous.Group != "": // its group had a site of its own
		return previous.Target != f.Target
	}
	return f.From != f.Target
}

// stayedBehind reports whether the record of a failover names a volume as not promoted.
func stayedBehind(f *fsm.Failover, v *fsm.Volume) bool {
	for _, named := range f.NamedFailed {
		if named.ID == v.ID {
			return true
		}
	}
	return false
}

// messageAbout returns the message of a volume about the ith switch, if it has one.
func (h switchHistory) messageAbout(i int, v *fsm.Volume) (message, bool) {
	f := h.switches[i]
	if !covers(f, v) || !h.state.CreatedBefore(v, f) || f.SwitchedAt <= v.MessagesAfter {
		return message{}, false
	}

	_, lost := h.state.LostAt(v.ID)
	blocked := v.Blocked &^ fsm.CauseRollback // a rollback ends by itself, and may be an operator's
	leftBehind := (lost || blocked != 0) && h.lastSwitchOf(v, 0) == f
	recovered := h.lostWritesRecently(f) && h.promotedReplica(i, v)
	if !leftBehind && !recovered {
		return message{}, false
	}

	outcome := &failoverOutcome{failover: f, volumeIndex: v.Index, replicated: v.Replicated, leftBehind: leftBehind, pending: v.PendingAt != ""}
	if changes, ok := h.state.UnverifiedChangesOf(v.ID, f.ID); ok {
		outcome.unverified = &changes
	}
	if leftBehind {
		outcome.blocked = blocked
	}
	outcome.isReturning = h.state.IsReturning(v.ID) && h.lastSwitchOf(v, 0) == f
	outcome.hasKeptWrites = h.keepsWrites(f, v.ID)

	return message{
		Number: f.MessageNumber(), VolumeID: v.ID, At: f.SwitchedAt,
		project: v.ProjectID,
		outcome: outcome,
		state:   h.state,
	}, true
}

// keepsWrites reports whether a failover has returned a volume to a recovery point, and its later writes still exist.
func (h switchHistory) keepsWrites(f *fsm.Failover, volume string) bool {
	return slices.ContainsFunc(h.state.PointHistoriesOf(volume), func(history fsm.PointHistory) bool {
		if history.Rollback == nil || history.Rollback.Failover != f.ID {
			return false
		}
		kept, _ := history.Point(history.Rollback.KeepAs)
		_, hasVolume := kept.Disk(volume)
		return hasVolume && !kept.Discarded
	})
}

// volumeSource yields the volumes that were created before an index, like [fsm.State.Volumes].
type volumeSource = func(before uint64) iter.Seq[fsm.Volume]

// messagesAfter yields the messages that follow a marker, by failover and then by volume, newest
// first. The zero marker precedes all.
func (h switchHistory) messagesAfter(marker message, volumes volumeSource) iter.Seq[message] {
	return func(yield func(message) bool) {
		for i, f := range h.switches {
			alreadyListed := marker.Number != 0 && f.MessageNumber() > marker.Number
			if alreadyListed || !h.mayHaveMessages(i) {
				continue
			}
			var before uint64
			if marker.outcome != nil && marker.Number == f.MessageNumber() {
				before = marker.outcome.volumeIndex
			}
			for v := range volumes(before) {
				if m, ok := h.messageAbout(i, &v); ok && !yield(m) {
					return
				}
			}
		}
	}
}

// find returns the message with an ID, which contains the index of its volume.
func (h switchHistory) find(id string, volumeIndex uint64) (message, bool) {
	for v := range h.state.Volumes(volumeIndex + 1) {
		if v.Index != volumeIndex {
			break
		}
		for i := range h.switches {
			if m, ok := h.messageAbout(i, &v); ok && m.id() == id {
				return m, true
			}
		}
	}
	return message{}, false
}
