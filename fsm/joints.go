package fsm

import (
	"bytes"
	"io"
	"reflect"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A layer uses only the layers below it, see doc.go. Where it must ask or tell a higher one, it
// calls a joint in this file.

// needs returns the oldest format that expresses cmd. If a field needs that format, it also
// returns the field's name in the API.
func needs(cmd Command) (format uint8, field string) {
	d := declared(kindOf(cmd))
	format = d.format
	if c, ok := cmd.(FinalizeFormat); ok {
		format = max(format, c.Format)
	}
	if c, ok := cmd.(EndOperation); ok && c.hasCauseOfFormat7() {
		format = max(format, 7)
	}
	if d.format < newestFormat {
		d.additions.eachNewer(reflect.ValueOf(cmd), d.format, func(f addition, _ reflect.Value) {
			if f.since > format {
				format = f.since
				field = snake(f.name)
			}
		})
	}
	return format, field
}

// checkRecordBounds checks the record of an import, which has bounds of its own.
func checkRecordBounds(v reflect.Value) error {
	r, _ := reflect.TypeAssert[Record](v)
	return r.checkBounds()
}

// firstRegistration lets the first member of a new deployment make it wait for an import.
func (s *State) firstRegistration(c RegisterService, m Meta) {
	if c.AwaitImport && s.clusters.Len() == 0 && s.move == (Move{}) {
		s.awaitImport(m)
	}
}

// firstTarget says that a deployment has got its first replication target.
func (s *State) firstTarget(m Meta) { s.protectByDefault(m) }

// MeansToStop reports whether the request's run would stop an instance, provided that Nova knows it.
func (c RequestFailover) MeansToStop(instance string) bool {
	return c.Run != nil && c.Run.Servers && !slices.Contains(c.Run.Leave, instance)
}

// stoppedFor returns a function that tells which instances the run of a planned failover has stopped.
func (s *State) stoppedFor(f *Failover) func(instance string) bool {
	r, _ := s.Run(f.ID)
	return r.hasStopped
}

// setFoundingDefaults gives a new deployment its settings.
func (s *State) setFoundingDefaults(format uint8) {
	s.putRetentionPolicy(new(foundingRetention(format)))
}

// abilitiesChanged says that a member of a cluster has reported other abilities.
func (s *State) abilitiesChanged(cluster string, before *Abilities, m Meta) {
	if !before.takesPoints() && s.TakesPoints(cluster) {
		s.notePointsWanted(cluster, m)
	}
}

// driverStuck says that a member cannot kill the processes of its driver.
func (s *State) driverStuck(svc *Service) { s.strandClaims(svc) }

// pointsBegan says that the first format with recovery points was finalized.
func (s *State) pointsBegan(m Meta) {
	for cl := range s.Clusters() {
		s.notePointsWanted(cl.Name, m)
	}
}

// siteFound says that a member has reached a site, which may be an old one.
func (s *State) siteFound(site *Site, svc *Service, m Meta) {
	s.rediscoverOldSite(site.Cluster, site.BackendID, svc.Host, m) //mutant:forgotten-site-follows
	if site.Seen.InUse {
		s.markOldSiteOpen(site.Cluster, site.BackendID, svc.Host, m)
	}
}

// siteClosed says that a site was closed since its last report.
func (s *State) siteClosed(site *Site, m Meta) { s.retractAdoption(site.Cluster, site.BackendID, m) }

// sitesReported says that the state has all of a member's report on the sites of its cluster.
func (s *State) sitesReported(cluster string, m Meta) { s.raiseEpochIfStorageAhead(cluster, m) }

// storesData reports whether a cluster has volumes or groups.
func (s *State) storesData(cluster string) bool {
	return s.VolumesIn(cluster) > 0 || s.hasGroups(cluster)
}

// removable returns why a service cannot be removed, or nil. It does not look for a
// failover.
func (s *State) removable(svc *Service) *Refusal {
	return DeleteService{Host: svc.Host, Registered: svc.Registered}.checkUnused(s, svc)
}

// serves rejects a request for new work while its cluster cannot do it.
func (s *State) serves(cl *Cluster) error {
	if f, ok := s.unfinished(cl.Name); ok && f.Phase != Switching {
		return failingOver(f)
	}
	if err := s.refuseAhead(cl.Name); err != nil {
		return err
	}
	switch {
	case cl.Held:
		return refuseField(ErrHeld, ClusterHeld, "cluster", cl.Name)
	case cl.Frozen:
		return refuseField(ErrFrozen, ClusterFrozen, "cluster", cl.Name)
	}
	return nil
}

// isRecovering reports whether a cluster has an unfinished failover, or a run at work.
func (s *State) isRecovering(cluster string) bool {
	_, isFailingOver := s.unfinished(cluster)
	r, isOpen := s.OpenRun(cluster)
	return isFailingOver || (isOpen && r.State == RunRunning)
}

// refuseStranding rejects an unreplicated volume of a type while a run prepares a move that would strand it.
// The run would otherwise fail after it has stopped the servers.
func (s *State) refuseStranding(cluster, volumeType string) error {
	r, isOpen := s.OpenRun(cluster)
	cl, _ := s.Cluster(cluster)
	isUnderWay := isOpen && r.Outcome == "" && (r.State == RunRunning || r.Halted)
	if !isUnderWay || !s.strandsVolumes(&cl, r.Mode, r.Target) || s.optsOut(volumeType) {
		return nil
	}
	return refuseField(ErrConflict, SiteBeingLeft, "volume_type", volumeType)
}

// givenUp reports whether an operator has asked to discard what only a site has.
func (s *State) givenUp(cluster, backendID string) bool {
	old, _ := deref(s.oldSite(cluster, backendID))
	site, _ := s.Site(cluster, backendID)
	return old.State == OldSiteResyncing || site.Discard
}

// mayHaveLostWrites reports whether a site may hold unreplicated writes of a cluster that can still be rescued.
func (s *State) mayHaveLostWrites(cluster string) bool {
	for range s.OldSites(cluster) {
		return true
	}
	for site := range s.Sites(cluster) {
		if site.Seen.Aside.Copies > 0 {
			return true
		}
	}
	for g := range tree.Values(s.groups) { // a group that has failed over alone leaves no former primary
		if g.Cluster == cluster && g.Switch.Own {
			return true
		}
	}
	return false
}

// promotion returns the id of the failover that promotes a cluster's volumes now, if any.
func (s *State) promotion(cluster string) (failover string, ok bool) {
	f, _ := deref(s.unfinished(cluster))
	return f.ID, f.Phase == Promoting
}

// switchWasPlanned reports whether a planned failover has led a cluster to its site.
func (s *State) switchWasPlanned(cluster string) bool {
	cl, _ := s.Cluster(cluster)
	f, ok := s.switchOf(cluster, cl.SiteEpoch)
	return ok && f.Mode != Forced
}

// failsOverAlone reports whether a failover of only this group is before its switch.
func (s *State) failsOverAlone(g *Group) bool {
	f, ok := s.unfinished(g.Cluster)
	return ok && f.Group == g.ID && f.Phase != Switching
}

// matchExistingRun reports whether a run has the id of the request. If so, it returns an error unless
// the same request has opened that run.
func (c RequestFailover) matchExistingRun(s *State) (exists bool, err error) {
	r, exists := s.runs.Get(c.ID)
	if !exists {
		return false, nil
	}
	return true, c.checkRetryOfRun(r)
}

// admitRunOptions returns an error if the options of the request are invalid, or an open run conflicts with it.
func (c RequestFailover) admitRunOptions(s *State) error { return s.checkRun(c) }

// prepareRun interrupts an open drill, and returns the run of an admitted request without storing it. The
// run is nil if the request needs none. BeginsNow is false if other steps must precede the failover.
func (c RequestFailover) prepareRun(s *State, cl *Cluster, m Meta) (r *Run, beginsNow bool) {
	r = c.buildRun(s, cl, m)
	return r, r == nil || r.Steps[0].Kind == StepFailover
}

// openPreparedRun stores the run that prepareRun has returned. It supersedes the cluster's open run.
func (s *State) openPreparedRun(r *Run, m Meta) { s.addRun(r, m) }

// cancelRun aborts a failover that has no record, because its run has not come to it.
func (c AbortFailover) cancelRun(s *State, m Meta) error {
	if r, _ := s.Run(c.ID); r.Kind != RunFailover {
		return refuseField(ErrNotFound, FailoverNotFound, "failover", c.ID)
	}
	return CancelRun{ID: c.ID}.apply(s, m)
}

// Resting reports whether drivers must leave the storage alone, because Cinder may be using it.
// That includes a check that has ended with findings: the operator may give up there.
func (s *State) Resting() bool {
	if s.move.Phase == MoveChecking {
		return s.findings.Len() > 0 && s.uncheckedCluster() == ""
	}
	return s.move.Phase == MoveImporting || s.move.Phase == MoveExported
}

// voidChecks takes an import back to before its finish, if it is being checked.
func (s *State) voidChecks(m Meta) {
	if s.move.Phase == MoveChecking {
		s.forgetChecks()
		s.enterMovePhase(MoveImporting, "", m)
	}
}

// refuseMoving rejects a command that must wait until the deployment serves. A command that is
// not named here must.
func (s *State) refuseMoving(cmd Command) error {
	if s.move.Phase == "" {
		return nil
	}
	switch cmd.(type) {
	case ImportRecords, FinishImport, OpenImport, BeginExport, EndExport, CancelExport,
		RegisterNode, RemoveNode, SetVote, SetAutopilot, FinalizeFormat, RecordRequest, RecordNodeKey, RevokeNodeKeys, RevokeTokens,
		AddGuard, SetGuardMode, ReadmitGuard, RemoveGuard, ReportGuard, ReportGuardProblem,
		RegisterService, DeleteService, RemoveCluster, ForgetSite, TakeOver, ofService,
		SettleResults, MoveOperations, FreeLocks, ReportQuorum,
		AdvanceWebhook, StrikeServerEvents, SetNotifying, StrikeNotices:
		return nil
	}
	return s.Moving() //mutant:writes-during-a-move
}

// readUploadedBackup reads the state backup whose parts are in s. It has records of every layer.
func (s *State) readUploadedBackup() (deployment string, from *State, err error) {
	var parts []io.Reader
	for part := range tree.Values(s.parts) {
		parts = append(parts, bytes.NewReader(part.Part))
	}
	about, from, err := ReadBackup(io.MultiReader(parts...))
	return about.Deployment, from, err
}

// replicaSites returns the sites of a cluster that take part in replication.
func (s *State) replicaSites(cluster string) []string {
	return slices.DeleteFunc(s.BackendIDs(cluster), func(site string) bool {
		_, left := s.oldSite(cluster, site)
		return left
	})
}

// admitsLook reports whether the driver of a member may read the active site in an epoch.
func (s *State) admitsLook(host string, epoch uint64) bool {
	return s.Admit(host, epoch, CallLook) == nil
}

// rollbackEnded tells the failover that counts a set's rollback how that has ended.
func (s *State) rollbackEnded(failover, set string, end rollbackEnd, m Meta) {
	s.countRollback(failover, set, end, m)
}

// preparesFailover reports whether a run is listing or stopping the servers of a cluster for a planned failover.
func (s *State) preparesFailover(cluster string) bool {
	r, _ := s.OpenRun(cluster)
	return r.Kind == RunFailover && r.State == RunRunning && r.Failover == ""
}

// rpoTarget returns the longest span of writes that a forced failover of a cluster may lose, or zero.
func (s *State) rpoTarget(cluster string) time.Duration {
	cl, _ := s.Cluster(cluster)
	return cl.Promise.MaxLoss
}

// surveyOwnersAgain makes a survey due when a failover leaves a site that the last one has missed, because the
// target can confirm the owners instead. The cluster must be a copy.
func (s *State) surveyOwnersAgain(cl *Cluster, left string, m Meta) {
	if can, _ := s.Abilities(cl.Name); !can.Owners || !cl.Survey.Awaits(left) {
		return
	}
	for d := range s.Doubts() {
		if cluster, _ := s.clusterOfVolume(d.VolumeID); d.Owner && cluster == cl.Name {
			s.askSurvey(cl, "", m.Index)
			return
		}
	}
}

// physicalPrimary returns the site of the nodes beside a cluster's primary storage, or "".
func (s *State) physicalPrimary(cluster string) string {
	return s.PhysicalSite(cluster, DefaultBackendID)
}
