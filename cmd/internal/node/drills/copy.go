package drills

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// copyAll copies the volumes that earlier attempts have not reported.
func (a *attempt) copyAll(ctx context.Context) error {
	d := a.run.Drill
	due := a.due()
	tested := len(d.Volumes)
	chosen := len(d.Volumes) + len(due)
	if err := a.report(ctx, fsm.ReportDrill{Chosen: chosen, Drillable: a.drillable()}); err != nil {
		return err
	}

	points := a.pointsToCopy()
	timeout := min(max(d.MaxLoss, minCopyTimeout), maxCopyTimeout)
	for batch := range slices.Chunk(due, fsm.MaxDrillBatch) {
		before := a.Log.Applied()
		call := a.call(batch, timeout)
		call.Points = pointIDs(points, batch)
		copies, err := a.Storage.BeginDrill(ctx, call)
		if err != nil {
			return fmt.Errorf("copy volumes: %w", err)
		}

		// A volume that findings leaves out no longer counts as chosen.
		found := a.findings(ctx, before, batch, copies, points)
		tested += len(found)
		chosen -= len(batch) - len(found)
		if err := a.report(ctx, fsm.ReportDrill{Chosen: chosen, Volumes: found}); err != nil {
			return err
		}
	}

	if tested == 0 {
		return errors.New("there is no replicated volume to copy")
	}
	return nil
}

// drillable counts what a drill of the whole cluster would test.
func (a *attempt) drillable() fsm.DrillableCount {
	coverage := preflight.CoverageOf(a.Log.Applied(), &a.run)
	return fsm.DrillableCount{Total: coverage.Replicated, Disks: coverage.Disks}
}

// due returns the volumes that are still to be copied. Those of test instances come first, whatever the scope.
func (a *attempt) due() (ids []string) {
	for _, t := range a.run.Drill.Twins() {
		for _, disk := range t.Disks {
			if _, done := a.run.Drill.Finding(disk.Volume); !done && !slices.Contains(ids, disk.Volume) {
				ids = append(ids, disk.Volume)
			}
		}
	}
	return append(ids, a.sample(ids)...)
}

// sample returns the volumes to copy in addition to those that are already chosen. Each drill has a different
// sample, which is the same in all its attempts. It begins with the volumes that have failed before.
func (a *attempt) sample(chosen []string) []string {
	d := a.run.Drill
	state := a.Log.Applied()
	ids, _ := state.DrillScope(a.run.Cluster, a.run.Target, d.Asked)
	ids = slices.DeleteFunc(ids, func(id string) bool {
		_, done := d.Finding(id)
		return done || slices.Contains(chosen, id)
	})

	sampleSize := cmp.Or(d.Asked.Sample, fsm.MaxDrilled)
	wanted := max(sampleSize-len(d.Volumes)-len(chosen), 0)
	if len(ids) <= wanted {
		return ids
	}

	// Shuffle by a hash of the drill and the volume. A volume that has failed before has no hash, and sorts first.
	sortKeys := make(map[string][]byte, len(ids))
	for _, id := range ids {
		hash := sha256.Sum256([]byte(a.run.ID + id))
		sortKeys[id] = hash[:8]
	}
	cl, _ := state.Cluster(a.run.Cluster)
	for _, id := range state.Standing(&cl, a.run.Target).Suspects {
		sortKeys[id] = nil
	}
	slices.SortFunc(ids, func(x, y string) int { return bytes.Compare(sortKeys[x], sortKeys[y]) })
	return ids[:wanted]
}

// findings returns the result of each copy. It leaves out a volume that has failed only because its user has deleted,
// retyped or migrated it, and a disk that Nova has changed since the state before the copy.
func (a *attempt) findings(
	ctx context.Context, before *fsm.State, ids []string, copies []driverhost.DrillCopy, points map[string]*fsm.Point,
) (found []fsm.DrilledVolume) {
	state := a.Log.Applied()
	for i, c := range copies {
		id := ids[i]
		v, _ := state.Volume(id)
		var pointAt fsm.Time
		if p := points[id]; p != nil {
			pointAt = p.At
			c.Age = -1 // the copy of a recovery point says nothing about the lag
		}

		problem := problemOf(c, a.run.Drill.MaxLoss)
		mustPass := state.Drillable(id) && v.ClusterName() == a.run.Cluster
		if problem != "" && (!mustPass || a.diskHasChanged(ctx, before, &v)) {
			continue
		}

		found = append(found, fsm.DrilledVolume{
			ID: id, Name: short(explain.VolumeName(&v)), Location: short(c.Location),
			Follows: c.Follows, Copied: c.Location != "", Writable: c.Writable, Equal: c.Equal, Compared: c.Compared,
			Age: c.Age, Problem: short(problem), PointAt: pointAt,
		})
	}
	return found
}

// problemOf returns why a volume has not passed. It passes only if the driver has confirmed every check.
func problemOf(c driverhost.DrillCopy, maxLoss time.Duration) string {
	switch {
	case c.Problem != "":
		return c.Problem
	case !c.Follows:
		return "a forced failover would not promote its replica"
	case c.Location == "":
		return "the driver has made no copy of it"
	case !c.Writable:
		return "its copy accepts no write"
	case !c.Equal:
		return "its copy differs from it"
	case maxLoss > 0 && c.Age > maxLoss: //mutant:old-data-pass-a-drill
		return fmt.Sprintf("its replica was %s behind, more than the RPO target of %s: replicate more often, or raise the target", explain.Lag(c.Age), explain.Span(maxLoss))
	}
	return ""
}
