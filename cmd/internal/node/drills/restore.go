package drills

import (
	"context"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// namedBackups is how many backups the message of a step has room for.
const namedBackups = 5

// restoreAll checks the backups that a rescue at the target would use. A faulty one does not stop it.
func (a *attempt) restoreAll(ctx context.Context) (message string, _ error) {
	var passed, failed []string
	var gib int64
	for _, b := range preflight.BackupsToDrill(a.Log.Applied(), &a.run) {
		err := a.CheckBackup(ctx, b.ID)
		driverhost.ReportProgress(ctx)
		now, _ := a.Log.Applied().VolumeBackup(b.ID)
		switch {
		case ctx.Err() != nil:
			return "", fmt.Errorf("backup %s: %w", b.ID, context.Cause(ctx))
		case !now.Usable(): // a user has deleted it meanwhile
		case err != nil:
			failed = append(failed, fmt.Sprintf("backup %s of volume %s: %v", b.ID, b.VolumeID, err))
		default:
			passed = append(passed, b.ID)
			gib += b.Size
		}
	}

	checked := explain.Count(len(passed)+len(failed), "backup")
	switch {
	case len(failed) > 0:
		return "", fmt.Errorf("%d of %s did not pass: %s", len(failed), checked, joinFirst(failed, "; "))
	case len(passed) == 0:
		site := explain.NamingOf(a.Log.Applied(), a.run.Cluster).SitePhrase(a.run.From)
		return "", fmt.Errorf("no volume has a backup that would outlive %s: back one up to a store at another site", site)
	}
	return fmt.Sprintf("checked %s of %d GiB: %s", checked, gib, joinFirst(passed, ", ")), nil
}

func joinFirst(items []string, separator string) string {
	if len(items) > namedBackups {
		return strings.Join(items[:namedBackups], separator) + separator + "..."
	}
	return strings.Join(items, separator)
}
