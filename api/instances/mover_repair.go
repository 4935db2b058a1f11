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

// This file repairs a server on the host to which a failed move has taken it. Depending on the stage, Nova leaves:
//
//	the migration fails              state  guest    attachments  repair
//	before it stores connections     ERROR  none     incomplete   stop, and get new connections
//	while it creates the guest       ERROR  none     attaching    stop, complete, bind the ports, start
//	while it completes attachments   ERROR  may run  attaching    mark active or stop, complete
//	in its confirmation              ERROR  may run  complete     mark active, or stop and start
//
// An operator may have done any part of that, so each round looks at the server again.

// repairInPlace corrects the state and the attachments of a server that need not move again. It reports whether
// the server must wait for the next round.
func (w *stepWorker) repairInPlace(ctx context.Context, t *trackedServer) (wait bool, err error) {
	nova, canRepair := w.Compute.(Repairer)
	beforeSwitch := w.Target != ""
	if !canRepair || beforeSwitch || slices.Contains(w.leaveIDs, t.ID) {
		return false, nil
	}

	c := w.assessServer(&t.server, t.RunServer)
	if c.arrived && c.incomplete {
		return w.repairArrival(ctx, nova, t, c)
	}
	if !w.isReconnected(c) {
		return false, nil
	}

	// The attachments are complete, but Nova's state of the server may not match its guest.
	switch {
	case t.server.State == Broken, t.server.State == Offloaded:
		return w.adoptRunningGuest(ctx, nova, t)
	case t.server.State == Active && t.Way == fsm.WayMigrate && w.hasFailedBefore(t):
		t.server.PoweredOn, err = w.guestRuns(ctx, nova, t, t.server.PoweredOn) // an operator may only have reset the state
	}
	return false, err
}

// repairArrival completes the attachments of a server if Nova has stored their connections.
func (w *stepWorker) repairArrival(ctx context.Context, nova Repairer, t *trackedServer, c *candidate) (wait bool, err error) {
	// Find out how far the migration has come, and whether the guest runs.
	result, err := awaitValue(w, func() (MoveResult, error) { return nova.LastMove(ctx, t.ID) })
	if err != nil {
		return false, fmt.Errorf("find out where the migration has failed: %w", err)
	}
	runs, err := w.guestRuns(ctx, nova, t, t.server.State == Active)
	if err != nil {
		return false, err
	}

	// The attachments may be completed only if Nova has stored the new connections. The table at the top of
	// this file has the cases.
	stored := result == FailedAfterConnections || result == MoveUnrecorded || (result == FailedAtUnknownStage && runs)
	isBeingAttached := result == MoveNotFailed || (result == FailedAfterConnections && c.unconnected)
	switch {
	case runs && isBeingAttached:
		return t.awaitAttachments()
	case !stored || c.unconnected: //mutant:old-connection-counts-as-current
		t.hasOldConnections = c.Outlook != Current
		return false, nil
	case t.server.State == Broken && runs:
		return true, w.markActive(ctx, nova, t)
	case t.server.State == Broken:
		return false, nil // the stop comes first, and records that the run has taken the server on
	}

	t.hasFailed = true
	return true, w.completeAttachments(ctx, t)
}

// awaitAttachments leaves a running guest alone while its owner attaches a volume, or this node's state lags.
func (t *trackedServer) awaitAttachments() (wait bool, err error) {
	if touchedByRun(t) && time.Since(t.progressAt) >= requestTimeout {
		return true, errors.New("the guest runs, but one of its volumes is not attached: " +
			"unless its owner is attaching it, run `openstack server stop " + t.ID + "`")
	}
	return touchedByRun(t), nil
}

// completeAttachments does the last step of a migration for Nova.
func (w *stepWorker) completeAttachments(ctx context.Context, t *trackedServer) error {
	used, err := w.reads().Attachments(ctx, t.ID)
	if err != nil {
		return err
	}
	if unchanged, err := w.isUnchanged(ctx, t); !unchanged {
		return err
	}

	for _, volume := range t.server.Volumes {
		attachments := w.attachments(t.ID, volume)
		if len(attachments) == 0 || slices.ContainsFunc(attachments, isAttached) {
			continue
		}
		a, _ := w.state.Attachment(used[volume])
		if a.Status != fsm.AttachAttaching {
			return fmt.Errorf("the instance does not use the current attachment of volume %s", volume)
		}
		if err := w.propose(ctx, fsm.UpdateAttachment{ID: a.ID, Complete: true}); err != nil {
			return fmt.Errorf("complete the attachment of volume %s: %w", volume, err)
		}
	}
	return nil
}

// adoptRunningGuest corrects the state of a reconnected server whose guest runs, which a stop would interrupt.
func (w *stepWorker) adoptRunningGuest(ctx context.Context, nova Repairer, t *trackedServer) (wait bool, err error) {
	if runs, err := w.guestRuns(ctx, nova, t, false); !runs {
		return false, err
	}
	return true, w.markActive(ctx, nova, t)
}

// markActive reads the server again first, because the request would also end a task that has begun meanwhile.
func (w *stepWorker) markActive(ctx context.Context, nova Repairer, t *trackedServer) error {
	if unchanged, err := w.isUnchanged(ctx, t); !unchanged {
		return err
	}
	t.hasFailed = true
	t.observedAt = time.Time{}
	if err := w.await(func() error { return nova.MarkActive(ctx, t.ID) }); err != nil {
		return fmt.Errorf("the guest runs, but its status cannot be set to ACTIVE: %w", err)
	}
	return nil
}

// guestRuns asks the hypervisor. Without an answer, it returns the assumption only if that cannot lead to the stop
// of a guest, or if Nova will never answer.
func (w *stepWorker) guestRuns(ctx context.Context, nova Repairer, t *trackedServer, assumption bool) (bool, error) {
	if t.server.State == Stopped {
		return false, nil
	}
	runs, err := awaitValue(w, func() (bool, error) { return nova.GuestRuns(ctx, t.ID) })
	switch {
	case err == nil:
		return runs, nil
	case assumption, errors.Is(err, ErrRefused):
		return assumption, nil
	}
	return false, fmt.Errorf("find out whether the guest runs: %w", err)
}

// hasFailedBefore reports whether a move of the server may have failed. The others need no further requests.
func (w *stepWorker) hasFailedBefore(t *trackedServer) bool {
	before, _ := w.run.Server(t.ID)
	isRepetition := w.task.Attempt > 1 || w.run.Kind == fsm.RunFollow || w.Forced
	return t.hasFailed || (isRepetition && before.Sent != "")
}

// removeLeftovers precedes the verdict on a repaired server. Nothing here is worth failing the server for: the
// step reports a port that stays down, and the next failover also removes the snapshot.
func (w *stepWorker) removeLeftovers(ctx context.Context, t *trackedServer) {
	if !w.hasFailedBefore(t) {
		return
	}
	_, _ = w.repairPorts(ctx, t, t.server.Host)

	// A migration that is never confirmed leaves Nova's snapshot, which would fail the owner's next resize.
	if records := w.replicatedDisks(t.ID); len(records) > 0 && w.Disks != nil {
		move := DiskMove{Cluster: records[0].ClusterName(), Server: t.ID, Action: Confirm}
		_ = w.await(func() error { return w.Disks.PrepareDisks(ctx, move) })
	}
}

// preparePorts repairs the bindings that would fail an action again, and reports whether the action may be sent.
// Nova binds the ports in each move, but not in a start.
func (w *stepWorker) preparePorts(ctx context.Context, t *trackedServer, action Action) (bool, error) {
	needsPorts := action == Start || action.choosesHost()
	if !needsPorts || (t.tries[action] == 0 && !w.hasFailedBefore(t)) {
		return true, nil
	}

	host := ""
	if action == Start {
		host = t.server.Host
	}
	unbound, err := w.repairPorts(ctx, t, host)
	if unbound == "" { // if Neutron does not answer, Nova's own attempt decides
		return !errors.Is(err, errServerChanged), nil
	}

	// The binding has failed. Later rounds try again, until the tries are used up.
	problem := "Neutron cannot bind port " + unbound + " on compute host " + host + ", so the instance cannot start"
	if err != nil {
		problem += fmt.Sprintf(" (%.300v)", err)
	}
	problem += ": repair that host's agent, see `openstack network agent list --host " + host + "`"
	t.failedBindings++
	if t.failedBindings < maxTries {
		return false, errors.New(problem)
	}
	t.finish(fsm.ServerFailed, problem+", and retry")
	t.transientFault = problem
	return false, nil
}

// errServerChanged means that a repair was omitted, because Nova has begun to work on the server.
var errServerChanged = errors.New("the instance has changed")

// repairPorts deletes the inactive bindings of an idle server. Unless host is empty, it also binds the ports to
// that host, and returns the id of a port for which that has failed.
func (w *stepWorker) repairPorts(ctx context.Context, t *trackedServer, host string) (unbound string, err error) {
	neutron, ok := w.Compute.(PortBinder)
	if !ok {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()

	isInactive := func(b Binding) bool { return b.Inactive }
	isWrong := func(b Binding) bool { return host != "" && !b.Inactive && (b.Failed || b.Host != host) }
	listBindings := func() ([]Binding, error) { return neutron.Bindings(ctx, t.ID) }
	bindings, err := awaitValue(w, listBindings)
	if err != nil || (!slices.ContainsFunc(bindings, isInactive) && !slices.ContainsFunc(bindings, isWrong)) {
		return "", err
	}

	// The bindings of a running move look the same.
	if unchanged, _ := w.isUnchanged(ctx, t); !unchanged {
		return "", errServerChanged
	}

	for _, b := range bindings {
		if !b.Inactive {
			continue
		}
		if err := w.await(func() error { return neutron.DeleteBinding(ctx, b.Port, b.Host) }); err != nil {
			return "", err
		}
	}

	for _, b := range bindings {
		namesOtherDevice := b.Passthrough && b.Host != host // only Nova can choose one on this host
		if !isWrong(b) || namesOtherDevice {
			continue
		}
		if err := w.await(func() error { return neutron.Bind(ctx, b.Port, host) }); err != nil {
			return b.Port, err
		}
	}

	// Neutron accepts a binding that fails.
	bindings, err = awaitValue(w, listBindings)
	if i := slices.IndexFunc(bindings, isWrong); i >= 0 {
		return bindings[i].Port, nil
	}
	return "", err
}

// lacksItsDirectory holds if an earlier migration has renamed the server's directory on the source, and has then failed.
func lacksItsDirectory(t *trackedServer) bool {
	return t.Way == fsm.WayMigrate && t.migrationFailed() && strings.Contains(t.server.Fault, "FileNotFoundError")
}

// blockWithoutDirectory needs an operator, because only a start would create the directory, on the former primary.
func blockWithoutDirectory(t *trackedServer) Action {
	t.finish(fsm.ServerBlocked, "a failed migration has removed the instance's directory on compute host "+t.server.Host+
		": run `sudo -u nova mkdir /var/lib/nova/instances/"+t.ID+"` there, with your instances_path, and retry")
	return noAction
}
