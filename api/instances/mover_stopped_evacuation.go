package instances

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// From microversion 2.95, Nova can power a guest off as soon as its evacuation has created it. The mover asks for
// that for a server that is to stay off, and for one that waits for its tier, which then only needs a start.

// mayEvacuateStopped holds until an evacuation has failed by itself, for which an older nova-compute may be the cause.
func (t *trackedServer) mayEvacuateStopped() bool { return t.tries[Evacuate] <= t.tries[Reset] }

// evacuatesToStayOff reports whether the owner wants the server off, and Nova would otherwise start it.
func (t *trackedServer) evacuatesToStayOff() bool {
	wantsOff := !t.server.runsAfterMove(true, t.mayStayOff)
	return wantsOff && t.server.State != Stopped && t.mayEvacuateStopped()
}

// canEvacuateEarly reports whether a server may be evacuated while it waits for its tier.
func (w *stepWorker) canEvacuateEarly(t *trackedServer) bool {
	_, isPlacer := w.Compute.(Placer)
	return isPlacer && t.server.State != Broken && !t.wouldBoot && t.mayEvacuateStopped()
}

// cancelEarlyEvacuation follows [ErrWouldBoot]. The server is evacuated after its wait instead.
func (t *trackedServer) cancelEarlyEvacuation() {
	t.clearRequestInFlight()
	t.wouldBoot = true
	t.State = fsm.ServerWaiting
}

// clearErrorState precedes a stopped evacuation, because Nova ignores that target for a server in ERROR. If it
// refuses, the guest boots and is stopped afterwards.
func (w *stepWorker) clearErrorState(ctx context.Context, t *trackedServer) error {
	nova, canRepair := w.Compute.(Repairer)
	if !canRepair || t.server.State != Broken {
		return nil
	}
	err := w.await(func() error { return nova.MarkActive(ctx, t.ID) })
	if err != nil && !errors.Is(err, ErrRefused) { // not wrapped: whatever the cause, the evacuation was not sent
		return fmt.Errorf("%w: reset the status ERROR: %s", ErrNotNow, err.Error())
	}
	return nil
}
