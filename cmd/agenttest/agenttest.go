// Package agenttest lets a simulation run an agent's real steps, drills, schedules and stores, and the real commands, without
// processes and sockets. Go keeps the packages below cmd/internal from scripts, so they get these names.
package agenttest

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/directory"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/disks"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/members"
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
	// DiskTracker keeps Nova's disks replicated.
	DiskTracker = disks.Tracker
	// ScheduleRunner carries out the backup schedules.
	ScheduleRunner = schedules.Runner
	// Command is a command line of lockstep, with its surroundings.
	Command = cli.Process
)

// RunCommand runs a command of lockstep, and returns its exit code.
func RunCommand(ctx context.Context, c Command) int { return cli.Main(ctx, c) }

// OnlyMembers answers the API's questions to the members, in a deployment with one node.
func OnlyMembers(node string, d members.Deployment, hosts *worker.Host) *members.Members {
	return members.New(node, d, hosts, nil, nil, hclog.NewNullLogger())
}

// SmallChunkStore is like [DirectoryStore] with the smallest chunks, so that a job needs little memory.
func SmallChunkStore(dir string) backupstore.Store {
	return chunked.New(directory.New(dir, time.Minute), chunked.Format{Compression: chunked.None, ChunkSize: 32 << 10, Flat: true})
}

// DirectoryStore returns the store for backups of volumes in a directory.
func DirectoryStore(dir string) (backupstore.Store, error) {
	return backups.Open(backups.Config{Directory: dir})
}

// DirectoryCatalog returns the catalog of a [DirectoryStore].
func DirectoryCatalog(dir string) (worker.StoreCatalog, error) {
	return backups.OpenCatalog(backups.Config{Directory: dir})
}
