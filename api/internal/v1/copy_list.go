package v1

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const mayListDeleted = "lockstep:deleted_volumes:get"

// mayListDeletedVolumes reports whether a caller may see the deleted volumes of the projects that she sees.
func mayListDeletedVolumes(x *web.Exchange) bool {
	return x.Allowed(mayListDeleted) == nil || x.Allowed("lockstep:own:get") == nil
}

// listCopies answers GET /v1/copies. It asks no driver, and for a whole ID it reads only the subject's own records.
func (h *Handlers) listCopies(x *web.Exchange) (any, error) {
	typed, err := typedSubject(x)
	if err != nil {
		return nil, err
	}
	if err := x.Within(h.Timeout, x.EnsureFresh); err != nil {
		return nil, err
	}
	subject, err := h.findCopySubject(x, typed)
	if err != nil {
		return nil, err
	}

	subject.name = cmp.Or(subject.name, h.askForName(x, subject))

	// The policies of the parts apply to the project of the subject.
	x.ActsOn = &auth.Target{Project: subject.project}
	list := h.copiesOf(newReporter(x, nil), subject)
	for i := range list.Copies {
		completeCopy(x, &list.Copies[i])
	}
	return list, nil
}

func (h *Handlers) copiesOf(r *reporter, subject copySubject) client.CopyList {
	list := client.CopyList{Subject: subject.id, Name: subject.name, Project: subject.project, Copies: []client.Copy{}}
	histories := r.points(subject.volumes, subject.id)
	for _, history := range histories {
		list.Copies = append(list.Copies, r.pointCopies(subject, history)...)
	}
	for _, id := range subject.volumes {
		list.Copies = append(list.Copies, r.volumeCopies(id)...)
		list.Copies = append(list.Copies, h.lostCopies(r, id)...)
	}
	list.Histories = r.historyStatuses(subject, histories)
	list.Unread = r.unread

	slices.SortStableFunc(list.Copies, func(a, b client.Copy) int {
		return cmp.Or(cmp.Compare(rankOfCopy(a.Kind), rankOfCopy(b.Kind)), b.At.Compare(a.At))
	})
	list.Total = len(list.Copies)
	list.Copies = list.Copies[:min(list.Total, web.MaxLimit)]
	return list
}

// rankOfCopy puts the copies that wait for a decision before the others, of which there may be hundreds.
func rankOfCopy(kind client.CopyKind) int {
	if slices.Contains([]client.CopyKind{client.CopySavedPoint, client.CopyKeptWrites, client.CopyLostWrites, client.CopyDeletedVolume}, kind) {
		return 0
	}
	return 1
}

// completeCopy adds what all kinds have, and removes what [hideDeployment] does.
func completeCopy(x *web.Exchange, c *client.Copy) {
	c.Naming = web.NamingOf(x.State, c.Cluster)
	c.Sites = append([]string{}, c.Sites...)
	c.Actions = append([]client.CopyAction{}, c.Actions...)
	if x.Allowed("lockstep:clusters:get") != nil {
		c.Cluster = ""
		c.Store = ""
	}
}

func diskOf(v *fsm.Volume) client.PointDisk {
	return client.PointDisk{VolumeID: v.ID, Name: explain.VolumeName(v), ProjectID: v.OwningProject(), Size: v.Size, Retained: v.Retained()}
}

// historyStatuses describes each history of a subject, and each further cluster in which it could have one.
func (r *reporter) historyStatuses(subject copySubject, histories []client.PointHistory) []client.HistoryStatus {
	all := []client.HistoryStatus{}
	if !r.may(client.PartPoints, "lockstep:points:get") {
		return all
	}
	state := r.x.State
	statusIn := func(cluster string) client.HistoryStatus {
		span := explain.Span(state.ClusterPoints(cluster).Policy.History)
		return client.HistoryStatus{Cluster: cluster, History: cmp.Or(span, client.PointHistoryOff)}
	}

	for _, h := range histories {
		status := statusIn(h.Cluster)
		status.Set = h.Set
		status.Gaps = h.Gaps
		status.Problem = h.Problem
		if last := h.Rollback; last != nil && (len(last.Remaining) > 0 || last.Problem != "") {
			status.Rollback = last
		}
		all = append(all, status)
	}
	for _, id := range subject.volumes {
		v, _ := state.Volume(id)
		isListed := slices.ContainsFunc(all, func(s client.HistoryStatus) bool { return s.Cluster == v.ClusterName() })
		if v.Replicated && !isListed && r.x.Sees(v.OwningProject()) && state.TakesPoints(v.ClusterName()) {
			all = append(all, statusIn(v.ClusterName()))
		}
	}
	return all
}

// pointCopies returns the points and kept writes of a history that have data of the subject.
func (r *reporter) pointCopies(subject copySubject, h client.PointHistory) (all []client.Copy) {
	stored := r.x.State.PointHistory(h.Cluster, h.Set)
	for _, p := range h.Points {
		disks := slices.DeleteFunc(slices.Clone(p.Disks), func(d client.PointDisk) bool {
			return !r.x.Sees(d.ProjectID) || (subject.isVolume && d.VolumeID != subject.id)
		})

		// Kept writes stay listed after their volumes have gone, because an operator must still discard them.
		if len(disks) == 0 && (!p.Kept || subject.isVolume || !r.x.Admin) {
			continue
		}

		c := client.Copy{
			Kind: client.CopyPoint, ID: p.ID, Name: p.Name, Disks: disks, At: p.At, Sites: p.Sites, Cluster: h.Cluster, Set: h.Set,
			State: client.CopyUnusable, Note: copies.PointNote(h, p),
		}
		record, _ := stored.Point(p.ID)
		c.End, c.EndsAt = endOfPoint(r.x.State, h.Cluster, &record)

		if len(disks) > 0 && record.UsableAt(h.Site) {
			c.State = client.CopyUsable
			if slices.ContainsFunc(disks, func(d client.PointDisk) bool { return slices.Contains(p.Restores, d.VolumeID) }) {
				c.Actions = append(c.Actions, client.ActionRestorePoint)
			}
			c.Actions = append(c.Actions, client.ActionCopyPoint)
		}
		if p.Kept {
			c.Kind = client.CopyKeptWrites
		}
		if p.Name != "" {
			c.Kind = client.CopySavedPoint
		}
		if !record.IsScheduled() {
			c.Actions = append(c.Actions, client.ActionDiscardKept)
		}
		all = append(all, c)
	}

	for _, request := range h.Unsaved {
		if r.x.Sees(request.Project) {
			all = append(all, unsavedCopy(&h, request))
		}
	}
	return all
}

// unsavedCopy returns the row of an open or failed request for a saved point.
func unsavedCopy(h *client.PointHistory, r client.PointSave) client.Copy {
	c := client.Copy{
		Kind: client.CopySavedPoint, ID: r.ID, Name: r.Name, Disks: []client.PointDisk{}, At: r.At, Cluster: h.Cluster, Set: h.Set,
		End: client.EndDeleted, State: client.CopyUnusable, Note: copies.SaveNote(r), Actions: []client.CopyAction{client.ActionDiscardKept},
	}
	if r.Failure == "" {
		c.State = client.CopyBusy
	}
	return c
}

// endOfPoint follows the order of [fsm.PointProtection].
func endOfPoint(state *fsm.State, cluster string, p *fsm.Point) (client.CopyEnd, time.Time) {
	policy := state.ClusterPoints(cluster).Policy
	switch {
	case !p.IsScheduled():
		return endWithDisks(state, p)
	case p.Transient:
	case policy.Hold && !p.JoinedOnHold:
		return client.EndHold, time.Time{}
	case policy.History > 0:
		return client.EndExpires, p.CurrentAt().Time().Add(policy.History)
	}
	return client.EndReplaced, time.Time{}
}

// endWithDisks returns when the first deleted disk of a point expires. Only an owner's points let that happen.
func endWithDisks(state *fsm.State, p *fsm.Point) (client.CopyEnd, time.Time) {
	var expiries []fsm.Time
	for _, v := range state.StoredVolumes(p) {
		if expiry := state.ExpiryOf(&v, fsm.TimeOf(time.Now())); v.Retained() && expiry != 0 {
			expiries = append(expiries, expiry)
		}
	}
	if len(expiries) == 0 {
		return client.EndDeleted, time.Time{}
	}
	return client.EndExpires, slices.Min(expiries).Time()
}

// volumeCopies returns the copies that belong to one volume. Only backups remain of a volume without a record.
func (r *reporter) volumeCopies(id string) []client.Copy {
	v, exists := r.x.State.Volume(id)
	isVisible := exists && r.x.Sees(v.OwningProject()) && (!v.Retained() || r.isForOwner || r.may(client.PartDeleted, mayListDeleted))
	if !isVisible {
		return r.backupCopies(&fsm.Volume{ID: id}, r.x.State.BackupsOf(id))
	}

	// After a transfer, the backups from before have the data of another project.
	backups := slices.DeleteFunc(r.x.State.BackupsProtecting(&v), func(b fsm.VolumeBackup) bool {
		return !r.x.Admin && !r.x.State.HoldsOwnersData(&b, &v)
	})
	all := slices.Concat(r.snapshotCopies(&v), r.backupCopies(&v, backups))
	if v.Retained() {
		all = append(all, r.deletedCopy(&v))
	}
	return all
}

// copyAtVolume returns a copy that is stored with a volume, and so ends with it.
func (r *reporter) copyAtVolume(kind client.CopyKind, v *fsm.Volume) client.Copy {
	state := r.x.State
	c := client.Copy{
		Kind: kind, ID: v.ID, Disks: []client.PointDisk{diskOf(v)}, Sites: []string{v.Site}, Cluster: v.ClusterName(),
		End: client.EndDeleted, State: client.CopyUsable,
	}
	if !v.Retained() {
		return c
	}
	if expiry := state.ExpiryOf(v, fsm.TimeOf(time.Now())); expiry != 0 {
		c.End = client.EndExpires
		c.EndsAt = expiry.Time()
	} else if state.ProtectedPointOf(v.ID).Protection == fsm.ProtectedByHold {
		c.End = client.EndHold
	}
	return c
}

func (r *reporter) deletedCopy(v *fsm.Volume) client.Copy {
	deleted := deletedVolumeOf(r.x, v.ID)
	c := r.copyAtVolume(client.CopyDeletedVolume, v)
	c.At = deleted.DeletedAt
	switch {
	case v.Status == fsm.StatusDeleting:
		c.State = client.CopyBusy
		c.Note = "it is being purged"
	case deleted.State != "retained":
		c.State = client.CopyUnusable
		c.Note = deleted.Reason
	case v.Disk != nil:
		c.Note = "Nova has deleted this disk; copy one of its points"
	default:
		c.Actions = []client.CopyAction{client.ActionUndeleteVolume}
	}
	return c
}

// lostCopies returns a row for each site that may have writes of a volume that no other site has. The log does not
// know which volumes have any, and a driver would have to look at the whole site.
func (h *Handlers) lostCopies(r *reporter, id string) (all []client.Copy) {
	state := r.x.State
	v, _ := state.Volume(id)
	if !v.Replicated || !r.x.Sees(v.OwningProject()) {
		return nil
	}

	for _, site := range state.BackendIDs(v.ClusterName()) {
		left, _ := lastForcedFailoverFrom(state, v.ClusterName(), site)
		mayHave, isReachable := h.mayHaveLostWrites(state, v.ClusterName(), site, left.SwitchedAt)
		isNewer := left.SwitchedAt != 0 && v.Disk == nil && !state.CreatedBefore(&v, &left) // a disk may be older than its record
		if !mayHave || isNewer || !r.may(client.PartLostWrites, "lockstep:lost_writes:get") {
			continue
		}

		c := client.Copy{
			Kind: client.CopyLostWrites, ID: v.ID, Disks: []client.PointDisk{diskOf(&v)}, At: left.SwitchedAt.Time(), Sites: []string{site},
			Cluster: v.ClusterName(), End: client.EndReprotect, State: client.CopyUnconfirmed,
			Note: "only that site knows whether it has any, and it is unreachable",
		}
		if isReachable {
			c.Note = "a rescue first checks whether that site has any"
			c.Actions = []client.CopyAction{client.ActionRescue}
		}
		all = append(all, c)
	}
	return all
}

// mayHaveLostWrites reports whether a site may have data that no other has. leftAt is the time of the last forced
// failover from it, or 0.
func (h *Handlers) mayHaveLostWrites(state *fsm.State, cluster, site string, leftAt fsm.Time) (mayHave, isReachable bool) {
	isReachable = !slices.ContainsFunc(h.Replication(cluster), func(r Replication) bool { return r.BackendID == site && !r.Reachable })
	for stored := range state.Sites(cluster) {
		if stored.BackendID == site && stored.Seen.Aside.Copies > 0 {
			return true, isReachable
		}
	}
	for old := range state.OldSites(cluster) {
		if old.BackendID == site {
			isIntact := old.State == fsm.OldSiteUnreachable || old.State == fsm.OldSiteOpen || old.State == fsm.OldSiteClosed
			return isIntact, old.State != fsm.OldSiteUnreachable
		}
	}

	// A storage that resumes replication by itself has no old sites, and quarantines data only once the site is back.
	cl, _ := state.Cluster(cluster)
	return leftAt != 0 && leftAt == cl.SwitchedAt && !isReachable, isReachable
}

func (r *reporter) snapshotCopies(v *fsm.Volume) (all []client.Copy) {
	if !r.may(client.PartSnapshots, "volume:get_all_snapshots") {
		return nil
	}
	for _, id := range r.x.State.VolumeSnapshots(v.ID) {
		sn, _ := r.x.State.Snapshot(id)
		if !r.x.Sees(sn.ProjectID) {
			r.omit(client.PartSnapshots, "your role may not see the snapshots of other projects")
			continue
		}

		c := r.copyAtVolume(client.CopySnapshot, v)
		c.ID = sn.ID
		c.Name = sn.Name
		c.At = sn.CreatedAt.Time()
		c.Disks[0].Size = sn.Size
		switch {
		case sn.Status != fsm.StatusAvailable:
			c.State = stateOfUnavailable(sn.Status)
			c.Note = "its status is " + string(sn.Status)
		case v.Retained():
			c.Note = "undelete its volume first"
		default:
			c.Actions = []client.CopyAction{client.ActionRestoreSnapshot}
		}
		all = append(all, c)
	}
	return all
}

func stateOfUnavailable(status fsm.VolumeStatus) client.CopyState {
	if status == fsm.StatusError || status == fsm.StatusErrorDeleting {
		return client.CopyUnusable
	}
	return client.CopyBusy
}

func (r *reporter) backupCopies(v *fsm.Volume, backups []fsm.VolumeBackup) (all []client.Copy) {
	if !r.may(client.PartBackups, "backup:get_all") {
		return nil
	}
	state := r.x.State
	stores := state.BackupStores()
	for _, b := range backups {
		// To its project, a deleted backup does not exist.
		if !r.x.Sees(b.ProjectID) || (b.Retained() && r.x.Allowed(mayListDeleted) != nil) {
			continue
		}

		store, _ := b.StoreAmong(stores)
		disk := client.PointDisk{VolumeID: v.ID, Name: explain.VolumeName(v), ProjectID: b.ProjectID, Size: b.Size, Retained: v.Retained()}
		c := client.Copy{
			Kind: client.CopyBackup, ID: b.ID, Name: b.Name, Disks: []client.PointDisk{disk}, At: b.DataAt.Time(), Cluster: v.ClusterName(),
			Store: cmp.Or(store.Name, b.Store), Schedule: b.Schedule, End: client.EndDeleted, State: client.CopyUsable,
		}
		if store.Site != "" {
			c.Sites = []string{store.Site}
		}
		c.End, c.EndsAt = endOfBackup(state, &b)
		action := client.ActionRestoreBackup
		if b.Retained() {
			c.Kind = client.CopyDeletedBackup
			action = client.ActionUndeleteBackup
		}

		switch fault := state.BackupFault(b.ID); {
		case state.Restorable(&b):
			c.Actions = []client.CopyAction{action}
			if v.Site != "" && !b.Outlives(state.VolumeLocation(v), stores) {
				c.Note = "its store may be lost with the volume's site"
			}
		case fault != nil:
			c.State = client.CopyUnusable
			c.Note = tell(r.x, fault, sharedNaming(state))
		default:
			c.State = stateOfUnavailable(b.Status)
			c.Note = "its status is " + string(b.Status)
		}
		all = append(all, c)
	}
	return all
}

// endOfBackup returns how long a backup stays. No newer backup replaces one whose volume has gone.
func endOfBackup(state *fsm.State, b *fsm.VolumeBackup) (client.CopyEnd, time.Time) {
	schedule, isScheduled := state.BackupSchedule(b.Schedule)
	switch {
	case isScheduled && !state.IsOrphaned(b):
		return client.EndReplaced, time.Time{}
	case isScheduled && b.Orphaned && schedule.ExpireOrphaned:
		return client.EndExpires, time.Now().Add(b.OrphanedOnClock + schedule.History() - state.RetentionClock())
	}
	return client.EndDeleted, time.Time{}
}
