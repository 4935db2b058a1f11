package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A request to a lost host waits in its queue, and runs when the host returns. The host does not notice that the
// server has left. It reads the server's present attachments from Nova's database, and deletes or replaces them,
// while the guest on the new host keeps writing. Such a stray request has the same credentials as any other. But
// Nova announces every real one first, with the server's task or the volume's status.

// ErrStrayRequest means that Nova is doing nothing that would end an attachment which a server uses.
var ErrStrayRequest = errors.New("the request comes from a host that the instance has left")

// replacementTimeout limits the wait for Nova when an attachment is being replaced. Such a request is allowed
// if Nova does not answer, and it still needs time to commit.
const replacementTimeout = 10 * time.Second

// CheckRelease returns [ErrStrayRequest] if a compute host must not delete an attachment. After any other error,
// Nova has not answered. It asks Nova only about a server that may have left a lost host.
func CheckRelease(ctx context.Context, nova Compute, state *fsm.State, a fsm.Attachment) error {
	v, _ := state.Volume(a.VolumeID)
	_, isMigrating := state.Migration(v.ID)
	if v.Status == fsm.StatusDetaching || isMigrating || !mayGetStrayRequests(state, &v, &a) {
		return nil
	}

	// When Nova moves a server, it creates the new attachment before it deletes the old one.
	isReplaced := slices.ContainsFunc(state.Attachments(v.ID), func(other fsm.Attachment) bool {
		return other.ID != a.ID && strings.EqualFold(other.Instance, a.Instance)
	})
	if isReplaced {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, replacementTimeout)
		defer cancel()
	}

	err := checkAnnounced(ctx, nova, &a, func(s *Server) bool {
		isDetachedByRun := s.State == Stopped && awaitsDetachment(state, &a)
		return s.isBeingDeleted() || isDetachedByRun || (isReplaced && s.mayReplaceAttachments())
	})
	if errors.Is(err, ErrStrayRequest) {
		if wasLastAskedToDelete(ctx, nova, strings.ToLower(a.Instance)) {
			return nil
		}
		return err
	}

	// Any other error means that Nova has not answered. A replacement may proceed anyway,
	// because the new attachment keeps the volume reserved.
	if isReplaced {
		return nil
	}
	return err
}

// wasLastAskedToDelete finds a deletion that no task shows. A host finishes a reboot before it deletes the server,
// and the end of the reboot clears the deletion's task. Nova would ignore a refusal, and leave the volume attached.
func wasLastAskedToDelete(ctx context.Context, nova Compute, server string) bool {
	lister, ok := nova.(ActionLister)
	if !ok {
		return false
	}
	actions, _ := lister.Actions(ctx, server) // after an error, the refusal is the safe choice
	return len(actions) > 0 && actions[0].Name == string(Delete)
}

// CheckReplacement returns [ErrStrayRequest] if a compute host must not give a server a second attachment to
// a volume, and otherwise nil. [CheckRelease] would keep the first one, and the second would stay behind.
func CheckReplacement(ctx context.Context, nova Compute, state *fsm.State, added fsm.Attachment) error {
	ctx, cancel := context.WithTimeout(ctx, replacementTimeout)
	defer cancel()

	v, _ := state.Volume(added.VolumeID)
	for _, a := range state.Attachments(v.ID) {
		if !strings.EqualFold(a.Instance, added.Instance) || !mayGetStrayRequests(state, &v, &a) {
			continue
		}
		if err := checkAnnounced(ctx, nova, &a, (*Server).mayReplaceAttachments); errors.Is(err, ErrStrayRequest) {
			return err
		}
	}
	return nil
}

// mayGetStrayRequests reports whether an attachment is in use by a server that may have left a lost host.
func mayGetStrayRequests(state *fsm.State, v *fsm.Volume, a *fsm.Attachment) bool {
	if _, isStale := state.Stale(a); isStale || a.Instance == "" || !isAttached(*a) {
		return false
	}

	// After a forced failover, an operator may have evacuated the server manually.
	for f := range state.Failovers(0) {
		if f.Cluster == v.ClusterName() && f.Epoch == a.SiteEpoch && f.SwitchedAt != 0 && f.Mode == fsm.Forced {
			return true
		}
	}

	// A run may have evacuated it after any failover.
	for run := range state.Runs(0) {
		if record, _ := run.Server(strings.ToLower(a.Instance)); record.EvacuationIntended() {
			return true
		}
	}
	return false
}

// awaitsDetachment reports whether a run has the task to end an attachment, so that a queued detach does no harm.
func awaitsDetachment(state *fsm.State, a *fsm.Attachment) bool {
	for run := range state.Runs(0) {
		record, _ := run.Server(strings.ToLower(a.Instance))
		if run.State == fsm.RunRunning && !record.State.Terminal() && slices.Contains(strings.Fields(record.Detach), a.VolumeID) {
			return true
		}
	}
	return false
}

// checkAnnounced returns [ErrStrayRequest] if a server uses an attachment, and shows no reason to give it up.
func checkAnnounced(ctx context.Context, nova Compute, a *fsm.Attachment, hasReason func(*Server) bool) error {
	s, err := nova.Server(ctx, strings.ToLower(a.Instance))
	if err != nil {
		return fmt.Errorf("read instance %s: %w", a.Instance, err)
	}
	if !s.mayHaveGuest() || hasReason(&s) {
		return nil
	}
	used, err := nova.Attachments(ctx, s.ID)
	if err != nil {
		return fmt.Errorf("list the attachments of instance %s: %w", a.Instance, err)
	}
	if used[a.VolumeID] == a.ID { //mutant:stray-request-frees-a-volume
		return ErrStrayRequest
	}
	return nil
}

// mayHaveGuest reports whether a server has been built, and is neither shelved nor deleted.
func (s *Server) mayHaveGuest() bool {
	return slices.Contains([]string{Active, Stopped, Paused, Suspended, Rescued, Resized, Broken}, s.State)
}

// mayReplaceAttachments reports whether Nova may be moving a server. `nova-manage volume_attachment refresh` sets
// no task, but locks a stopped server.
func (s *Server) mayReplaceAttachments() bool {
	staysOnHost := slices.ContainsFunc([]string{
		"powering-", "reboot", "image_", "pausing", "unpausing", "suspending",
		"resuming", "rescuing", "unrescuing", "updating_password",
	}, func(prefix string) bool { return strings.HasPrefix(s.Task, prefix) })
	return (s.Task != "" && !staysOnHost) || (s.Locked && s.State == Stopped)
}

// isBeingDeleted reports whether Nova has accepted the deletion of a server, and not finished it.
func (s *Server) isBeingDeleted() bool { return s.Task == "deleting" || s.Task == "soft-deleting" }
