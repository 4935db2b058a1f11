package instances

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A tier is the servers of one project that have the same priority and are to run. A server with waitKey does not
// boot until the project's higher tiers are up. Only the action that boots it waits, so it leaves its old host with
// the others, and is evacuated with them if Nova can leave it stopped. While it waits, it takes no place in the rounds.
//
// The timeout counts from the first action for a higher tier. It does not apply while a higher tier still awaits its
// turn, which maxTurnWait bounds from the start of the step. Both times are in the log, so a successor continues the wait.

// maxTurnWait is how long a server waits for a higher tier that has had no action. Together with maxTierWait it must
// stay below maxDelay.
const maxTurnWait = 30 * time.Minute

// tier has the servers of one priority, and what they wait for.
type tier struct {
	members []*tierMember
	reason  string // it stays the same during an attempt, because each change would rewrite all waiting records

	// As of this round:
	higherIsDown   bool
	higherIsQueued bool // a higher tier is down and has had no action, within maxTurnWait
	waitsSince     time.Time
}

// tierMember is a server with its times, by this node's clock.
type tierMember struct {
	*trackedServer

	movingAt    time.Time // zero until its first action
	recoveredAt time.Time // zero unless it is followed

	endedInPeerRun bool // before this attempt
}

// bootTiers has the tiers of the projects that have several.
type bootTiers struct {
	projects  [][]*tier // the highest first
	byServer  map[string]*tier
	stepBegan time.Time
}

// buildTiers sorts the listed servers into tiers, including those of peer runs and those that have moved.
func (w *stepWorker) buildTiers() {
	w.tiers = bootTiers{byServer: map[string]*tier{}, stepBegan: w.stepBegan()}
	if w.task.Kind != fsm.StepMove {
		return
	}

	// Only servers that are to run, or that already wait, belong to a tier.
	byProject := map[string][]*trackedServer{}
	for _, t := range w.byID {
		if t.runsAfterMove() || t.AwaitsTier {
			byProject[t.Project] = append(byProject[t.Project], t)
		}
	}

	// The last runs of the site's clusters know which servers have moved before this attempt.
	var runs []fsm.Run
	for cluster, route := range w.routes {
		if run, _ := w.state.LastRun(cluster); run.Target == route.to && w.activeSite(cluster) == route.to {
			runs = append(runs, run)
		}
	}

	// A project needs tiers only if its priorities differ, or one of its servers already waits.
	for _, servers := range byProject {
		needsTiers := func(t *trackedServer) bool { return t.AwaitsTier || t.Priority != servers[0].Priority }
		if slices.ContainsFunc(servers, needsTiers) {
			w.tiers.addProject(servers, runs)
		}
	}
}

// stepBegan returns when the first attempt since the last retry of the step began.
func (w *stepWorker) stepBegan() time.Time {
	step := w.run.Steps[w.task.Step]
	tries := min(int(step.Tries), len(step.Attempts))
	if tries == 0 {
		return w.began
	}
	return notInFuture(step.Attempts[len(step.Attempts)-tries].AssignedAt)
}

// notInFuture converts a time of the leader's clock to this node's clock, and limits it to the present. If the
// clocks differ, a wait ends early or restarts.
func notInFuture(at fsm.Time) time.Time {
	now := time.Now()
	age := max(time.Since(at.Time()), 0)
	return now.Add(-age)
}

// addProject adds the tiers of one project. The runs say what has happened before this attempt.
func (b *bootTiers) addProject(servers []*trackedServer, runs []fsm.Run) {
	slices.SortFunc(servers, func(x, y *trackedServer) int {
		return cmp.Or(cmp.Compare(y.Priority, x.Priority), cmp.Compare(x.Name, y.Name), cmp.Compare(x.ID, y.ID))
	})
	highest := cmp.Or(servers[0].Name, servers[0].ID)
	var tiers []*tier
	for i, t := range servers {
		if i == 0 || t.Priority != servers[i-1].Priority {
			const format = "boots once the project's instances with a priority above %d are up: %s"
			tiers = append(tiers, &tier{reason: fmt.Sprintf(format, t.Priority, describeServers(highest, i))})
		}
		current := tiers[len(tiers)-1]
		current.members = append(current.members, newTierMember(t, runs))
		b.byServer[t.ID] = current
	}
	b.projects = append(b.projects, tiers)
}

func newTierMember(t *trackedServer, runs []fsm.Run) *tierMember {
	m := &tierMember{trackedServer: t}
	for i := range runs {
		record, _ := runs[i].Server(t.ID)
		m.endedInPeerRun = m.endedInPeerRun || (t.peerOnly && record.State.Terminal())
		if (record.State == fsm.ServerMoving && !record.AwaitsTier) || record.State == fsm.ServerFollowed {
			movingAt := cmp.Or(record.MovingAt, runs[i].RequestedAt) // an older log format lacks the time
			m.movingAt = later(m.movingAt, notInFuture(movingAt))
		}
		if record.State == fsm.ServerFollowed {
			m.recoveredAt = later(m.recoveredAt, notInFuture(record.EndedAt))
		}
	}
	return m
}

// refreshTiers decides once per round which tiers must wait, and ends the waits that are over.
func (w *stepWorker) refreshTiers(ctx context.Context) error {
	for _, tiers := range w.tiers.projects {
		// Go from the highest tier down. These three describe all tiers above the current one.
		higherIsDown := false
		higherIsQueued := false
		var firstAction time.Time
		for _, current := range tiers {
			current.higherIsDown = higherIsDown
			current.higherIsQueued = higherIsQueued && time.Since(w.tiers.stepBegan) < maxTurnWait
			current.waitsSince = later(w.tiers.stepBegan, firstAction)

			for _, m := range current.members {
				m.noteTimes(current)
				if m.AwaitsTier && !m.done && !current.holds(m.trackedServer) {
					m.AwaitsTier = false
					m.Problem = ""
				}
				higherIsDown = higherIsDown || m.isAwaited()
				if !m.movingAt.IsZero() && (firstAction.IsZero() || m.movingAt.Before(firstAction)) {
					firstAction = m.movingAt
				}
			}
			higherIsQueued = higherIsQueued || current.awaitsTurn()
		}
	}
	return w.tellPeersOfWaits(ctx)
}

// noteTimes ignores the actions during a wait, which must not begin the timeout of the lower tiers.
func (m *tierMember) noteTimes(tr *tier) {
	if m.movingAt.IsZero() && m.State == fsm.ServerMoving && !tr.holds(m.trackedServer) {
		m.movingAt = time.Now()
	}
	if m.recoveredAt.IsZero() && m.State == fsm.ServerFollowed {
		m.recoveredAt = time.Now()
	}
}

// isAwaited reports whether the server is not up, and may still come up. One that is blocked or has failed will not.
func (m *tierMember) isAwaited() bool {
	if !m.recoveredAt.IsZero() {
		bootTime, _ := m.server.seconds(bootTimeKey)
		if time.Since(m.recoveredAt) < bootTime {
			return true
		}
	}
	return (!m.done || m.hasJob()) && (!m.endedInPeerRun || m.State == fsm.ServerMoving)
}

// awaitsTurn reports whether the tier is down and has had no action, for another reason than its own wait.
func (tr *tier) awaitsTurn() (isQueued bool) {
	for _, m := range tr.members {
		if !m.movingAt.IsZero() {
			return false
		}
		isQueued = isQueued || (m.isAwaited() && !m.AwaitsTier)
	}
	return isQueued
}

// holds reports whether a member must not boot now.
func (tr *tier) holds(t *trackedServer) bool {
	wait := t.maxWait()
	return wait > 0 && tr.higherIsDown && (tr.higherIsQueued || time.Since(tr.waitsSince) < wait)
}

func (t *trackedServer) maxWait() time.Duration {
	wait, _ := t.server.seconds(waitKey)
	return wait
}

// beginsTierWait reports whether an action must wait because it boots the server, and then marks the server.
func (w *stepWorker) beginsTierWait(t *trackedServer, action Action) bool {
	boots := action == Evacuate || action == Unshelve || action == Start || (action == Migrate && t.server.State == Active)
	tr := w.tiers.byServer[t.ID]
	mustNotBoot := boots && tr != nil && tr.holds(t)
	t.evacuatesEarly = mustNotBoot && action == Evacuate && w.canEvacuateEarly(t)
	if !mustNotBoot || t.evacuatesEarly {
		return false
	}
	t.AwaitsTier = true
	t.Problem = w.delayByTier(t).reason
	t.fault = ""
	return true
}

// delayByTier returns what a marked server waits for, or nil.
func (w *stepWorker) delayByTier(t *trackedServer) *delay {
	tr := w.tiers.byServer[t.ID]
	if !t.AwaitsTier || tr == nil {
		return nil
	}
	return &delay{reason: tr.reason + "; its " + waitKey + " allows " + t.maxWait().String()}
}

// tellPeersOfWaits copies the waits into the records of peer runs, which otherwise learn only of actions.
func (w *stepWorker) tellPeersOfWaits(ctx context.Context) error {
	changed := map[string][]fsm.RunServer{}
	for id := range w.tiers.byServer {
		t := w.byID[id]
		wait := w.delayByTier(t)
		if t.done || wait == nil {
			continue
		}
		for _, run := range t.sharedWith {
			peer, _ := w.state.Run(run)
			record, listed := peer.Server(id)
			if listed && !record.State.Terminal() && record.Problem != wait.reason && w.state.Shares(run) {
				record.AwaitsTier = true
				record.Problem = wait.reason
				changed[run] = append(changed[run], record)
			}
		}
	}

	for run, records := range changed {
		if err := w.reportRecords(ctx, run, records); err != nil {
			return err
		}
	}
	return nil
}
