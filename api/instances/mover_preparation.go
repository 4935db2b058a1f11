package instances

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A run's step before the site switch surveys the cloud, checks each server, and reserves a host for it. The member
// keeps the result in memory as a preparation. That shortens the step after the switch, during which the guests are
// off: it asks Nova only for the hosts and the changed servers, and still reads each server before it acts. It makes
// a full survey instead if another member has run the earlier step, or if the preparation may be outdated.

// preparationLifetime is how long a member keeps a preparation.
const preparationLifetime = 15 * time.Minute

// preparation is what a step hands to the next one of its run.
type preparation struct {
	run         uint64 // the log index of the run's request
	survey      *Survey
	ledger      *room.Ledger
	checked     map[string]bool // by server
	quotaRisks  map[string]quotaRisk
	knownHosts  hostSet // the hosts whose servers are all in the survey
	readsSingly bool    // the survey lacks the changes of the stop step, which are too many to list
}

// keepPreparation saves the survey and the reservations of a successful step for the next step. It saves nothing
// if the survey is outdated or incomplete.
func (w *stepWorker) keepPreparation() {
	if w.isOutdated || w.cellDown || w.hasFailedReads() || len(w.keyBlockers) > 0 {
		return
	}

	p := &preparation{
		run: w.run.RequestedIn, survey: w.Survey, ledger: w.ledger, checked: w.checked, quotaRisks: w.quotaRisks,
		knownHosts: w.vacatedHosts(), readsSingly: w.readsSingly,
	}
	for host := range w.lostHostSet {
		p.knownHosts[host] = true
	}

	w.kept.Store(p)
	time.AfterFunc(preparationLifetime, func() { w.kept.CompareAndSwap(p, nil) })
}

// hasFailedReads reports whether the survey lacks the capacity, the server groups or the networks because of an
// error that a new survey may not meet. A refusal would only be repeated.
func (w *stepWorker) hasFailedReads() bool {
	mayBeTemporary := func(err error) bool { return err != nil && !errors.Is(err, ErrRefused) }
	lacksNetwork := mayBeTemporary(w.network.err) && !errors.Is(w.network.err, errPortsHidden)
	return mayBeTemporary(w.capacityErr) || mayBeTemporary(w.groupsErr) || lacksNetwork
}

// takePreparation returns the preparation that the step may use, or nil. No other step gets it afterwards.
func (w *stepWorker) takePreparation() *preparation {
	p := w.kept.Swap(nil)
	isAfterSwitch := w.isMove() || w.task.Kind == fsm.StepStart
	if p == nil || p.run != w.run.RequestedIn || !isAfterSwitch {
		return nil
	}

	// After a site loss, a hook may start the control plane on an older database.
	hasHook := slices.ContainsFunc(w.run.Steps, func(st fsm.Step) bool { return st.Kind == fsm.StepAfter })
	if w.Forced && hasHook {
		return nil
	}
	return p
}

// resumePlan tracks the servers by the prepared plan, and reports whether that has worked.
func (w *stepWorker) resumePlan(ctx context.Context) bool {
	prepared := w.takePreparation()
	if prepared == nil {
		return false
	}

	// Install the preparation, and restore the planner if the preparation turns out to be outdated.
	unprepared := w.planner
	w.Survey = prepared.survey
	w.ledger = prepared.ledger
	w.prepared = prepared
	isCurrent := w.updatePreparation(ctx) && w.trackPlannedServers(ctx) == nil && !w.needsNewSurvey()
	if !isCurrent {
		w.planner = unprepared
		return false
	}

	w.surveyedAt = time.Now()
	w.readsSingly = prepared.readsSingly
	for _, t := range w.tracked {
		t.observedAt = time.Time{}
	}
	return true
}

// updatePreparation reads the hosts and the changed servers, and reports whether the survey is still valid.
func (w *stepWorker) updatePreparation(ctx context.Context) bool {
	if w.source == fromInventory && Distrusts(w.Compute) != w.distrusts {
		return false
	}

	// The survey is invalid if a host was added or removed, has changed its zone, or has become usable.
	before := w.hosts.byName
	w.hosts = hostTracker{} // a heartbeat from before the fence does not show that a host is alive
	err := w.hosts.refresh(ctx, w.reads())
	if err != nil || w.hosts.slow || len(w.hosts.byName) != len(before) {
		return false
	}
	for name, now := range w.hosts.byName {
		old := before[name]
		hasBecomeUsable := (now.Up && !old.Up) || (old.Disabled && !now.Disabled)
		if old.Name == "" || old.Zone != now.Zone || hasBecomeUsable {
			return false
		}
	}

	if w.prepared.readsSingly {
		return true
	}
	changed, err := w.listChanges(ctx)
	w.updateSurvey(changed)
	return err == nil && !w.isOutdated
}

// updateSurvey stores changed servers. A server that has arrived on a host takes its capacity in the ledger.
func (w *stepWorker) updateSurvey(changed []Server) {
	for _, s := range changed {
		old := w.servers[s.ID]
		if old == nil {
			old = &Server{}
		}
		if s.Image == old.Image {
			s.imageFinding = old.imageFinding
		}
		hasArrived := s.State != Deleted && s.Host != "" && s.Host != old.Host
		if hasArrived && w.ledger != nil && !w.ledger.Occupy(s.ID, s.Host, s.Flavor) {
			w.isOutdated = true
		}
		w.servers[s.ID] = &s
	}
}

// needsNewSurvey reports whether the prepared survey lacks a lost host, or blocks a server for a reason that
// may have ended.
func (w *stepWorker) needsNewSurvey() bool {
	for host := range w.lostHostSet {
		if !w.prepared.knownHosts[host] {
			return true
		}
	}
	return w.isMove() && w.isBlockedBySurvey
}

// dependsOnSurvey reports whether only a new survey can end a blocker.
func dependsOnSurvey(blocker Note) bool {
	return slices.Contains([]string{
		"no_room", "no_match", "no_host", "anti_affinity", "affinity", "segment", "no_network", "placement", "unknown",
	}, blocker.Code)
}
