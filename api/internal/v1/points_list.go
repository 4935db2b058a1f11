package v1

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// localDisksWithin is how long a list of points waits for Nova, which may be lost with a site.
const localDisksWithin = 3 * time.Second

// setOfHistory returns the set that has the disks of a history now, or nil. That is the set of the instance or group
// whose ID the history has, or else one that has got the disks since, as when an instance was recreated.
func setOfHistory(state *fsm.State, h *fsm.PointHistory) *fsm.PointSet {
	volumes := h.Volumes()
	for _, v := range volumesOfUser(state, h.Set) {
		volumes = append(volumes, v.ID)
	}

	var successor *fsm.PointSet
	for _, set := range state.PointSetsAround(h.Cluster, volumes) {
		if slices.Contains(set.Instances, h.Set) || slices.Contains(set.Groups, h.Set) {
			return &set
		}
		if successor == nil && hasHistory(state.HistoriesOfSet(&set), *h) {
			successor = &set
		}
	}
	return successor
}

// hasNews reports whether a history has anything to show.
func hasNews(h *fsm.PointHistory) bool { return len(h.Points)+len(h.Saves) > 0 || h.Problem != "" }

func isSameHistory(a, b fsm.PointHistory) bool { return a.Cluster == b.Cluster && a.Set == b.Set }

func hasHistory(all []fsm.PointHistory, h fsm.PointHistory) bool {
	return slices.ContainsFunc(all, func(other fsm.PointHistory) bool { return isSameHistory(h, other) })
}

// historiesOf returns those of a subject's present sets, even without a point, and then those that name the subject.
func historiesOf(state *fsm.State, subject copySubject) (all []fsm.PointHistory) {
	add := func(h fsm.PointHistory) {
		if !hasHistory(all, h) {
			all = append(all, h)
		}
	}

	for cl := range state.Clusters() {
		for _, set := range state.PointSetsAround(cl.Name, subject.volumes) {
			if !subject.isIn(&set) {
				continue
			}
			for _, h := range state.HistoriesOfSet(&set) {
				if present := setOfHistory(state, &h); present != nil && present.ID == set.ID {
					add(h)
				}
			}
		}
		if h := state.PointHistory(cl.Name, subject.id); hasNews(&h) {
			add(h)
		}
	}
	for _, h := range state.PointHistoriesOf(subject.id) {
		add(h)
	}
	return all
}

// findPointSubject returns the one subject whose points a user means. Commands overwrite and discard by that
// answer, so it refuses a name that may also be that of another instance.
func (h *Handlers) findPointSubject(x *web.Exchange, typed string) (copySubject, error) {
	found, err := h.subjectsMeant(x, typed)
	if err != nil { //mutant:name-selects-without-nova
		return copySubject{}, err
	}

	// A user may mean an instance that has no points, but hardly such a volume or group.
	found = slices.DeleteFunc(found, func(s copySubject) bool {
		_, isGroup := x.State.Group(s.id)
		return (s.isVolume || isGroup) && len(historiesOf(x.State, s)) == 0
	})
	if len(found) == 0 {
		return copySubject{}, noPointSubject(typed)
	}

	// An instance and its volume often have the same name, and then mean the same points.
	first := historiesOf(x.State, found[0])
	for _, other := range found[1:] {
		if !slices.EqualFunc(first, historiesOf(x.State, other), isSameHistory) {
			return copySubject{}, ambiguousSubject(typed, found)
		}
	}
	return found[0], nil
}

// listPoints answers GET /v1/points.
func (h *Handlers) listPoints(x *web.Exchange) (any, error) {
	typed, err := typedSubject(x)
	if err != nil {
		return nil, err
	}
	at, err := momentOf(x.Query.Get("at"))
	if err != nil {
		return nil, err
	}
	if err := x.Within(h.Timeout, x.EnsureFresh); err != nil {
		return nil, err
	}
	subject, err := h.findPointSubject(x, typed)
	if err != nil {
		return nil, err
	}
	histories := historiesOf(x.State, subject)
	isForeign := func(history fsm.PointHistory) bool { return !ownsHistory(x, history.Cluster, history.Set) }
	if len(histories) == 0 || slices.ContainsFunc(histories, isForeign) {
		return nil, noPointSubject(typed)
	}

	found := client.PointHistories{Subject: subject.id}
	for _, history := range histories {
		set := setOfHistory(x.State, &history)
		ofNova, _ := h.unreplicatedDisks(x, set) // a restore cannot lock an instance either if Nova does not answer
		disks := append(presentDisks(x.State, set), ofNova...)
		found.Histories = append(found.Histories, historyView(x.State, history, set, disks))
	}
	if at != 0 {
		selectPoints(x.State, &found, at)
	}
	return found, nil
}

// selectPoints marks the point that stands for a time, among the histories of each cluster.
func selectPoints(state *fsm.State, found *client.PointHistories, at fsm.Time) {
	_, isVolume := state.Volume(found.Subject)
	for i := range found.Histories {
		view := &found.Histories[i]
		var histories []fsm.PointHistory
		for _, other := range found.Histories {
			if other.Cluster == view.Cluster {
				histories = append(histories, state.PointHistory(other.Cluster, other.Set))
			}
		}

		// Any data are worth something, and each disk that an instance still has adds to that.
		worth := func(p *fsm.Point) (count int) {
			if _, covered := p.Disk(found.Subject); isVolume && !covered {
				return 0
			}
			for _, v := range state.StoredVolumes(p) {
				count = max(count, 1)
				if slices.ContainsFunc(view.Disks, func(d client.PointDisk) bool { return d.VolumeID == v.ID }) {
					count++
				}
			}
			return count
		}
		if chosen, exists := state.PointAt(histories, view.Site, at, worth); exists && chosen.History == view.Set {
			view.Selected = chosen.Point.ID
			view.InGap = chosen.InGap
		}
	}
}

// presentDisks returns the disks that the log knows the users of a set to write to, whether they get points or not.
// The set may be nil.
func presentDisks(state *fsm.State, set *fsm.PointSet) (disks []client.PointDisk) {
	if set == nil {
		return nil
	}
	ids := slices.Clone(set.Volumes)
	for _, instance := range set.Instances {
		for a := range state.InstanceAttachments(instance, 0) {
			if a.Mode != fsm.ModeReadOnly { //mutant:restore-overlooks-a-disk
				ids = append(ids, a.VolumeID)
			}
		}
	}
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		v, _ := state.Volume(id)
		disks = append(disks, client.PointDisk{VolumeID: id, Name: explain.VolumeName(&v), ProjectID: v.OwningProject(), Size: v.Size})
	}
	return disks
}

// unreplicatedDisks returns one entry for the disks that Nova keeps for an instance of a set without replication.
// The set may be nil.
func (h *Handlers) unreplicatedDisks(x *web.Exchange, set *fsm.PointSet) (disks []client.PointDisk, failure error) {
	if set == nil || h.Compute == nil {
		return nil, nil
	}
	for _, instance := range set.Instances {
		isReplicated := slices.ContainsFunc(x.State.DisksOf(instance), func(v fsm.Volume) bool { return slices.Contains(set.Volumes, v.ID) })
		if isReplicated {
			continue
		}

		server, isKnown := instances.RememberedServer(h.Compute, instance)
		if !isKnown {
			ctx, cancel := context.WithTimeout(x.Context(), localDisksWithin)
			var err error
			server, err = h.Compute.Server(ctx, instance)
			cancel()
			failure = cmp.Or(failure, err)
		}
		if server.LocalDisk {
			disks = append(disks, client.PointDisk{VolumeID: instance + rootDiskSuffix, Name: "Nova's own disks of " + server.Name, ProjectID: server.Project})
		}
	}
	return disks, failure
}

// historyView returns a history as /v1 shows it. The set is nil if no instance or group has the disks any more.
func historyView(state *fsm.State, h fsm.PointHistory, set *fsm.PointSet, disks []client.PointDisk) client.PointHistory {
	cl, _ := state.Cluster(h.Cluster)
	gaps := h.Gaps
	if set != nil && set.ID == h.Set && preflight.HasHistoryGap(state, set, time.Now()) {
		if open, hasPoint := state.GapAfter(h.Cluster, h.Points); hasPoint {
			gaps = append(slices.Clone(gaps), open)
		}
	}
	if set == nil {
		set = &fsm.PointSet{Site: cl.ActiveBackendID}
	}
	view := client.PointHistory{
		Cluster: h.Cluster, Set: h.Set, Instances: append([]string{}, set.Instances...), Site: set.Site,
		Recovery: string(set.Choice), Problem: h.Problem, Points: []client.Point{}, Naming: web.NamingOf(state, h.Cluster), Disks: disks,
	}
	for _, gap := range gaps {
		view.Gaps = append(view.Gaps, client.HistoryGap{From: gap.From.Time(), To: gap.To.Time()})
	}

	// An interrupted rollback has nothing to tell once its volumes are accepted.
	if r := h.Rollback; r != nil && (len(r.Interrupted) == 0 || len(state.InterruptedVolumes(&h)) > 0) {
		view.Rollback = new(cover.RollbackOf(&h))
	}
	for _, p := range h.Points {
		if h.IsListed(&p) {
			view.Points = append(view.Points, pointView(state, &p, set, disks))
		}
	}
	for _, r := range h.Saves {
		if r.IsOverdue(fsm.TimeOf(time.Now())) {
			r.Failure = fsm.SaveLate
		}
		view.Unsaved = append(view.Unsaved, client.PointSave{
			ID: r.ID, Name: r.Name, Project: r.Disks[0].ProjectID, At: r.At.Time(), Failure: string(r.Failure), Problem: r.Problem,
		})
	}
	return view
}

func pointView(state *fsm.State, p *fsm.Point, set *fsm.PointSet, present []client.PointDisk) client.Point {
	view := client.Point{ID: p.ID, At: p.At.Time(), Sites: append([]string{}, p.Sites...), Kept: p.Kept, Disks: []client.PointDisk{}}
	view.Sites = slices.DeleteFunc(view.Sites, func(site string) bool { return p.UsableAt(site) && !p.IsWholeAt(site) })
	view.Abandoned = p.Abandoned
	if p.Name != "" && len(p.Disks) > 0 {
		view.Name = p.Name
		view.Project = p.Disks[0].ProjectID
	}
	if p.DataAt() > p.At {
		view.TakenAt = view.At
		view.At = p.DataAt().Time()
	}
	view.Restores = append([]string{}, state.ReturnableVolumes(set, p)...)
	for _, d := range present {
		if !slices.Contains(view.Restores, d.VolumeID) {
			view.Lacks = append(view.Lacks, d.VolumeID)
		}
	}

	for _, v := range state.StoredVolumes(p) {
		d, _ := p.Disk(v.ID)
		disk := client.PointDisk{VolumeID: v.ID, ProjectID: d.ProjectID, Size: d.Size, Retained: v.Retained()}
		if v.OwningProject() == d.ProjectID { // otherwise a later owner has chosen the name
			disk.Name = explain.VolumeName(&v)
		}
		view.Disks = append(view.Disks, disk)
	}
	return view
}

func noPointSubject(typed string) error {
	return notFound("subject", typed, fmt.Sprintf("%q has no recovery points, and names no instance or consistent group "+
		"with replicated disks; type: lockstep points status", web.Cut(typed)))
}
