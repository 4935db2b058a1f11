// Package agenttest lets a simulation run an agent's real steps, drills, schedules and stores, without its processes
// and sockets. Go keeps the packages below cmd/internal from scripts, so they get these names.
package agenttest

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/schedules"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

type (
	// StepMember is the loop that claims and executes the steps of runs.
	StepMember = steps.Member
	// StepResult is the result of one attempt at a step.
	StepResult = steps.Result
	// DrillRunner executes the steps of a drill.
	DrillRunner = drills.Runner
	// DrillCopy is a drill's copy of a replica.
	DrillCopy = drills.Copy
	// ScheduleRunner carries out the backup schedules.
	ScheduleRunner = schedules.Runner
)

// DirectoryStore returns the store for backups of volumes in a directory.
func DirectoryStore(dir string) (backupstore.Store, error) {
	return backups.Open(backups.Config{Directory: dir})
}

// DirectoryCatalog returns the catalog of a [DirectoryStore].
func DirectoryCatalog(dir string) (worker.StoreCatalog, error) {
	return backups.OpenCatalog(backups.Config{Directory: dir})
}
