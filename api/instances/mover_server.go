package instances

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// trackedServer is one server within an attempt. Only the embedded record reaches the log. The other
// fields start afresh when another attempt takes over.
type trackedServer struct {
	fsm.RunServer

	committed fsm.RunServer // the record as last proposed to the log
	done      bool          // the step does nothing more for the server

	server     Server    // as Nova last showed it
	observedAt time.Time // when that was; zero after an action, which forces a new read
	progressAt time.Time // when the server last changed; zero while it is queued or delayed
	changedAt  time.Time // like progressAt, but only Nova sets it

	intent      Action         // to be sent once the record is committed
	requestedAt time.Time      // of the last request, by this node's clock
	tries       map[Action]int // how often Nova has accepted each action
	lastErr     error          // explains a later failure
	responseErr error          // of the last action

	// For the limits of the step:
	isUnderWay    bool         // it has a place in the rounds
	needsNoAction bool         // as last planned, so it needs no place
	queuedAt      time.Time    // since when a limit holds it back, or zero
	plannedHost   string       // which the ledger has reserved, even if Nova's scheduler chooses
	request       *sentRequest // the last one
	evidence      int          // see [maxEvidencePerServer]
	spareTries    int          // see [maxSpareTries]
	setbacks      int          // failed moves, and requests without an answer
	unanswered    int          // its actions that had no answer, or an error of the service

	job          *job // nil unless one works on it, or has yet to be collected
	missedChange bool // a list has shown it during that job

	evacuatesEarly bool // the intent is an evacuation during the wait for its tier
	wouldBoot      bool // Nova cannot leave it stopped

	triedHostWith Action // which Nova has accepted for the reserved host
	failedOn      string // the host of its first failed move
	hasResetTask  bool   // Nova may still be working on that task

	fault          string    // the last one that the server has waited for
	resumeAt       time.Time // the server skips the rounds until then
	transientFault string    // set if the fault that has just ended the server may pass
	retried        bool      // a transient fault has ended the server before

	hasFailed         bool // this attempt has seen what a failed action leaves
	hasOldConnections bool // it has arrived, but Nova has not stored the new ones
	failedBindings    int  // how often Neutron has failed to bind its ports

	destination Destination // as last planned; zero if Nova's scheduler chooses
	changesZone bool        // the destination is in another availability zone
	mayStayOff  bool        // see [topology.mayStayOff]
	localDisk   bool        // Nova may have to copy or download it

	// As last planned, for the [DiskGate]:
	changesPool   bool
	disksSwitched bool
	diskConsent   DiskConsent
	poolCluster   string // see [planner.poolCluster]

	givesUpReplicas bool // some plan has replaced its replicated disks by blank ones

	transitSince time.Time // of the first [ErrChangesInTransit]

	changingVolume   string // of the last [Attach] or [Detach]
	forgottenProblem string // set if Nova has never heard of the server

	peerOnly     bool      // only peer runs list the server
	sharedWith   []string  // ids of the peer runs that also receive the record
	delayedSince time.Time // zero unless a delay applies
}

// initRecord describes a newly listed server. Even a blocked server starts as waiting, because no
// verdict is final before the fence and the switch.
func (t *trackedServer) initRecord(c *candidate) {
	t.ID = c.ID
	t.Name = c.Name
	t.Project = c.Project
	if !t.awaitsConfirmation() { // the confirmation needs the host from which it came
		t.Host = c.originHost()
	}
	t.Priority = c.Priority
	t.State = fsm.ServerWaiting
	t.AwaitsTier = false
	t.applyVerdict(c)
}

func (t *trackedServer) applyVerdict(c *candidate) {
	t.Running = c.Running
	t.StaysOff = c.Running && !c.runsAfterMove()
	t.Way = fsm.ServerWay(c.Way)
	t.VolumeRoot = c.server.LocalDisk && !c.localRoot
	t.Detach = strings.Join(c.detach, " ")
	t.destination = Destination{Host: c.NewHost, Zone: c.NewZone, Force: c.changesZone}
	t.notePlan(c)
	t.changesZone = c.changesZone
	t.changesPool = c.changesPool
	t.disksSwitched = c.replicas.switched
	t.diskConsent = c.diskConsent()
	t.poolCluster = c.poolCluster
	t.givesUpReplicas = t.givesUpReplicas || (c.replicas.switched && hasNote(c.Losses, codeRebuilt))
}

// notePlan keeps what decides about the server's place in the rounds.
func (t *trackedServer) notePlan(c *candidate) {
	t.plannedHost = cmp.Or(c.NewHost, c.reservedHost, t.plannedHost)
	t.needsNoAction = c.Outlook == Current
}

// observe stores Nova's view of the server. A change restarts the progress timeout.
func (t *trackedServer) observe(s Server) {
	if !s.sameProgress(&t.server) && !t.progressAt.IsZero() {
		t.progressAt = time.Now()
		t.changedAt = t.progressAt
	}
	t.hasFailed = t.hasFailed || s.State == Broken
	t.server = s
	t.observedAt = time.Now()
}

func (t *trackedServer) runsAfterMove() bool { return t.server.runsAfterMove(t.Running, t.mayStayOff) }

// lastAction returns the last action that any run may have sent for the server.
func (t *trackedServer) lastAction() Action { return Action(t.Sent) }

// requestInFlight reports whether the last action may still take effect without a task that shows it.
func (t *trackedServer) requestInFlight() bool { return t.SentAt != 0 }

func (t *trackedServer) clearRequestInFlight() { t.SentAt = 0 }

func (t *trackedServer) postponed() bool { return time.Now().Before(t.resumeAt) }

// withdrawIntent drops an action that was not sent.
func (t *trackedServer) withdrawIntent() {
	t.intent = noAction
	t.clearRequestInFlight()
}

// beginsBackoff reports whether it is too early to repeat an action, and then frees the server's place until that time.
func (t *trackedServer) beginsBackoff(action Action) bool {
	if action == t.lastAction() {
		t.resumeAt = t.requestedAt.Add(time.Duration(t.tries[action]) * actionBackoff)
	}
	return t.postponed()
}

// retryProblem describes an action that Nova has accepted, and has then failed.
func (t *trackedServer) retryProblem(action Action) string {
	return fmt.Sprintf("%.1000s", t.withCause(string(action)+" has failed, and is retried"))
}

// migrationRefused reports whether Nova accepted a migration to another site or zone, and then left the server
// in place. The server may be pinned to its zone, or the hosts may lack SSH. Neither prevents an unshelve.
func (t *trackedServer) migrationRefused() bool {
	migrationTried := t.lastAction() == Migrate && t.tries[Migrate] > 0
	unmoved := t.server.State == Active || t.server.State == Stopped
	prefersShelving := t.Running && !t.localDisk && !t.disksSwitched // see [planner.avoidsShelving]
	return (t.destination.Host != "" || prefersShelving) && migrationTried && unmoved
}

// migrationFailed reports whether this attempt's migration has left the server in error.
func (t *trackedServer) migrationFailed() bool {
	return t.lastAction() == Migrate && t.tries[Migrate] > 0 && t.server.State == Broken
}

// awaitsConfirmation reports whether a run has migrated the server, and Nova has not confirmed that.
func (t *trackedServer) awaitsConfirmation() bool {
	return t.server.State == Resized && t.lastAction().isMigrateStep()
}

// keepsStepOpen reports whether the step must continue for the server.
func (t *trackedServer) keepsStepOpen() bool {
	leftToOwnRun := t.peerOnly && !t.delayedSince.IsZero()
	return t.hasJob() || (!t.done && !leftToOwnRun)
}

// timedOut reports whether the server has made no progress for too long.
func (t *trackedServer) timedOut() bool {
	diskCopyTasks := []string{"resize_migrating", "shelving_image_pending_upload", "shelving_image_uploading", "spawning"}
	timeout := progressTimeout
	switch task := t.server.Task; {
	case t.server.LocalDisk && slices.Contains(diskCopyTasks, task), t.localDisk && task == taskSpawning:
		timeout = diskCopyTimeout
	case t.server.rebuilding(), task == "spawning", task == "resize_finish": // these wait for Neutron
		timeout += spawnTimeout
	}
	return time.Since(t.progressAt) > timeout
}

// finish ends the step for the server. It truncates the problem to fit into the log.
func (t *trackedServer) finish(state fsm.ServerState, problem string) {
	t.State = state
	t.Problem = fmt.Sprintf("%.1000s", problem)
	t.done = true
}

// withCause appends the last known cause to a problem.
func (t *trackedServer) withCause(problem string) string {
	switch {
	case t.lastErr != nil:
		return problem + ": " + t.lastErr.Error()
	case t.server.Fault != "":
		return problem + ": " + t.server.Fault
	}
	return problem
}

// fail finishes the server as failed, with the last known cause and the operator's next step.
func (t *trackedServer) fail(problem string) {
	problem = t.withCause(problem)
	t.finish(fsm.ServerFailed, fmt.Sprintf("%.600s; the instance status is %s, and the guest may be off: "+
		"find the cause with `openstack server event list %s`, and retry", problem, t.server.Status, t.ID))
}

func (t *trackedServer) failAfterTimeout() {
	if t.awaitsConfirmation() && t.server.Task == "" {
		t.finish(fsm.ServerFailed, fmt.Sprintf("%.600s: if compute host %s does not work on it, run "+
			"`openstack server set --state error %s`, and retry", t.withCause("the migration is not confirmed"), t.Host, t.ID))
		return
	}
	if t.server.Task == "" {
		t.fail("the instance makes no progress")
		return
	}
	t.finish(fsm.ServerFailed, fmt.Sprintf("Nova's task %s does not end, and the guest may be off: "+
		"if no host works on it, run `openstack server set --state error %s`, and retry", t.server.Task, t.ID))
}
