package disks

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// instance is one instance in a round, with what Nova and the storage have just said about it.
type instance struct {
	*round

	server     instances.Server
	generation instances.DiskGeneration
	disks      []driverhost.InstanceDisk // at the active site
	records    []fsm.Volume

	isDeselected bool // see [fsm.DiskOwner].Deselected
}

// track brings the storage and the log up to date for one instance. It reports whether that is finished.
func (r *round) track(ctx context.Context, id string) (finished bool, err error) {
	if run, _ := r.Log.Applied().OpenRun(r.Cluster); run.State == fsm.RunRunning {
		return false, nil
	}

	in, err := r.readInstance(ctx, id)
	if err != nil {
		return false, err
	}

	s := &in.server
	site := in.site()
	isDeselected := r.cluster.Disks != nil && !r.cluster.Disks.Selects(s.Project, s.Metadata)
	if err := in.retainDeleted(ctx); err != nil {
		return false, err
	}

	switch {
	case s.State == instances.Deleted:
		return true, in.trackDeleted(ctx)
	case s.State == instances.Offloaded && s.Task == "":
		return true, in.trackShelved(ctx)
	case s.Host == "" && s.State != instances.Offloaded && s.State != instances.Broken: // its cell may be down
		return false, nil
	case site != "" && site != r.cluster.ActiveBackendID:
		return true, in.trackAtFormerPrimary(ctx, site)
	case site == "" || !s.IsIdle():
		return false, in.locate(ctx, fsm.LocateDisks{})
	case in.lacksMissedDisk(): //mutant:only-copy-forgotten
		return false, in.locate(ctx, fsm.LocateDisks{})
	case isDeselected && in.hasProtectedPoints(): // the end of the replication would delete them
		in.isDeselected = true
		_, err := in.replicate(ctx)
		return false, err
	case isDeselected:
		return true, in.release(ctx)
	}
	return in.replicate(ctx)
}

// readInstance reads the generation before the server, and the disks last. If the server is then idle, no
// action of that generation is still changing the disks. A later action may be, but it begins another generation.
func (r *round) readInstance(ctx context.Context, id string) (in *instance, err error) {
	in = &instance{round: r, records: r.state.DisksOf(id)}
	if in.generation, err = instances.ReadDiskGeneration(ctx, r.Nova, id); err != nil {
		return nil, err
	}
	if in.server, err = r.Nova.Server(ctx, id); err != nil {
		return nil, err
	}
	found, err := r.storage.InspectDisks(ctx, in.request())
	in.disks = found.Disks
	return in, err
}

// site returns the site of the instance's host, or "". A host that an operator has taken out of its aggregate after
// a failover counts as one of the former primary.
func (in *instance) site() string {
	site, isKnown := in.siteOf[in.server.Host]
	if isKnown || in.server.Host == "" {
		return site
	}

	awaitsCheck := func(v fsm.Volume) bool { return in.state.AwaitsCheck(&v) }
	if slices.ContainsFunc(in.records, awaitsCheck) {
		return instances.FormerPrimary(in.state, in.Cluster)
	}
	return ""
}

// lacksMissedDisk reports whether only the other site has a disk with data, although the instance is at the active
// site. Without its record, a resync would remove that copy. Nova may remove swap and the config drive.
func (in *instance) lacksMissedDisk() bool {
	return slices.ContainsFunc(in.records, func(v fsm.Volume) bool {
		hasData := !strings.HasSuffix(v.Name, ".swap") && !strings.HasSuffix(v.Name, ".config")
		isHere := slices.ContainsFunc(in.disks, func(d driverhost.InstanceDisk) bool { return d.Name == v.Name && d.Writable })
		return hasData && v.Missed() && v.Site != in.cluster.ActiveBackendID && !isHere
	})
}

func (in *instance) request() driverhost.DisksRequest {
	return driverhost.DisksRequest{Instance: in.server.ID}
}

// owner describes the instance for its records.
func (in *instance) owner(stage fsm.DiskStage, problem string) fsm.DiskOwner {
	s := &in.server
	return fsm.DiskOwner{
		ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host,
		Stage: stage, Problem: truncated(problem), Recovery: recoveryOf(s), Deselected: in.isDeselected,
	}
}

// recoveryOf returns the valid choice of an instance's owner, or none.
func recoveryOf(s *instances.Server) fsm.RecoveryChoice {
	choice := fsm.RecoveryChoice(s.Metadata[fsm.RecoveryKey])
	if !slices.Contains(fsm.RecoveryChoices(), choice) {
		return ""
	}
	return choice
}

// lastOwner returns what the records said when the round began.
func (in *instance) lastOwner() fsm.DiskOwner {
	if len(in.records) == 0 {
		return fsm.DiskOwner{}
	}
	return in.records[0].Disk.Owner
}

// trackDeleted keeps replicating the disks that Nova has not deleted with their instance, as when its host was
// down. Only an operator may remove them: Nova might have answered wrongly.
func (in *instance) trackDeleted(ctx context.Context) error {
	in.disks = slices.DeleteFunc(in.disks, func(d driverhost.InstanceDisk) bool { return !d.Replicated || !d.Writable })
	if len(in.disks) == 0 || len(in.records) == 0 {
		return in.release(ctx)
	}
	owner := in.lastOwner()
	owner.Host = ""
	owner.Problem = "Nova no longer has the instance, but its disks are still at " + in.cluster.ActiveBackendID +
		": if its owner has deleted it, remove them there with `rbd trash mv`"
	return in.record(ctx, owner)
}

// trackShelved quarantines the disks that a failover has brought back after Nova had deleted them. An unshelve
// would use them in place of the instance's image.
func (in *instance) trackShelved(ctx context.Context) error {
	if err := in.storage.QuarantineDisks(ctx, in.request()); err != nil { //mutant:shelved-instance-keeps-old-disks
		return err
	}
	return in.release(ctx)
}

// release ends the replication before the records, so that no failover demotes a disk that it does not promote.
func (in *instance) release(ctx context.Context) error {
	if len(in.records) == 0 {
		return nil
	}
	if err := in.storage.ReleaseDisks(ctx, in.request()); err != nil {
		return err
	}
	in.disks = nil
	return in.record(ctx, fsm.DiskOwner{ID: in.server.ID})
}

// trackAtFormerPrimary handles an instance that has not been recovered. It decides whether the failover has brought
// the instance's disks to the active site. If not, the site of its host must keep them.
func (in *instance) trackAtFormerPrimary(ctx context.Context, site string) error {
	hasMissed := slices.ContainsFunc(in.records, func(v fsm.Volume) bool { return v.Missed() })
	isPending := slices.ContainsFunc(in.records, func(v fsm.Volume) bool { return v.PendingAt != "" })
	hasFollowed := slices.ContainsFunc(in.records, func(v fsm.Volume) bool { return v.Follows() })
	if !hasFollowed || (isPending && in.lastOwner().Generation == in.generation.ID) {
		return in.locate(ctx, fsm.LocateDisks{})
	}
	problem := checkSet(in.cluster.ActiveBackendID, in.disks, in.generation.ID)
	switch {
	case problem != nil: //mutant:outdated-disks-count-as-switched
		return in.locate(ctx, fsm.LocateDisks{LeftAt: site, Problem: truncated(problem.Cause)})
	case hasMissed:
		return in.locate(ctx, fsm.LocateDisks{LeftAt: site})
	}
	return in.locate(ctx, fsm.LocateDisks{})
}

// replicate takes the disks of an idle instance at the active site to their next stage.
func (in *instance) replicate(ctx context.Context) (finished bool, err error) {
	isNew := func(d driverhost.InstanceDisk) bool { return !d.Replicated }
	isClone := func(d driverhost.InstanceDisk) bool { return d.SharedBytes > 0 }
	switch {
	case len(in.disks) == 0:
		return true, in.release(ctx)
	case len(in.disks) > fsm.MaxInstanceDisks:
		return true, fmt.Errorf("it has %d disks, but at most %d can be replicated", len(in.disks), fsm.MaxInstanceDisks)
	case in.problem != "" && slices.ContainsFunc(in.disks, isNew):
		return true, in.record(ctx, in.owner(fsm.DisksWaiting, in.problem))
	case slices.ContainsFunc(in.disks, isClone):
		return true, in.record(ctx, in.owner(fsm.DisksFlattening, in.flattener.problemOf(in.server.ID)))
	}

	// A finding about the replica of a replaced image does not apply to the new one. This report clears it.
	hasOutdatedFinding := func(d driverhost.InstanceDisk) bool { return isNew(d) && len(in.state.SuspectsOf(d.ID)) > 0 }
	if slices.ContainsFunc(in.disks, hasOutdatedFinding) {
		if err := in.record(ctx, in.owner(fsm.DisksCopying, "")); err != nil {
			return false, err
		}
	}

	// Record the disks before their replication starts, so that a failover never misses one that it has demoted.
	req := in.request()
	req.Names = namesOf(in.disks)
	req.Label = labelOf(in.generation.ID, in.disks)
	req.Rollback = in.generation.Rollback
	req.TargetFollows = in.state.IsReprotected(in.Cluster)
	needsLabel := func(d driverhost.InstanceDisk) bool { return !d.Replicated || d.Label != req.Label }
	isLabelled := !slices.ContainsFunc(in.disks, needsLabel)
	for i := range in.disks {
		in.disks[i].Replicated = true
	}
	if !isLabelled && !in.isRecordedAsUnlabelled() {
		if err := in.record(ctx, in.owner(fsm.DisksCopying, "")); err != nil {
			return false, err
		}
	}

	result, err := in.storage.ReplicateDisks(ctx, req)
	if err != nil {
		// Show the error in the records, unless the disks were already replicating.
		if !isLabelled {
			if errRecord := in.record(ctx, in.owner(fsm.DisksCopying, err.Error())); errRecord != nil {
				return false, errRecord
			}
		}
		return false, err
	}

	// A target that cannot be checked now does not undo an earlier check. The driver's measurements cover that.
	owner := in.owner(fsm.DisksCopying, result.Problem)
	owner.Generation = in.generation.ID
	owner.LaunchedAt = in.server.LaunchedAt
	last := in.lastOwner()
	wasReplicated := isLabelled && last.Stage == fsm.DisksReplicated && last.Generation == owner.Generation
	if result.Arrived || (wasReplicated && result.Problem == "") { //mutant:disks-protected-before-their-copy
		owner.Stage = fsm.DisksReplicated
	}
	finished = result.Arrived || !req.TargetFollows
	return finished, in.record(ctx, owner)
}

// isRecordedAsUnlabelled reports whether an earlier round has recorded these disks, and has then failed.
func (in *instance) isRecordedAsUnlabelled() bool {
	owner := in.lastOwner()
	return owner.Generation == "" && owner.Stage == fsm.DisksCopying && in.isRecorded(in.report(owner))
}

// report returns the command that records in.disks. Sizes are rounded up to whole GiB.
func (in *instance) report(owner fsm.DiskOwner) fsm.RecordDisks {
	const gib = 1 << 30
	cmd := fsm.RecordDisks{Host: in.Service, Epoch: in.cluster.Epoch, Owner: owner}
	for _, d := range in.disks {
		size := max(1, (d.Size+gib-1)/gib)
		cmd.Disks = append(cmd.Disks, fsm.FoundDisk{ID: d.ID, Name: d.Name, Size: size, Replicated: d.Replicated, SharedBytes: d.SharedBytes})
	}
	return cmd
}

// record commits in.disks as the disks of the instance, unless the log has them already.
func (in *instance) record(ctx context.Context, owner fsm.DiskOwner) error {
	cmd := in.report(owner)
	if in.isRecorded(cmd) {
		return nil
	}
	if _, err := in.Log.Propose(ctx, uuid.NewString(), cmd); err != nil {
		return fmt.Errorf("record its disks: %w", err)
	}
	if owner.Stage != in.lastOwner().Stage {
		in.Logger.Info("disks of an instance have changed", "instance", owner.ID, "disks", len(cmd.Disks), "stage", owner.Stage)
	}
	return nil
}

// isRecorded reports whether a command would change nothing.
func (in *instance) isRecorded(cmd fsm.RecordDisks) bool {
	records := in.Log.Applied().DisksOf(cmd.Owner.ID)
	differs := func(v fsm.Volume) bool {
		found := fsm.FoundDisk{ID: v.ID, Name: v.Name, Size: v.Size, Replicated: v.Replicated, SharedBytes: v.Disk.SharedBytes}
		return !slices.Contains(cmd.Disks, found) || v.Disk.Owner != cmd.Owner || !in.isRecordedAtActiveSite(&v)
	}
	return len(records) == len(cmd.Disks) && !slices.ContainsFunc(records, differs)
}

// isRecordedAtActiveSite reports whether a disk's record shows it in use at the active site, since the last failover.
func (r *round) isRecordedAtActiveSite(v *fsm.Volume) bool {
	return v.Status == fsm.StatusInUse && v.Disk.SiteEpoch == r.cluster.SiteEpoch && v.Disk.HostSite == r.cluster.ActiveBackendID
}

// locate completes and commits a command, unless it would change nothing.
func (in *instance) locate(ctx context.Context, cmd fsm.LocateDisks) error {
	cmd.Host = in.Service
	cmd.Epoch = in.cluster.Epoch
	cmd.Instance = in.server.ID
	cmd.ComputeHost = in.server.Host
	cmd.HostSite = in.site()
	isOutdated := func(v fsm.Volume) bool {
		hasOtherSite := cmd.HostSite != "" && v.Disk.HostSite != cmd.HostSite
		return v.Disk.SiteEpoch != in.cluster.SiteEpoch || v.Disk.Owner.Host != cmd.ComputeHost || hasOtherSite
	}
	if cmd.LeftAt == "" && !slices.ContainsFunc(in.records, isOutdated) {
		return nil
	}
	if _, err := in.Log.Propose(ctx, uuid.NewString(), cmd); err != nil {
		return fmt.Errorf("record where its disks are: %w", err)
	}
	if cmd.LeftAt != "" {
		in.Logger.Warn("disks of an instance have stayed at the former primary", "instance", cmd.Instance, "site", cmd.LeftAt, "cause", cmd.Problem)
	}
	return nil
}

// truncated makes a problem fit into the log.
func truncated(problem string) string { return fmt.Sprintf("%.1000s", problem) }
