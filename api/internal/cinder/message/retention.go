package message

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const retainedEvent = "VOLUME_VOLUME_DELETE_RETAINED"

// retainedNumberBase plus a volume's index is the number of its retention message. The state does not record
// the log index of a deletion, so these messages precede all others.
const retainedNumberBase = 1 << 61

// retentionNotice tells an owner that the data of a deleted volume still exists.
type retentionNotice struct {
	name      string // of the volume, which its owner can no longer look up
	expiresAt fsm.Time
}

func (n *retentionNotice) text() string {
	until := "an operator purges it"
	if n.expiresAt != 0 {
		until = n.expiresAt.Time().Format(time.RFC3339)
	}
	return fmt.Sprintf("delete volume:The data of the deleted volume %q is retained until %s. "+
		"Ask an operator to restore the volume, or to purge it now.", n.name, until)
}

// retentionMessages returns the messages about retained volumes, by descending number. An empty project means all.
func retentionMessages(state *fsm.State, project string) []message {
	var all []message
	for v := range state.RetainedVolumes() {
		dismissed := v.MessagesAfter >= v.Retention.DeletedAt
		foreign := project != "" && v.ProjectID != project
		if dismissed || foreign || v.Disk != nil || v.Status == fsm.StatusDeleting {
			continue
		}
		all = append(all, message{
			Number: retainedNumberBase + v.Index, VolumeID: v.ID, At: v.Retention.DeletedAt,
			project:   v.ProjectID,
			retention: &retentionNotice{name: cmp.Or(v.Name, v.ID), expiresAt: state.ExpiryOf(&v, fsm.TimeOf(time.Now()))},
		})
	}
	slices.SortFunc(all, func(a, b message) int { return cmp.Compare(b.Number, a.Number) })
	return all
}
