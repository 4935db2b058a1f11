package instances

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// An operator who accepts outdated or blank disks does so for one site loss. If that consent stayed in the
// server's metadata, it would also give up the disks in the next loss. So the run that recovers the server removes it.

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

// hasSpentConsent reports whether a recovered server has a consent that must not apply to a later run. The value
// [disposable] is a lasting property of the server, and is removed only if it was used to give up replicated disks.
func (t *trackedServer) hasSpentConsent() bool {
	value := t.server.Metadata[localDiskKey]
	isForOneRun := value == acceptOutdated || value == acceptBlank || (value == disposable && t.givesUpReplicas)
	return isForOneRun && (t.State == fsm.ServerFollowed || t.State == fsm.ServerCurrent)
}

// removeSpentConsents runs at the end of the move step, also for the servers that an earlier attempt has
// recovered. If Nova fails to remove a consent, the server still counts as recovered, and its record gets a warning.
func (w *stepWorker) removeSpentConsents(ctx context.Context) error {
	remover, ok := w.Compute.(PropertyRemover)
	if !ok {
		return nil
	}

	var spent []*trackedServer
	for _, t := range w.byID {
		if t.hasSpentConsent() {
			spent = append(spent, t)
		}
	}

	// Read the records again, because the reachability check may have changed them.
	run, _ := w.Log.Applied().Run(w.run.ID)
	forEachParallel(spent, func(t *trackedServer) {
		err := removeConsent(ctx, remover, t.ID)
		record, isInRun := run.Server(t.ID)
		if err == nil || !isInRun {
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

// removeConsent retries with a growing pause, and returns Nova's last error.
func removeConsent(ctx context.Context, remover PropertyRemover, server string) error {
	for tries := 1; ; tries++ {
		err := remover.RemoveProperty(ctx, server, localDiskKey)
		if err == nil || tries == removalTries {
			return err
		}
		if pause(ctx, time.Duration(tries)*time.Second) != nil {
			return err
		}
	}
}
