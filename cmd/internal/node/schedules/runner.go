// Package schedules starts the scheduled volume backups that are due, and deletes the expired ones. It
// also has backups checked, and advances the retention clock.
//
// [fsm.BackupSeries] has the rules, and the Raft log checks each proposal against them. This package only
// paces the work. It has no memory, so a new leader continues where the last one stopped.
package schedules

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	// roundInterval is how often the leader looks at the schedules.
	roundInterval = 10 * time.Second
	// A search that finds nothing is followed by restPerSearch times its duration. longestRest is less than the
	// shortest period of a schedule.
	restPerSearch = 1000
	longestRest   = 45 * time.Second
	// roundTimeout bounds the commits of one round. The next round proposes the rest.
	roundTimeout = time.Minute
	// jobsPerMember bounds the unfinished backups of a cluster, and again its deletions. A queued backup
	// would keep its volume from being extended or deleted, and users' backups would wait behind it.
	jobsPerMember = 4
)

// Log is what the runner needs of a node.
type Log interface {
	Leads() bool
	Applied() *fsm.State
	Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error)
}

// Runner carries out the backup schedules while its node leads.
type Runner struct {
	Log    Log
	Logger hclog.Logger

	// Now returns the node's date, which may jump. It never drives the retention clock.
	Now func() time.Time

	// CheckBackup has a member of a cluster make the quick check of a backup, and record the result.
	CheckBackup func(ctx context.Context, cluster, id string) (fault string, err error)
}

// Run blocks until ctx ends.
func (r *Runner) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { r.runRetentionClock(ctx) })
	loops.Go(func() { r.runChecks(ctx) })

	for cmds := range rounds(ctx, r, planRound) {
		r.proposeAll(ctx, cmds)
	}
	return nil
}

// rounds yields the work that find sees in each round, while the node leads. A search reads all backups, so a
// large deployment in which no job runs searches less often.
func rounds[T any](ctx context.Context, r *Runner, find func(*fsm.State, fsm.Time) []T) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		var restUntil time.Time
		for range ticks.Every(ctx, roundInterval) {
			began := time.Now()
			if !r.Log.Leads() || began.Before(restUntil) {
				continue
			}

			state := r.Log.Applied()
			work := find(state, fsm.TimeOf(r.Now()))
			restUntil = time.Time{}
			if len(work) == 0 && !hasJobs(state) {
				restUntil = began.Add(min(restPerSearch*time.Since(began), longestRest))
			}
			if len(work) > 0 && !yield(work) {
				return
			}
		}
	}
}

func hasJobs(state *fsm.State) bool {
	for range state.Jobs() {
		return true
	}
	return false
}

func (r *Runner) proposeAll(ctx context.Context, cmds []fsm.Command) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	for _, cmd := range cmds {
		_, err := r.Log.Propose(ctx, "", cmd)
		if ctx.Err() != nil || !r.Log.Leads() {
			return
		}
		if err != nil && !errors.Is(err, fsm.ErrStale) {
			r.Logger.Warn("scheduled work not started, retrying", "command", hclog.Fmt("%+v", cmd), "error", explain.Error(err))
		}
	}
}

// dueBackup is a backup that waits for its turn.
type dueBackup struct {
	schedule, volume, cluster string
	lastAttempt               uint64 // its place in the log
}

// planRound returns the deletions and backups that can start now.
func planRound(state *fsm.State, now fsm.Time) (cmds []fsm.Command) {
	if state.Moving() != nil {
		return nil
	}

	var due []dueBackup
	deletions := freeSlots(state, func(op *fsm.Operation) bool { return op.Kind == fsm.OpDeleteBackup })
	expire := func(cluster, id string) {
		if deletions[cluster] > 0 {
			deletions[cluster]--
			cmds = append(cmds, fsm.ExpireBackup{ID: id})
		}
	}

	for series := range state.ScheduledSeries() {
		v := series.Volume()
		cluster := v.ClusterName()
		if series.IsDue(now) {
			due = append(due, dueBackup{series.Schedule().Name, v.ID, cluster, series.LastAttempt().Index})
		}
		for _, id := range series.Expired(now) {
			expire(cluster, id)
		}
	}

	// Orphaned backups expire, too, but can be deleted only through a cluster that reaches their store.
	for _, id := range state.ExpiredOrphans(now) {
		if cluster, isReachable := state.ClusterReaching(id); isReachable {
			expire(cluster, id)
		}
	}

	return append(cmds, planBackups(state, due)...)
}

// planBackups prefers the volumes that have waited longest, so that none starves if a period is too short.
func planBackups(state *fsm.State, due []dueBackup) (cmds []fsm.Command) {
	slices.SortStableFunc(due, func(a, b dueBackup) int { return cmp.Compare(a.lastAttempt, b.lastAttempt) })
	slots := freeSlots(state, (*fsm.Operation).BacksUp)
	started := map[string]bool{} // a volume has one backup at a time
	for _, next := range due {
		if slots[next.cluster] <= 0 || started[next.volume] {
			continue
		}
		v, _ := state.Volume(next.volume)
		if state.CheckScheduledBackup(&v) != nil {
			continue
		}
		slots[next.cluster]--
		started[v.ID] = true
		cmds = append(cmds, fsm.StartScheduledBackup{Schedule: next.schedule, VolumeID: v.ID, BackupID: uuid.NewString()})
	}
	return cmds
}

// freeSlots returns, by cluster, how many more scheduled jobs of one kind may start.
func freeSlots(state *fsm.State, isKind func(*fsm.Operation) bool) map[string]int {
	free := map[string]int{}
	for svc := range state.Services() {
		if !svc.IsStandby() {
			free[svc.ClusterName()] += jobsPerMember
		}
	}
	for op := range state.Jobs() {
		if b, _ := state.VolumeBackup(op.Job.BackupID); b.Schedule != "" && isKind(&op) {
			free[op.Cluster]--
		}
	}
	return free
}
