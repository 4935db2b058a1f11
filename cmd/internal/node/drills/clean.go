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
	// creationTimeout is how long after its reservation Nova may still create a test instance.
	creationTimeout = time.Minute
	// deletionTimeout is how long one attempt to clean up waits for Nova.
	deletionTimeout = 3 * time.Minute
)

// clean deletes the test instances of all drills of the cluster, and then the volume copies. A drill without test
// instances does not fail if Nova does: it only looks for test instances that a restored log has forgotten.
func (a *attempt) clean(ctx context.Context) (message string, err error) {
	boots := a.run.Drill.Boot != nil
	if boots || a.Nova != nil {
		err = a.deleteTestInstances(ctx)
	}
	if err != nil && boots { //mutant:drill-ends-before-its-twins
		return "", fmt.Errorf("delete the test instances: %w", err)
	}
	if err != nil {
		message = "any test instances of earlier drills stay: " + err.Error()
	}
	return message, a.Storage.EndDrill(ctx, a.call(nil, cleanTimeout))
}

// deleteTestInstances returns once Nova has no test instance of the cluster, and is not about to create one.
func (a *attempt) deleteTestInstances(ctx context.Context) error {
	if a.Nova == nil {
		return errNoNova
	}

	deleted := map[string]bool{}
	began := time.Now()
	for {
		found, err := a.findTestInstances(ctx)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			mayStillAppear := a.awaitsCreation(deleted) && time.Since(began) <= creationTimeout
			if !mayStillAppear {
				return nil
			}
		} else if time.Since(began) > deletionTimeout {
			return fmt.Errorf("server %s still exists after %v: see the log of Nova on its host", found[0].ID, deletionTimeout)
		}

		if err := a.deleteEach(ctx, found, deleted); err != nil {
			return err
		}
		if err := ticks.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// findTestInstances also asks for each test instance that the log knows, because Nova's list omits a cell that is down.
func (a *attempt) findTestInstances(ctx context.Context) ([]instances.Server, error) {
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

// awaitsCreation reports whether Nova has just reserved the disks for a test instance that it has never shown.
func (a *attempt) awaitsCreation(deleted map[string]bool) bool {
	for _, t := range a.run.Drill.Twins() {
		if t.ID != "" && t.StartedAt == 0 && !deleted[t.ID] && timeLeft(t.ReservedAt, creationTimeout) > 0 { //mutant:slow-twin-is-left
			return true
		}
	}
	return false
}

// deleteEach deletes the servers that are marked as this cluster's test instances, and have no real volume. It
// returns an error for any other server, after it has handled the rest.
func (a *attempt) deleteEach(ctx context.Context, found []instances.Server, deleted map[string]bool) (spared error) {
	state := a.Log.Applied()
	isRealVolume := func(id string) bool {
		_, ok := state.Volume(id)
		return ok
	}

	for _, s := range found {
		marked := s.Metadata[keyCluster] == a.run.Cluster //mutant:unmarked-server-is-deleted
		hasVolume := slices.ContainsFunc(s.Volumes, isRealVolume)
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
