package v1

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// shortestID is the fewest characters that count as the start of an ID.
const shortestID = 4

// localDisksWithin is how long a list of points waits for Nova, which may be lost with a site.
const localDisksWithin = 3 * time.Second

// historyKey names a [fsm.PointHistory].
type historyKey struct{ cluster, set string }

// pointIndex finds histories by the instances, groups and volumes to which they belong.
type pointIndex struct {
	state     *fsm.State
	histories map[string][]historyKey      // by any such ID; that of its present set comes first
	sets      map[historyKey]*fsm.PointSet // under the ID of each of their instances and groups, and each former one
}

func indexPoints(state *fsm.State) *pointIndex {
	index := &pointIndex{state: state, histories: map[string][]historyKey{}, sets: map[historyKey]*fsm.PointSet{}}
	for cl := range state.Clusters() {
		sets := state.PointSets(cl.Name)
		for _, set := range sets {
			users := slices.Concat(set.Instances, set.Groups)
			for _, id := range users {
				index.sets[historyKey{cl.Name, id}] = &set
			}
			index.add(historyKey{cl.Name, set.ID}, slices.Concat(users, set.Volumes))
		}
		for i := range sets {
			index.addFormerHistories(&sets[i])
		}
		for h := range state.PointHistories(cl.Name) {
			index.add(historyKey{cl.Name, h.Set}, append(h.Volumes(), h.Set))
		}
	}
	return index
}

// addFormerHistories gives a set the points that its disks have under another ID, unless that still names another set.
func (index *pointIndex) addFormerHistories(set *fsm.PointSet) {
	for _, h := range index.state.HistoriesOfSet(set) {
		key := historyKey{h.Cluster, h.Set}
		if index.sets[key] == nil {
			index.sets[key] = set
		}
		if index.sets[key].ID == set.ID {
			index.add(key, slices.Concat(set.Instances, set.Groups, set.Volumes))
		}
	}
}

// setOfHistory returns the set that has the disks of a history now. It costs as much as [indexPoints].
func setOfHistory(state *fsm.State, h *fsm.PointHistory) (fsm.PointSet, bool) {
	if set := indexPoints(state).sets[historyKey{h.Cluster, h.Set}]; set != nil {
		return *set, true
	}
	return fsm.PointSet{}, false
}

func (index *pointIndex) add(key historyKey, ids []string) {
	for _, id := range ids {
		if !slices.Contains(index.histories[id], key) {
			index.histories[id] = append(index.histories[id], key)
		}
	}
}

// named returns the IDs of the volumes and groups with a name, and of the instances whose disks record it.
func (index *pointIndex) named(name string) (ids []string) {
	for id := range index.histories {
		v, _ := index.state.Volume(id)
		g, _ := index.state.Group(id)
		switch {
		case v.Disk != nil && v.Disk.Owner.Name == name:
			ids = append(ids, strings.ToLower(v.Disk.Owner.ID))
		case explain.VolumeName(&v) == name, g.Name == name:
			ids = append(ids, id)
		}
	}
	return ids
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
	index := indexPoints(x.State)
	id, err := h.findSubject(x.Context(), index, typed)
	if err != nil {
		return nil, err
	}

	found := client.PointHistories{Subject: id}
	for _, key := range index.histories[id] {
		if !ownsHistory(x, key.cluster, key.set) {
			return nil, noPointSubject(typed)
		}
		set := index.sets[key]
		disks := append(presentDisks(x.State, set), h.unreplicatedDisks(x, set)...)
		found.Histories = append(found.Histories, historyView(x.State, x.State.PointHistory(key.cluster, key.set), set, disks))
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
func (h *Handlers) unreplicatedDisks(x *web.Exchange, set *fsm.PointSet) (disks []client.PointDisk) {
	if set == nil || h.Compute == nil {
		return nil
	}
	for _, instance := range set.Instances {
		isReplicated := slices.ContainsFunc(x.State.DisksOf(instance), func(v fsm.Volume) bool { return slices.Contains(set.Volumes, v.ID) })
		if isReplicated {
			continue
		}
		ctx, cancel := context.WithTimeout(x.Context(), localDisksWithin)
		server, err := h.Compute.Server(ctx, instance)
		cancel()
		if err == nil && server.LocalDisk { // a restore cannot lock an instance either if Nova does not answer
			disks = append(disks, client.PointDisk{VolumeID: instance + rootDiskSuffix, Name: "Nova's own disks of " + server.Name, ProjectID: server.Project})
		}
	}
	return disks
}

// findSubject returns the ID that a user means: a whole one, or else that of a name, or else one that starts so.
func (h *Handlers) findSubject(ctx context.Context, index *pointIndex, typed string) (string, error) {
	for _, id := range []string{typed, strings.ToLower(typed)} {
		if len(index.histories[id]) > 0 {
			return id, nil
		}
	}
	begun := slices.DeleteFunc(slices.Collect(maps.Keys(index.histories)), func(id string) bool {
		return len(typed) < shortestID || !strings.HasPrefix(id, typed)
	})

	// Without Nova's names, another instance may have the same one. The start of an ID must work even then.
	ids, err := h.instancesNamed(ctx, typed)
	if err != nil && len(begun) == 0 {
		return "", novaFault("find an instance by its name, so give its ID", err)
	}
	ids = append(ids, index.named(typed)...)
	if len(ids) == 0 {
		ids = begun
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)

	// An instance and its volume often have the same name, and then mean the same points.
	meansOther := func(id string) bool { return !slices.Equal(index.histories[id], index.histories[ids[0]]) }
	switch {
	case slices.ContainsFunc(ids, meansOther):
		return "", ambiguousSubject(typed, ids)
	case len(ids) == 0 || len(index.histories[ids[0]]) == 0:
		return "", noPointSubject(typed)
	}
	return ids[0], nil
}

func (h *Handlers) instancesNamed(ctx context.Context, name string) (ids []string, err error) {
	if h.Compute == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, client.PointsTime)
	defer cancel()
	named, err := instances.ServersNamed(ctx, h.Compute, name)
	for _, s := range named {
		ids = append(ids, strings.ToLower(s.ID))
	}
	return ids, err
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
	return view
}

func pointView(state *fsm.State, p *fsm.Point, set *fsm.PointSet, present []client.PointDisk) client.Point {
	view := client.Point{ID: p.ID, At: p.At.Time(), Sites: append([]string{}, p.Sites...), Kept: p.Kept, Disks: []client.PointDisk{}}
	view.Sites = slices.DeleteFunc(view.Sites, func(site string) bool { return p.UsableAt(site) && !p.IsWholeAt(site) })
	view.Abandoned = p.Abandoned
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
