package fsm_test

import (
	"errors"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (h *history) check(cmd fsm.Command) {
	h.Helper()
	_, completed := cmd.(fsm.FailoverCompleted)
	refused, _ := cmd.(fsm.FailoverRefused)
	adopted, _ := cmd.(fsm.AdoptCluster)
	_, restored := cmd.(fsm.RestoreBackup)
	for cl := range h.s.Clusters() {
		h.checkOldSites(&cl, cmd)
		old, known := h.before[cl.Name]
		if !known {
			continue
		}
		if cl.Name == adopted.Cluster && cl.Epoch != old.Epoch {
			h.checkAdopted(&cl, adopted)
			continue
		}
		if cl.Epoch != old.Epoch && (cl.Epoch != old.Epoch+1 || !completed && !refused.Reopened && !restored) {
			h.Errorf("epoch of %s changed from %d to %d", cl.Name, old.Epoch, cl.Epoch)
		}
		if cl.ActiveBackendID != old.ActiveBackendID && (!completed || cl.Epoch == old.Epoch) {
			h.Errorf("site of %s changed from %q to %q", cl.Name, old.ActiveBackendID, cl.ActiveBackendID)
		}
		if cl.Claim < old.Claim || cl.Epoch != old.Epoch && cl.Claim == old.Claim {
			h.Errorf("token of %s changed from (%d, %d) to (%d, %d)", cl.Name, old.Epoch, old.Claim, cl.Epoch, cl.Claim)
		}
		if old.Held && !cl.Held && !completed {
			h.Errorf("gates of %s opened without a switch", cl.Name)
		}
	}
	h.checkFailovers()
	h.checkOperations()
	h.checkUsage()
	h.checkAllocation()
	h.checkGroups(cmd)
	h.checkAttached()
	h.checkCopies()
	h.checkRetained()
	h.checkIndexes()
}

// checkCopies checks that no half-copied volume looks usable, that lists lose no record, and that
// group snapshots and their snapshots agree.
func (h *history) checkCopies() {
	h.Helper()
	h.checkBackups()
	listed := 0
	for v := range h.s.Volumes(0) {
		if listed++; v.Partial && slices.Contains([]fsm.VolumeStatus{fsm.StatusAvailable, fsm.StatusReserved, fsm.StatusInUse}, v.Status) {
			h.Errorf("volume %s is %s, and half copied", v.ID, v.Status)
		}
	}
	equal(h, "listed volumes", listed, h.s.VolumeCount())
	members := map[string]int{}
	for sn := range h.s.Snapshots(0) {
		members[sn.GroupSnapshotID]++
	}
	for gs := range h.s.GroupSnapshots(0) {
		if _, ok := h.s.Group(gs.GroupID); !ok || members[gs.ID] != len(gs.Snapshots) {
			h.Errorf("%+v lacks its group, or has %d snapshots", gs, members[gs.ID])
		}
		delete(members, gs.ID)
	}
	delete(members, "")
	equal(h, "unknown group snapshots", len(members), 0)
}

// checkAttached checks that no volume is in use without an attachment. No user could detach
// such a volume, or delete it.
func (h *history) checkAttached() {
	h.Helper()
	for v := range h.s.Volumes(0) {
		if v.Status == fsm.StatusInUse && len(h.s.Attachments(v.ID)) == 0 {
			h.Errorf("volume %s is in use without an attachment", v.ID)
		}
	}
}

// checkOldSites checks that the active site is never an old one, and that only an
// operator's request starts a resync.
func (h *history) checkOldSites(cl *fsm.Cluster, cmd fsm.Command) {
	h.Helper()
	_, asked := cmd.(fsm.ReprotectSite)
	for old := range h.s.OldSites(cl.Name) {
		if old.BackendID == cl.ActiveBackendID {
			h.Errorf("the active site of %s counts as an old one: %+v", cl.Name, old)
		}
		if resyncs := old.State == fsm.OldSiteResyncing; resyncs != (old.AskedIn != 0) || resyncs && old.AskedIn == h.m.Index && !asked {
			h.Errorf("%s has the old site %+v", cl.Name, old)
		}
	}
}

// checkAdopted checks the result of an adoption: a token above all that the storage has
// seen, and the site that the storage reports as active.
func (h *history) checkAdopted(cl *fsm.Cluster, c fsm.AdoptCluster) {
	h.Helper()
	if old := h.before[cl.Name]; cl.Epoch <= max(c.Epoch, old.Epoch) || cl.Claim <= old.Claim || cl.Held != (c.ActiveBackendID == "") {
		h.Errorf("%s adopted as %+v after %+v", cl.Name, *cl, old)
	}
	if _, ok := h.s.Unfinished(cl.Name); ok || !cl.Held && cl.ActiveBackendID != c.ActiveBackendID {
		h.Errorf("%s adopted as %+v", cl.Name, *cl)
	}
}

// checkGroups checks that volumes change their site only with a committed switch, which
// moves exactly the volumes that it concerns. It also checks that groups and volumes
// agree on membership.
func (h *history) checkGroups(cmd fsm.Command) {
	h.Helper()
	var f fsm.Failover
	if c, ok := cmd.(fsm.FailoverCompleted); ok {
		f, _ = h.s.Failover(c.Failover)
	}
	members := map[string]int{}
	for v := range h.s.Volumes(0) {
		members[v.GroupID]++
		old, known := h.volumes[v.ID]
		cluster := v.Cluster
		if cluster == "" {
			cluster = v.Host
		}
		if c, ok := cmd.(fsm.AdoptCluster); ok && c.Cluster == cluster {
			continue // the group follows its cluster
		}
		if _, ok := cmd.(fsm.RestoreBackup); ok {
			continue // it is the volume of the backup
		}
		if c, ok := cmd.(fsm.ReportFound); ok && slices.ContainsFunc(c.Volumes, func(f fsm.VolumeFound) bool { return f.ID == v.ID }) {
			continue // the storage says where it is
		}
		about := f.Cluster == cluster && (f.Group == "" || f.Group == v.GroupID)
		switch {
		case !known || old.Index != v.Index:
		case v.Site != old.Site && (!v.Replicated && !v.Uncreated && v.BackendID == old.BackendID && old.BackendID != "" || !about && v.Replicated):
			h.Errorf("site of %s changed from %q to %q", v.ID, old.Site, v.Site)
		case old.Missed() && v.Site == old.Site && v.BackendID == old.BackendID && old.BackendID != f.Target: // its newest data stay
		case about && !old.Missed() && v.Missed() && v.Site == old.Site: // the driver has failed to promote it
		case f.Epoch == h.epoch(f.Cluster) && f.Epoch > h.before[f.Cluster].Epoch && about && v.Replicated && v.Site != f.Target:
			h.Errorf("%s is at %q after the switch to %q", v.ID, v.Site, f.Target)
		case !about && v.Replicated && f.ID != "" && v.Status != old.Status:
			h.Errorf("a switch elsewhere changed %s from %s to %s", v.ID, old.Status, v.Status)
		}
	}
	for g := range h.s.Groups(0) {
		if got := len(h.s.GroupVolumes(g.ID)); got != members[g.ID] {
			h.Errorf("group %s lists %d volumes, but %d name it", g.ID, got, members[g.ID])
		}
		waits := !g.Nominal && (g.Status == fsm.GroupCreating && !h.fills(g.ID) || g.Status == fsm.GroupUpdating) || g.Status == fsm.GroupDeleting && members[g.ID] == 0
		if owed := owedForGroup(h.s, g.ID); owed > 1 || waits != (owed == 1) {
			h.Errorf("group %s is %s with %d volumes and %d operations", g.ID, g.Status, members[g.ID], owed)
		}
		delete(members, g.ID)
	}
	delete(members, "")
	if len(members) > 0 {
		h.Errorf("volumes name unknown groups: %v", members)
	}
}

// fills reports whether a member owes the creation of a volume in a group.
func (h *history) fills(group string) bool {
	for svc := range h.s.Services() {
		for op := range h.s.OwedBy(svc.Host) {
			if v, _ := h.s.Volume(op.VolumeID); op.Kind == fsm.OpCreateVolume && v.GroupID == group {
				return true
			}
		}
	}
	return false
}

func (h *history) epoch(cluster string) uint64 {
	cl, _ := h.s.Cluster(cluster)
	return cl.Epoch
}

func (h *history) checkFailovers() {
	h.Helper()
	open := map[string]bool{}
	for f := range h.s.Failovers(0) {
		for _, m := range append(f.Members, fsm.Member{Error: f.Error}) {
			if m.Error != nil {
				_ = facts(h, m.Error)
			}
		}
		was, over := h.ended[f.ID]
		if over && was != atItsEnd(h, f) {
			h.Errorf("failover %s had ended as\n%s and is now\n%s", f.ID, was, atItsEnd(h, f))
		}
		if f.Phase.Terminal() {
			if !over {
				h.ended[f.ID] = atItsEnd(h, f)
			}
			continue
		}
		if open[f.Cluster] {
			h.Errorf("two unfinished failovers of %s", f.Cluster)
		}
		open[f.Cluster] = true
		if f.ClaimIndex != 0 && f.ClaimIndex < h.claims[f.ID] {
			h.Errorf("claim of %s changed from %d to %d", f.ID, h.claims[f.ID], f.ClaimIndex)
		}
		h.claims[f.ID] = max(h.claims[f.ID], f.ClaimIndex)
		cl, _ := h.s.Cluster(f.Cluster)
		before := f.Phase == fsm.Draining || f.Phase == fsm.Promoting
		if before != (cl.ReplicationStatus == fsm.ReplicationFailingOver) {
			h.Errorf("%s is %s in phase %s", cl.Name, cl.ReplicationStatus, f.Phase)
		}
		for svc := range h.s.Members(cl.Name) {
			if err := h.s.Admit(svc.Host, cl.Epoch, fsm.CallVolume); before && !errors.Is(err, fsm.ErrFailingOver) {
				h.Errorf("the gate of %s answers %v in phase %s", svc.Host, err, f.Phase)
			}
		}
	}
	for cl := range h.s.Clusters() {
		if !open[cl.Name] && cl.ReplicationStatus == fsm.ReplicationFailingOver {
			h.Errorf("%s is failing over without a failover", cl.Name)
		}
		if cl.Held && !open[cl.Name] && cl.ReplicationStatus != fsm.ReplicationFailoverError {
			h.Errorf("the gates of %s are held closed in status %s", cl.Name, cl.ReplicationStatus)
		}
	}
}

// checkOperations checks that every owed operation is announced exactly once, and that
// every announced one is owed.
func (h *history) checkOperations() {
	h.Helper()
	owed := map[string]int{}
	for svc := range h.s.Services() {
		for _, op := range h.s.Owed(svc.Host, 1000) {
			if op.Host != svc.Host || op.Cluster != svc.ClusterName() || !h.s.Owes(svc.Host, op.ID) {
				h.Errorf("%s owes %+v", svc.Host, op)
			}
			for _, id := range op.Snapshots {
				if v, _ := h.s.Volume(op.VolumeID); op.Kind != fsm.OpRetypeVolume && !v.Retained() {
					owed["snapshot "+id]++
				}
			}
			switch _, ofGroup := h.s.Group(op.GroupID); {
			case op.Kind == fsm.OpSettleVolume, op.Kind == fsm.OpRecordOwner, op.Kind == fsm.OpLendVolume, op.Kind == fsm.OpAwaitReplica: // no status announces them
			case op.Kind == fsm.OpTransferVolume:
			case op.Kind == fsm.OpBackUpCopy, op.Kind == fsm.OpImportBackup, op.Kind == fsm.OpDeleteBackup: // see checkBackups
			case op.GroupSnapshotID != "":
				owed["group snapshot "+op.GroupSnapshotID]++
			case op.SnapshotID != "" && op.Kind != fsm.OpRevertVolume:
				owed["snapshot "+op.SnapshotID]++
			case ofGroup && op.Kind == fsm.OpCreateGroup:
				for _, id := range h.s.GroupVolumes(op.GroupID) {
					owed["volume "+id]++
				}
			case !ofGroup:
				owed["volume "+op.VolumeID]++
			}
		}
	}
	for _, v := range everyVolume(h.s) {
		if n := owed["volume "+v.ID]; (n == 1) != (busy(v.Status, v.Nominal) || v.Copying) || n > 1 {
			h.Errorf("volume %s is %s with %d unfinished operations", v.ID, v.Status, n)
		}
		delete(owed, "volume "+v.ID)
	}
	for sn := range h.s.Snapshots(0) {
		if n := owed["snapshot "+sn.ID]; (n == 1) != busy(sn.Status, sn.Nominal) || n > 1 {
			h.Errorf("snapshot %s is %s with %d unfinished operations", sn.ID, sn.Status, n)
		}
		delete(owed, "snapshot "+sn.ID)
	}
	for gs := range h.s.GroupSnapshots(0) {
		equal(h, "an operation is owed for "+gs.ID, owed["group snapshot "+gs.ID] == 1, busy(gs.Status, gs.Nominal))
		delete(owed, "group snapshot "+gs.ID)
	}
	if len(owed) > 0 {
		h.Errorf("operations on unknown volumes or snapshots: %v", owed)
	}
}

// checkUsage compares the usage that the state counts with what each project has.
func (h *history) checkUsage() {
	h.Helper()
	all, ofType := map[string]fsm.Usage{}, map[[2]string]fsm.Usage{}
	types := map[string]string{}
	count := func(u, d fsm.Usage) fsm.Usage {
		return fsm.Usage{Volumes: u.Volumes + d.Volumes, Snapshots: u.Snapshots + d.Snapshots, Gigabytes: u.Gigabytes + d.Gigabytes, Groups: u.Groups + d.Groups}
	}
	for g := range h.s.Groups(0) {
		all[g.ProjectID] = count(all[g.ProjectID], fsm.Usage{Groups: 1})
	}
	for v := range h.s.Volumes(0) {
		types[v.ID] = v.VolumeType
		d := fsm.Usage{Volumes: 1, Gigabytes: v.Size}
		all[v.ProjectID] = count(all[v.ProjectID], d)
		ofType[[2]string{v.ProjectID, v.VolumeType}] = count(ofType[[2]string{v.ProjectID, v.VolumeType}], d)
	}
	for mg := range h.s.Migrations() {
		ofType[[2]string{mg.ProjectID, mg.Type}] = count(ofType[[2]string{mg.ProjectID, mg.Type}], mg.Reserved)
	}
	for sn := range h.s.Snapshots(0) {
		d, t := fsm.Usage{Snapshots: 1, Gigabytes: sn.Size}, types[sn.VolumeID]
		all[sn.ProjectID] = count(all[sn.ProjectID], d)
		ofType[[2]string{sn.ProjectID, t}] = count(ofType[[2]string{sn.ProjectID, t}], d)
	}
	for svc := range h.s.Services() {
		for _, op := range h.s.Owed(svc.Host, 1000) {
			v, _ := h.s.Volume(op.VolumeID)
			t := v.VolumeType
			if op.Kind == fsm.OpRetypeVolume {
				t = op.VolumeType // the project has the volume already
			} else {
				all[v.ProjectID] = count(all[v.ProjectID], op.Reserved)
			}
			ofType[[2]string{v.ProjectID, t}] = count(ofType[[2]string{v.ProjectID, t}], op.Reserved)
		}
	}
	for _, project := range []string{"p", "q"} {
		if got := h.s.Usage(project); got != all[project] {
			h.Errorf("%s: counted usage %+v, want %+v", project, got, all[project])
		}
		for _, t := range []string{"n0", "n1", "n2", fsm.DefaultTypeName} {
			if got := h.s.UsageOfType(project, t); got != ofType[[2]string{project, t}] {
				h.Errorf("%s: counted usage %+v of type %s, want %+v", project, got, t, ofType[[2]string{project, t}])
			}
		}
	}
}
