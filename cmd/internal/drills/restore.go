package drills

import (
	"context"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// namedBackups is how many backups the message of a step has room for.
const namedBackups = 5

// restoreAll checks the backups that a rescue at the target would use.
func (a *attempt) restoreAll(ctx context.Context) (message string, _ error) {
	var ids []string
	var gib int64
	for _, b := range preflight.BackupsToDrill(a.Log.Applied(), &a.run) {
		err := a.CheckBackup(ctx, b.ID)
		if now, _ := a.Log.Applied().VolumeBackup(b.ID); !now.Usable() { // a user has deleted it meanwhile
			continue
		}
		if err != nil {
			return "", fmt.Errorf("backup %s of volume %s: %w", b.ID, b.VolumeID, err)
		}
		ids, gib = append(ids, b.ID), gib+b.Size
	}
	if len(ids) == 0 {
		return "", fmt.Errorf("no volume has a backup that would outlive site %s: back one up to a store at another site", a.run.From)
	}
	named := strings.Join(ids[:min(len(ids), namedBackups)], ", ")
	if len(ids) > namedBackups {
		named += ", ..."
	}
	return fmt.Sprintf("checked %s of %d GiB: %s", explain.Count(len(ids), "backup"), gib, named), nil
}
