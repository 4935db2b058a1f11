package convert_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// backedUp returns a cloud with a chain of backups of a deleted volume, and one that never began.
func backedUp() *cinder {
	return healthy().add("backups",
		row{"id": "child", "volume_id": "gone", "project_id": "shop", "size": 2, "status": "available", "service": cinderconf.SwiftBackups, "parent_id": "full"},
		row{"id": "full", "volume_id": "gone", "project_id": "shop", "size": 2, "status": "available", "service": "cinder.backup.drivers.swift"},
		row{"id": "failed", "volume_id": "db", "project_id": "shop", "size": 1, "status": "error", "fail_reason": "no service"},
	).add("backup_metadata", row{"backup_id": "full", "key": "k", "value": "v"})
}

func TestBackupsMoveInWithTheirChains(t *testing.T) {
	s := moveIn(t, backedUp().read(t))
	full, _ := s.VolumeBackup("full")
	failed, _ := s.VolumeBackup("failed")
	same(t, "length of the chain", len(s.BackupChain("child")), 2)
	same(t, "the full one", []any{full.Service, full.Stored, full.Whole}, []any{cinderconf.SwiftBackups, true, true})
	same(t, "the failed one", []any{explain.Refusal(failed.Problem), failed.Stored, failed.Whole}, []any{"no service", false, false})
	same(t, "usage", s.BackupUsage("shop"), fsm.BackupUsage{Backups: 3, Gigabytes: 5})
}

func TestBackupsOfAnOldDumpStopThePlan(t *testing.T) {
	c := backedUp()
	c.version = 1
	cloud := c.read(t)
	same(t, "obstacles", codes(cloud.Plan.With(plan.StopsImport)), []plan.Code{plan.Backups})
	same(t, "records", cloud.Records, healthy().read(t).Records)
}
