package members

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// CheckBackup has this node or a member of a cluster make the quick check of a volume backup. It returns the
// backup's fault, or "" if the backup has passed. An error means that no member could tell.
func (m *Members) CheckBackup(ctx context.Context, cluster, id string) (fault string, _ error) {
	return m.backupCheck.askAny(ctx, cluster, id)
}

func (m *Members) checkBackupHere(ctx context.Context, id string) (fault string, _ error) {
	err := m.hosts.QuickCheckBackup(ctx, id)
	if err == nil {
		return "", nil
	}
	if broken, ok := errors.AsType[*backupstore.BrokenBackupError](err); ok && ctx.Err() == nil {
		return broken.Error(), nil
	}
	return "", asRefusal(err)
}
