package instances

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Whoever accepts outdated or blank disks knows what one site loss has cost. Left in the server's metadata,
// that consent would also give up the disks in the next loss. So the run that settles the server removes it.

const (
	// acceptBlank is the value of localDiskKey that means [disposable] for one run.
	acceptBlank = "accept-blank"

	// removalTries is how often Nova is asked to remove a consent.
	removalTries = 3
)

// PropertyRemover is a [Compute] that can change the metadata of a server.
type PropertyRemover interface {
	// RemoveProperty succeeds if the server lacks the key.
	RemoveProperty(ctx context.Context, server, key string) error
}

// acceptsBlankDisks reports whether the server's local disks may be lost.
func (s *Server) acceptsBlankDisks() bool {
	value := s.Metadata[localDiskKey]
	return value == disposable || value == acceptBlank
}

// MayLeaveItsDisks reports whether a run may evacuate or delete the server although its disks have no replica.
func (s *Server) MayLeaveItsDisks() bool { return s.Metadata[localDiskKey] != "" }

// hasSpentConsent reports whether a settled server has a consent that must not reach another run. The value
// disposable describes the server, and stays, unless it has served to give up replicated disks.
func (t *trackedServer) hasSpentConsent() bool {
	value := t.server.Metadata[localDiskKey]
	isForOneRun := value == acceptOutdated || value == acceptBlank || (value == disposable && t.givesUpReplicas)
	return isForOneRun && (t.State == fsm.ServerFollowed || t.State == fsm.ServerCurrent)
}

// removeSpentConsents ends a move. It includes the servers that an earlier attempt has settled. A failure
// leaves the server recovered, and is noted in its record.
func (w *stepWorker) removeSpentConsents(ctx context.Context) error {
	remover, ok := w.Compute.(PropertyRemover)
	if !ok {
		return nil
	}
	spent := slices.DeleteFunc(slices.Collect(maps.Values(w.byID)), func(t *trackedServer) bool { return !t.hasSpentConsent() })
	run, _ := w.Log.Applied().Run(w.run.ID)
	forEachParallel(spent, func(t *trackedServer) {
		err := removeConsent(ctx, remover, t.ID)
		record, isOwn := run.Server(t.ID) // the check of its network may have changed it
		if err == nil || !isOwn {
			return
		}
		problem := fmt.Sprintf("the instance's consent to other disks would also apply to the next site loss (%.200v): "+
			"run `openstack server unset --property %s %s`", err, localDiskKey, t.ID)
		t.RunServer = record
		t.Problem = fmt.Sprintf("%.1000s", strings.TrimSuffix(problem+"; "+record.Problem, "; "))
	})
	w.tracked = spent
	return w.commitRecords(ctx)
}

func removeConsent(ctx context.Context, remover PropertyRemover, server string) error {
	for tries := 1; ; tries++ {
		err := remover.RemoveProperty(ctx, server, localDiskKey)
		if err == nil || tries == removalTries || pause(ctx, time.Duration(tries)*time.Second) != nil {
			return err
		}
	}
}
