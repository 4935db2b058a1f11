package message

import (
	"cmp"
	"fmt"
	"iter"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The events of the messages about an [fsm.OwnerNote].
const (
	restoredEvent    = "VOLUME_VOLUME_POINT_RESTORED"
	saveLostEvent    = "VOLUME_VOLUME_SAVED_POINT_LOST"
	takenBackEvent   = "VOLUME_VOLUME_TRANSFER_UNDONE"
	purgedEarlyEvent = "VOLUME_VOLUME_DELETE_PURGED_EARLY"
)

// noteEvent returns the event ID and the text of the message about a note.
func noteEvent(state *fsm.State, n *fsm.OwnerNote) (id, text string) {
	name := cmp.Or(n.Name, n.Instance, n.VolumeID)
	subject := "The volume"
	if n.Instance != "" {
		subject = fmt.Sprintf("The instance %q", name)
	}

	switch n.Kind {
	case fsm.NoteRestored:
		return restoredEvent, fmt.Sprintf("restore volume:%s was returned to its recovery point of %s by an operator, "+
			"who can rescue the later writes. Check your data.", subject, stamp(n.AsOf))
	case fsm.NoteOwnerRestored:
		return restoredEvent, fmt.Sprintf("restore volume:%s was returned to its recovery point of %s by a user of your project. "+
			"To see the kept writes, type: openstack server recovery point list %s", subject, stamp(n.AsOf), cmp.Or(n.Instance, n.VolumeID))
	case fsm.NoteSaveLost:
		return saveLostEvent, fmt.Sprintf("fail over volume:The saved point %q of %s was lost in a forced failover, "+
			"because it had not reached the other site.", name, stamp(n.AsOf))
	case fsm.NoteTakenBack:
		return takenBackEvent, fmt.Sprintf("transfer volume:The volume %q was returned to its former owner, because its transfer "+
			"had not been replicated before a failover. Ask that owner to offer it again.", name)
	case fsm.NoteGivenBack:
		return takenBackEvent, "transfer volume:The volume is yours again, because its transfer had not been replicated " +
			"before a failover. Check your data, and offer the volume again."
	case fsm.NotePurgedEarly:
		return purgedEarlyEvent, fmt.Sprintf("delete volume:The data of the deleted volume %q was purged before the end of its "+
			"retention period, because the storage or your quota needed the space.", name)
	case fsm.NoteRecovered:
	}

	f, _ := state.Failover(n.Failover)
	return recoveredEvent, fmt.Sprintf("fail over instance:%s was recovered from its replicated disks in a forced failover at %s. %s Check your data.",
		subject, stamp(n.At), lossText(state, &f, n.VolumeID))
}

func stamp(at fsm.Time) string { return at.Time().Format(time.RFC3339) }

// noteMessage returns the message about a note, unless the note is silent or the message has expired.
func noteMessage(state *fsm.State, n *fsm.OwnerNote) (message, bool) {
	if n.Silent || time.Since(n.At.Time()) > recoveredLifetime {
		return message{}, false
	}
	return message{Number: n.Number, VolumeID: n.VolumeID, At: n.At, project: n.ProjectID, note: n, state: state}, true
}

// noteMessages yields the messages about notes before a number, newest first.
func noteMessages(state *fsm.State, before uint64) iter.Seq[message] {
	return func(yield func(message) bool) {
		for n := range state.OwnerNotes(before) {
			if m, isShown := noteMessage(state, n); isShown && !yield(m) {
				return
			}
		}
	}
}
