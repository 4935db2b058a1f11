package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// standbyErrorHold is how long a standby keeps the error of its last driver. The leader prefers other
// standbys meanwhile, so a driver that opens nowhere is not passed on without a pause.
const standbyErrorHold = 5 * time.Minute

// errRoleChanged ends a driver that was opened, or was about to be, for another role.
var errRoleChanged = errors.New("the member's role has changed")

// runInRole waits as a standby, or runs one driver. It ends without an error when the role changes.
func (w *worker) runInRole(ctx context.Context) error {
	s := w.cfg.State.Applied()
	role := w.roleIn(s)

	// The only member of an imported cluster needs no role, until a standby joins it.
	isSoleMember := role == fsm.RoleShared && w.sharedCluster(s) == ""
	inRole, stop := w.state.contextWhile(ctx, func(s *fsm.State) bool {
		needsRole := isSoleMember && s.HasMemberInRole(w.svc.Cluster, fsm.RoleStandby)
		return w.roleIn(s) == role && !needsRole
	})
	defer stop()

	var err error
	switch role {
	case fsm.RoleStandby:
		w.waitAsStandby(inRole)
	case fsm.RoleActive:
		err = w.runExclusiveDriver(inRole)
	case fsm.RoleShared:
		err = w.runDriver(inRole, role, w.svc.Lease)
	}

	if inRole.Err() != nil || errors.Is(err, errRoleChanged) {
		return nil
	}
	return err
}

// runExclusiveDriver runs a driver for the length of one lease. A standby may take over once that
// lease has expired, so the driver must not continue under the next (G23).
func (w *worker) runExclusiveDriver(ctx context.Context) error {
	held, err := w.awaitLease(ctx)
	if err != nil {
		return err
	}
	leased, end := withLease(ctx, held, w.svc.Lease)
	defer end(context.Canceled)
	return w.runDriver(leased, fsm.RoleActive, driverhost.DeadlineOf(leased))
}

// waitAsStandby makes the reports that need no driver, until ctx ends.
func (w *worker) waitAsStandby(ctx context.Context) {
	w.logger.Info("waiting as a standby, because the driver runs on one member at a time")
	w.measurements.forgetStats()
	defer w.status.noteProblem("") // the next driver starts afresh

	began := time.Now()
	for ctx.Err() == nil {
		if w.status.problem() == nil || time.Since(began) >= standbyErrorHold {
			w.status.noteProblem("")
		}
		// Other members learn this when they open their next driver.
		if w.svc.DriverEnded != nil && w.svc.DriverEnded() {
			w.status.noteStuck(false)
		}
		w.drainer.waitWithoutDriver(ctx, reportTimeout)
	}
}

// refusesCluster reports whether a driver has failed to open because it is exclusive.
func (w *worker) refusesCluster(req driverhost.OpenRequest, err error) bool {
	refused := req.Cluster != "" && errors.Is(err, errors.ErrUnsupported)
	return refused && errors.Is(err, driverhost.ErrNothingLeft) && w.allowsStandbys()
}

// needsOtherRole reports whether the capabilities of an open driver contradict the member's role.
func (w *worker) needsOtherRole(role fsm.Role, has driverhost.Capabilities) bool {
	if role == fsm.RoleActive {
		return has.ActiveActive
	}
	s := w.cfg.State.Applied()
	return has.Failover && !has.ActiveActive && w.sharedCluster(s) != "" && w.allowsStandbys()
}

// leaveRole reports that the driver does not fit a role, and returns [errRoleChanged] on success.
// The driver must be closed.
func (w *worker) leaveRole(ctx context.Context, role fsm.Role) error {
	w.status.noteProblem("")
	if err := w.report(ctx, fsm.ReportDriverMode{Host: w.svc.Host, Exclusive: role == fsm.RoleShared}); err != nil {
		return fmt.Errorf("report whether the driver supports active/active: %w", err)
	}
	return errRoleChanged
}
