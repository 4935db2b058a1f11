package kit

import (
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// PrefixInvalid precedes most of Cinder's messages for status 400.
const PrefixInvalid = "Invalid input received: "

// NoBackup returns the fault for an unknown backup.
func NoBackup(id string) error {
	return web.NotFound(client.SubjectBackup, "Backup %s could not be found.", id)
}

// BackupNotIn returns the fault for a backup that lacks one of the statuses that a request needs.
func BackupNotIn(statuses ...string) error {
	return web.BadRequest("Invalid backup: Backup status must be %s", strings.Join(statuses, " or "))
}

// NoGroup returns the fault for an unknown group.
func NoGroup(id string) error {
	return web.NotFound(client.SubjectGroup, "Group %s could not be found.", id)
}

// NoGroupType returns the fault for an unknown group type.
func NoGroupType(id string) error {
	return web.NewFault(http.StatusNotFound, "Group type %s could not be found.", id)
}

// NoSnapshot returns the fault for an unknown snapshot.
func NoSnapshot(id string) error {
	return web.NotFound(client.SubjectSnapshot, "Snapshot %s could not be found.", id)
}

// NoType returns the fault for an unknown volume type.
func NoType(id string) error {
	return web.NotFound(client.SubjectVolumeType, "Volume type %s could not be found.", id)
}

// NoVolume returns the fault for an unknown volume.
func NoVolume(id string) error {
	return web.NotFound(client.SubjectVolume, "Volume %s could not be found.", id)
}

// GroupRefusal translates the refusal of a group command into Cinder's words.
func GroupRefusal(err error) error {
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	if !ok {
		return err
	}
	prefix := map[string]string{
		"group_id": "Invalid Group: ", "volume_id": "Invalid volume: ", "add_volumes": "Invalid volume: ", "remove_volumes": "Invalid volume: ",
		"status": "Invalid volume: ", "site": "Invalid volume: ", "group_type": "Invalid group type: ", "volume_type": "Invalid volume type: ",
	}[r.Field]
	if prefix == "" {
		return err
	}
	return web.BadRequest("%s%s", prefix, explain.Refusal(r))
}
