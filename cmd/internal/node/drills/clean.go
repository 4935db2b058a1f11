package drills

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

const (
	// creationLasts is how long after its reservation Nova may still create a twin.
	creationLasts = time.Minute
	// deletePatience is how long one attempt to clean up waits for Nova.
	deletePatience = 3 * time.Minute
)

// clean deletes the twins of all drills of the cluster, and then the copies. A drill without twins
// does not depend on Nova: it only looks for those that a restored log has forgotten.
func (a *attempt) clean(ctx context.Context) (message string, err error) {
	boots := a.run.Drill.Boot != nil
	if boots || a.Nova != nil {
		err = a.deleteTwins(ctx)
	}
	if err != nil && boots { //mutant:drill-ends-before-its-twins
		return "", fmt.Errorf("delete the test instances: %w", err)
	}
	if err != nil {
		message = "any test instances of earlier drills stay: " + err.Error()
	}
	return message, a.Storage.EndDrill(ctx, a.call(nil, cleanPatience))
}

func (a *attempt) deleteTwins(ctx context.Context) error {
	if a.Nova == nil {
		return errNoNova
	}
	deleted, began := map[string]bool{}, time.Now()
	for {
		found, err := a.findTwins(ctx)
		if err != nil || len(found) == 0 && (!a.awaitsTwin(deleted) || time.Since(began) > creationLasts) {
			return err
		}
		if len(found) > 0 && time.Since(began) > deletePatience {
			return fmt.Errorf("server %s still exists after %v: see the log of Nova on its host", found[0].ID, deletePatience)
		}
		if err := a.deleteEach(ctx, found, deleted); err != nil {
			return err
		}
		if err := ticks.Sleep(ctx, lookEvery); err != nil {
			return err
		}
	}
}

// findTwins also asks for each twin that the log knows, because Nova's list omits a cell that is down.
func (a *attempt) findTwins(ctx context.Context) ([]instances.Server, error) {
	found, err := a.Nova.Twins(ctx, a.run.Cluster)
	if err != nil {
		return nil, err
	}
	for _, t := range a.run.Drill.Twins() {
		if t.ID == "" || slices.ContainsFunc(found, func(s instances.Server) bool { return s.ID == t.ID }) {
			continue
		}
		s, err := a.Nova.Server(ctx, t.ID)
		if err != nil {
			return nil, err
		}
		if s.State != instances.Deleted {
			found = append(found, s)
		}
	}
	return found, nil
}

// awaitsTwin reports whether Nova has just reserved the disks for a twin that it has never shown.
func (a *attempt) awaitsTwin(deleted map[string]bool) bool {
	for _, t := range a.run.Drill.Twins() {
		if t.ID != "" && t.StartedAt == 0 && !deleted[t.ID] && left(t.ReservedAt, creationLasts) > 0 { //mutant:slow-twin-is-left
			return true
		}
	}
	return false
}

// deleteEach deletes only servers that have the mark of this cluster's twins, and no real volume.
func (a *attempt) deleteEach(ctx context.Context, found []instances.Server, deleted map[string]bool) (spared error) {
	state := a.Log.Applied()
	for _, s := range found {
		marked := s.Metadata[keyCluster] == a.run.Cluster //mutant:unmarked-server-is-deleted
		hasVolume := slices.ContainsFunc(s.Volumes, func(id string) bool { _, ok := state.Volume(id); return ok })
		switch {
		case deleted[s.ID]:
		case !marked || hasVolume: //mutant:server-with-a-volume-is-deleted
			spared = fmt.Errorf("server %s has a real volume, or lacks the property %s: if it is a test instance, delete it yourself", s.ID, keyCluster)
		default:
			if err := a.Nova.Delete(ctx, s.ID); err != nil {
				return fmt.Errorf("server %s: %w", s.ID, err)
			}
			deleted[s.ID] = true
		}
	}
	return spared
}
