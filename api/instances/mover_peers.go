package instances

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A server may use volumes of several clusters, and each cluster fails over in a run of its own.
// This file coordinates a run with those peer runs, so that each server is stopped and moved once.

const (
	// peerRequestTimeout is how long after the start of a step the requests for the site's other clusters
	// may still arrive. Each may first list all servers.
	peerRequestTimeout = time.Minute
	// maxDelay limits the wait for another cluster, or for other servers.
	maxDelay = time.Hour
	// rollbackRecheckPerServer keeps the share of this node's time small that it spends on looking at waiting servers.
	rollbackRecheckPerServer = 300 * time.Microsecond
)

// delay is a reason not to act on a server now.
type delay struct {
	reason    string
	permanent bool // waiting cannot help: an operator must act

	isAdvancing bool          // the time so far does not count
	timeout     time.Duration // zero means maxDelay
	recheck     time.Duration // until the next look; zero means the next round
}

// delayOf returns why a server must wait for a failover, its disks, its host, a peer run, its affinity group or its tier, or nil.
func (w *stepWorker) delayOf(t *trackedServer) *delay {
	if slices.Contains(w.leaveIDs, t.ID) {
		return nil
	}
	if f, switching := w.state.Unfinished(w.Cluster); switching { // the failover of a volume group
		return &delay{reason: "failover " + f.ID + " has not ended"}
	}
	if ids := w.returningVolumes(&t.server); len(ids) > 0 { //mutant:instance-starts-before-its-rollback
		return w.delayByRollback(ids[0])
	}

	if d := w.delayByLostHost(t); d != nil {
		return d
	}
	for _, v := range w.otherVolumes(t) {
		if d := w.delayByCluster(t, &v); d != nil { //mutant:server-moves-before-its-other-cluster
			return d
		}
	}
	if d := w.delayByPool(t); d != nil {
		return d
	}
	if t.peerOnly && len(w.sharingRuns(t)) == 0 {
		return &delay{reason: "no run is recovering the instance", permanent: !w.unattended()} // a retry may come
	}

	// Nova lets an affinity group change its host only while no member has one.
	if w.ledger != nil && w.task.Kind == fsm.StepMove && t.server.State == Offloaded {
		group := w.ledger.Group(t.ID)
		if group.Policy == room.Affinity && slices.ContainsFunc(group.Members, w.stillOnSourceHost) {
			return &delay{reason: "the other instances of the affinity group must be shelved first"}
		}
	}
	return w.delayByTier(t)
}

// delayByRollback lasts as long as members work on the rollbacks, which may take hours in a large cloud.
func (w *stepWorker) delayByRollback(volume string) *delay {
	d := &delay{timeout: progressTimeout, recheck: time.Duration(len(w.tracked)) * rollbackRecheckPerServer}
	d.isAdvancing = w.state.RollbackAdvances(volume)
	d.reason = "a disk of the instance is returning to its recovery point"
	if !d.isAdvancing {
		d.reason = "volume " + volume + " has yet to return to its recovery point, and no member works on that: " +
			"see `lockstep points list " + volume + "`"
	}
	return d
}

// stillOnSourceHost reports whether a server is still to leave its host.
func (w *stepWorker) stillOnSourceHost(id string) bool {
	t, ok := w.byID[id]
	return ok && !t.done && t.server.Host != "" && t.server.Host == t.Host && t.lastAction() != Unshelve
}

// otherVolumes returns the server's volumes in other clusters than that of this run.
func (w *stepWorker) otherVolumes(t *trackedServer) (all []fsm.Volume) {
	for _, id := range t.server.Volumes {
		if v, ok := w.state.Volume(id); ok && v.ClusterName() != w.Cluster {
			all = append(all, v)
		}
	}
	if disks := w.replicatedDisks(t.ID); len(disks) > 0 && disks[0].ClusterName() != w.Cluster {
		all = append(all, disks[0])
	}
	return all
}

// delayByCluster returns why a server must wait for the cluster of one of its other volumes, or nil.
// No run stops or moves a server before the runs of all its clusters have reached that step.
func (w *stepWorker) delayByCluster(t *trackedServer, v *fsm.Volume) *delay {
	cluster := v.ClusterName()
	step := w.task.Kind
	peer, hasPeer := w.state.OpenRun(cluster)
	peerRoute, leavesToo := w.routes[cluster]

	// Never wait for a planned run that is itself waiting, for this move or for an operator.
	peerIsPreparing := hasPeer && peer.Mode == fsm.Planned && peer.Failover == ""
	peerIsWaiting := t.State == fsm.ServerMoving || (!leavesToo && peer.State == fsm.RunStopped)
	if step == fsm.StepMove && peerIsPreparing && peerIsWaiting {
		return nil
	}

	failingOver := w.isFailingOver(cluster)
	switch {
	case hasPeer && peer.Outcome == "" && !peer.Reached(step):
		const format = "run %s of the instance's other cluster %s is not ready for it: see `lockstep history runs show %[1]s`"
		return &delay{reason: fmt.Sprintf(format, peer.ID, cluster), permanent: peer.State == fsm.RunStopped}
	case w.peerHasPrecedence(&peer, t):
		return &delay{reason: fmt.Sprintf("run %s of cluster %s has not finished with the instance", peer.ID, cluster)}
	case failingOver && step != fsm.StepStop:
		return &delay{reason: "the failover of the instance's other cluster " + cluster + " has not ended"}
	case leavesToo && !failingOver && step != fsm.StepStart && w.activeSite(cluster) != peerRoute.to:
		return &delay{reason: w.otherClusterBlocker(&t.server, v).Message, permanent: !w.mayStillBeRequested(cluster)}
	}
	return nil
}

// mayStillBeRequested reports whether the request may still arrive for a cluster that should fail over too.
func (w *stepWorker) mayStillBeRequested(cluster string) bool {
	last, _ := w.state.LastRun(cluster)
	alreadyTried := last.RequestedIn > w.run.RequestedIn
	policy, _ := w.state.AutoPolicyOf(cluster)
	awaitsRelease := w.unattended() && slices.Contains(policy.Pending, cluster)
	return !alreadyTried && (awaitsRelease || time.Since(w.began) <= peerRequestTimeout)
}

// delayByPool keeps a server from its old disks until the cluster that can quarantine them has switched.
func (w *stepWorker) delayByPool(t *trackedServer) *delay {
	cluster := t.poolCluster
	if w.task.Kind != fsm.StepMove || w.routes[cluster] == nil || w.hasSwitched(cluster) {
		return nil
	}
	return &delay{
		reason: "cluster " + cluster + " must fail over too, because it quarantines the instance's old disks at " +
			w.routes[cluster].toName(),
		permanent: !w.isFailingOver(cluster) && !w.mayStillBeRequested(cluster),
	}
}

// peerHasPrecedence reports whether a peer run must first finish moving a server. Of two moves, the
// one that was requested earlier goes first.
func (w *stepWorker) peerHasPrecedence(peer *fsm.Run, t *trackedServer) bool {
	if !peer.Moves() {
		return false
	}
	record, _ := peer.Server(t.ID)
	if w.task.Kind == fsm.StepMove {
		return peer.RequestedIn < w.run.RequestedIn && !record.State.Settled()
	}
	return record.State == fsm.ServerMoving
}

// awaitPeerRuns waits until no server is delayed, so that no guest is stopped for a failover that cannot happen.
func (w *stepWorker) awaitPeerRuns(ctx context.Context) error {
	for _, t := range w.tracked {
		for d := w.delayOf(t); d != nil; d = w.delayOf(t) {
			if d.permanent || time.Since(w.began) > maxDelay {
				return fmt.Errorf("%s cannot be recovered: %s", describeServers(cmp.Or(t.Name, t.ID), 1), d.reason)
			}
			if err := pause(ctx, minPause); err != nil {
				return err
			}
			w.refreshState()
		}
	}
	return nil
}

// applyDelay records why a server skips this round. It finishes a server for which waiting is pointless.
func (t *trackedServer) applyDelay(d *delay) {
	if t.delayedSince.IsZero() || d.isAdvancing {
		t.delayedSince = time.Now()
	}
	t.resumeAt = time.Now().Add(d.recheck)
	t.progressAt = time.Time{} // a delay does not count towards the progress timeout
	switch {
	case t.peerOnly: // the server's own run records the reason
		t.done = d.permanent
	case d.permanent:
		t.finish(fsm.ServerBlocked, d.reason)
	case time.Since(t.delayedSince) > cmp.Or(d.timeout, maxDelay):
		t.finish(fsm.ServerFailed, d.reason)
	default:
		t.Problem = d.reason
	}
}

// mergePeerRecords takes over what the runs of a server's other clusters have done to it.
func (w *stepWorker) mergePeerRecords(t *trackedServer) {
	for _, v := range w.otherVolumes(t) {
		run, _ := w.state.OpenRun(v.ClusterName())
		if other, ok := run.Server(t.ID); ok && !other.State.Settled() {
			t.RunServer = mergeRecords(t.RunServer, other)
		}
	}
}

// mergeRecords returns a record with what another run knows of the same server.
func mergeRecords(own, other fsm.RunServer) fsm.RunServer {
	switch {
	case own.ID == "":
		return other
	case other.Sent == "":
		return own
	case own.Sent == "":
		own.Host = other.Host
		own.Way = other.Way
		own.NewHost = other.NewHost
		own.LostZone = other.LostZone
		own.Sent = other.Sent
		own.SentAt = other.SentAt
		own.Mark = other.Mark
		own.Tasks = other.Tasks
		own.VolumeRoot = other.VolumeRoot
		own.Detach = other.Detach
	}
	own.Running = own.Running || other.Running //mutant:stopped-by-another-run-stays-off
	return own
}

// sharingRuns returns the ids of the peer runs that list a server, and leave its move to this run.
func (w *stepWorker) sharingRuns(t *trackedServer) []string {
	if w.task.Kind != fsm.StepMove {
		return nil
	}
	var ids []string
	for _, v := range w.otherVolumes(t) {
		peer, _ := w.state.OpenRun(v.ClusterName())
		record, listed := peer.Server(t.ID)
		if !listed || record.State.Settled() || !w.state.Shares(peer.ID) || slices.Contains(ids, peer.ID) {
			continue
		}

		// Move a server on a peer's behalf only if the peer would now do the same.
		peerWouldMove := peer.State == fsm.RunRunning && !record.State.Terminal()
		sameOptions := peer.Mode == w.run.Mode && slices.Equal(peer.Options.Leave, w.Leave)
		if !t.peerOnly || (peerWouldMove && sameOptions) {
			ids = append(ids, peer.ID)
		}
	}
	return ids
}
