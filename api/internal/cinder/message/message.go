package message

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// message is Cinder's user message about a failed operation. It never contains what the
// driver said, because that may name hosts or paths.
type message struct {
	fsm.Failure

	project string
	group   string // set for a warning about a group, whose Failure has only a number and a time

	outcome   *failoverOutcome // set for a message about a failover, whose Failure also has the volume
	retention *retentionNotice // likewise for a message about a retained volume
	note      *fsm.OwnerNote   // likewise

	state *fsm.State // for the text of an outcome or a note
}

func (m message) level() string {
	if m.group != "" || m.retention != nil || m.note != nil || (m.outcome != nil && !m.outcome.leftBehind) {
		return "WARNING"
	}
	return "ERROR"
}

// dismissal returns the command that deletes the message.
func (m message) dismissal() fsm.Command {
	if m.group != "" {
		return fsm.EditGroup{ID: m.group, DismissWarning: true}
	}
	if m.note != nil {
		return fsm.DismissOwnerNote{Number: m.Number}
	}
	if m.outcome != nil || m.retention != nil { // both are derived, and share one time of dismissal
		return fsm.DismissFailoverMessages{VolumeID: m.VolumeID, SwitchedAt: m.At}
	}
	return fsm.DismissFailure{Number: m.Number}
}

// event returns the event ID and the text of a message. IDs with digits are Cinder's. Cinder has no messages about
// the other events.
func (m message) event() (id, text string) {
	if m.group != "" {
		return inconsistentEvent, inconsistentText
	}
	if m.outcome != nil {
		return m.outcome.event(m.state, m.VolumeID)
	}
	if m.note != nil {
		return noteEvent(m.state, m.note)
	}
	if m.retention != nil {
		return retainedEvent, m.retention.text()
	}
	if m.IsChangedSnapshot() {
		return changedSnapshotEvent, changedSnapshotText
	}
	if m.IsUncomparedSnapshot() {
		return uncomparedSnapshotEvent, uncomparedSnapshotText
	}

	switch m.Kind { //nolint:exhaustive // the other kinds have the general message, or leave no failure
	case fsm.OpCreateVolume:
		if m.Why.Reason == fsm.NoValidBackend || m.Why.Reason == fsm.PoolsFilled {
			return "VOLUME_VOLUME_001_003", "schedule allocate volume:Could not find any available weighted backend."
		}
		if m.Why.Reason == fsm.SignatureWrong {
			return "VOLUME_VOLUME_005_011", "copy image to volume:Image signature verification failed."
		}
		if m.Image {
			return "VOLUME_VOLUME_IMAGE_FAILED", "copy image to volume:The image was refused, or could not be copied."
		}
		return "VOLUME_VOLUME_008_012", "create volume from backend storage:Driver failed to create the volume."
	case fsm.OpExtendVolume:
		return "VOLUME_VOLUME_007_010", "extend volume:Volume Driver failed to extend volume."
	case fsm.OpUnmanageVolume:
		return "VOLUME_VOLUME_006_001", "unmanage volume:An unknown error occurred."
	case fsm.OpCreateSnapshot, fsm.OpCreateGroupSnapshot:
		return "VOLUME_VOLUME_SNAPSHOT_009_013", "create snapshot:Snapshot failed to create."
	case fsm.OpDeleteSnapshot, fsm.OpDeleteGroupSnapshot:
		return "VOLUME_VOLUME_SNAPSHOT_010_016", "delete snapshot:Snapshot failed to delete."
	case fsm.OpDeleteVolume:
		return "VOLUME_VOLUME_DELETE_FAILED", "delete volume:Driver failed to delete the volume."
	case fsm.OpManageVolume:
		return "VOLUME_VOLUME_MANAGE_FAILED", "manage volume:The existing volume could not be adopted."
	case fsm.OpTransferVolume:
		return "VOLUME_VOLUME_TRANSFER_FAILED", "transfer volume:Driver failed to give the volume to its new project. It cannot be attached until a retry succeeds."
	case fsm.OpRetypeVolume:
		return "VOLUME_VOLUME_RETYPE_FAILED", "retype volume:Driver failed to change the type of the volume."
	case fsm.OpReceiveVolume:
		return "VOLUME_VOLUME_MIGRATE_FAILED", "migrate volume:The migration has not ended as planned."
	case fsm.OpUploadVolume:
		return "VOLUME_VOLUME_003_004", "copy volume to image:Failed to upload volume to image at backend."
	case fsm.OpReimageVolume:
		return "VOLUME_VOLUME_REIMAGE_FAILED", "reimage volume:The image was refused, or could not be copied."
	case fsm.OpRevertVolume:
		return "VOLUME_VOLUME_REVERT_FAILED", "revert volume:Driver failed to revert the volume to its snapshot."
	case fsm.OpBackUpVolume, fsm.OpBackUpCopy:
		return "VOLUME_VOLUME_BACKUP_013_020", "create backup:Backup driver failed to create backup."
	case fsm.OpRestoreVolume:
		return "VOLUME_VOLUME_BACKUP_015_026", "restore backup:Backup driver failed to restore backup."
	case fsm.OpManageSnapshot:
		return "VOLUME_VOLUME_SNAPSHOT_MANAGE_FAILED", "manage snapshot:The existing snapshot could not be adopted."
	case fsm.OpUnmanageSnapshot:
		return "VOLUME_VOLUME_SNAPSHOT_UNMANAGE_FAILED", "unmanage snapshot:Driver failed to release the snapshot."
	}
	return "VOLUME_VOLUME_UNKNOWN", "unknown action:An unknown error occurred."
}

// cause returns a further sentence if the state knows more than the words of a driver.
func (m message) cause() string {
	if m.Why == nil {
		return ""
	}
	if m.Kind != fsm.OpReceiveVolume && m.Kind != fsm.OpRetypeVolume && !slices.Contains(fsm.Causes(), m.Why.Reason) {
		return ""
	}
	var parts []string
	for why := m.Why; why != nil && why.Reason != fsm.DriverError; why = why.Cause {
		alone := *why
		alone.Cause = nil
		parts = append(parts, explain.Refusal(&alone))
	}
	if parts == nil {
		return ""
	}
	return " Cause: " + strings.Join(parts, ": ") + "."
}

// resource returns the type and the ID of the record that a message is about.
func (m message) resource() (kind, id string) {
	if m.group != "" {
		return "GROUP", m.group
	}
	if m.note != nil && m.note.Instance != "" {
		return "INSTANCE", m.note.Instance
	}
	if m.SnapshotID != "" {
		return "VOLUME_SNAPSHOT", m.SnapshotID
	}
	return "VOLUME", m.VolumeID
}

// id returns the ID of a message. Its second half is the number of the failure, so that the
// state finds it at once. The first half makes IDs of two deployments differ.
func (m message) id() string {
	_, about := m.resource()
	key := m.Number
	if m.outcome != nil { // it is found by its volume instead
		key = m.outcome.volumeIndex
		about += m.outcome.failover.ID
	}
	sum := sha256.Sum256([]byte(about))
	id := uuid.UUID(sum[:16])
	if m.group == "" { // the number of a warning can change
		binary.BigEndian.PutUint64(id[8:], key)
	}
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80 // a UUID of version 8, see RFC 9562
	return id.String()
}

// messageOf returns the message about a failure.
func messageOf(state *fsm.State, f fsm.Failure) message {
	if f.SnapshotID != "" {
		sn, _ := state.Snapshot(f.SnapshotID)
		return message{Failure: f, project: sn.ProjectID}
	}
	v, _ := state.Volume(f.VolumeID)
	return message{Failure: f, project: v.ProjectID}
}

// messageWith returns the message with an ID.
func messageWith(state *fsm.State, id string) (message, bool) {
	parsed, err := uuid.Parse(id)
	if err != nil {
		return message{}, false
	}
	key := binary.BigEndian.Uint64(parsed[8:]) & (1<<62 - 1)
	f, ok := state.Failure(key)
	if m := messageOf(state, f); ok && m.id() == id {
		return m, isShown(state, &f)
	}
	if n, exists := state.OwnerNote(key); exists {
		if m, isShown := noteMessage(state, &n); m.id() == id {
			return m, isShown
		}
	}
	warnings := groupMessages(state)
	if key >= retainedNumberBase {
		warnings = append(warnings, retentionMessages(state, "")...)
	}
	for _, m := range warnings {
		if m.id() == id {
			return m, true
		}
	}
	return newSwitchHistory(state).find(id, key)
}

func noMessage(id string) error {
	return web.NewFault(http.StatusNotFound, "Message %s could not be found.", id)
}

// messageInPath returns the message that the path names if a policy allows the caller to act on it.
func messageInPath(x *kit.Exchange, policy string) (message, error) {
	m, err := kit.Find(x, x.Param("id"), messageWith, func(m message) string { return m.project }, noMessage)
	if err != nil {
		return m, err
	}
	return m, x.Also(policy, &auth.Target{Project: m.project, User: x.User})
}

// guaranteedUntil returns when a message about lost writes or a retained volume expires. Any other message
// lasts as long as its problem, so no time after its creation is guaranteed.
func (m message) guaranteedUntil() fsm.Time {
	if m.retention != nil {
		return max(m.At, m.retention.expiresAt)
	}
	if m.note == nil && (m.outcome == nil || m.outcome.leftBehind) {
		return m.At
	}
	return fsm.TimeOf(m.At.Time().Add(recoveredLifetime))
}

// messageRow returns a message in Cinder's format. The failure does not know which request asked for
// the operation, and Tempest does not allow null there.
func messageRow(x *kit.Exchange, m message) map[string]any {
	id := m.id()
	event, text := m.event()
	kind, about := m.resource()
	return map[string]any{
		"id": id, "event_id": event, "user_message": text + m.cause(), "message_level": m.level(), "resource_type": kind, "resource_uuid": about,
		"created_at": kit.Stamp(m.At), "guaranteed_until": kit.Stamp(m.guaranteedUntil()),
		"request_id": "", "links": x.Links("messages", id),
	}
}

// listMessages answers GET messages. Before 3.5, a list has neither pages nor filters.
func listMessages(x *kit.Exchange) error {
	if x.Version < withMessagePages {
		maps.DeleteFunc(x.Query, func(name string, _ []string) bool { return name != "consistency" })
	}
	p, err := x.UncountedPage()
	if err != nil {
		return err
	}

	return kit.List(x, p, kit.Lister[message]{
		Noun: "messages", Missing: noMessage, Row: func(m *message) any { return messageRow(x, *m) }, ID: message.id,
		Rows:  listedMessages(x, p),
		Get:   func(id string) (message, bool) { return messageWith(x.State, id) },
		Index: func(m message) uint64 { return m.Number },
		Open:  kit.OpenFilters("message"),
		Filters: map[string]func(message) any{
			"resource_uuid": func(m message) any { _, id := m.resource(); return id },
			"resource_type": func(m message) any { kind, _ := m.resource(); return kind },
			"event_id":      func(m message) any { id, _ := m.event(); return id },
			"request_id":    func(message) any { return nil },
			"message_level": func(m message) any { return m.level() },
			"project_id":    func(m message) any { return m.project }, //mutant:messages-of-others
		},
		Sorts: map[string]func(a, b message) int{
			"resource_uuid": func(a, b message) int {
				return cmp.Compare(a.VolumeID+a.SnapshotID+a.group, b.VolumeID+b.SnapshotID+b.group)
			},
		},
	})
}

// showMessage answers GET messages/{id}.
func showMessage(x *kit.Exchange) error {
	m, err := messageInPath(x, "message:get")
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"message": messageRow(x, m)})
}

// deleteMessage answers DELETE messages/{id}.
func deleteMessage(x *kit.Exchange) error {
	m, err := messageInPath(x, "message:delete")
	if err != nil {
		return err
	}
	if err := x.Commit(m.id(), m.dismissal()); err != nil {
		return err
	}
	x.Empty(http.StatusNoContent, web.TypeJSON)
	return nil
}
