package v1

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxReportedBackups bounds [client.DiskReport].Backups.
const maxReportedBackups = 50

// reporter gathers the parts of a report that its caller may see, and notes the others. It uses only indexes.
type reporter struct {
	x      *web.Exchange
	census *cover.Census
	unread []client.UnreadPart

	isForOwner bool // it adds the caller's own points and deleted volumes, whatever the policies of operators say
}

func newReporter(x *web.Exchange, c *cover.Census) *reporter { return &reporter{x: x, census: c} }

// omit keeps the first reason why a part is incomplete.
func (r *reporter) omit(part, why string) {
	if !slices.ContainsFunc(r.unread, func(u client.UnreadPart) bool { return u.Part == part }) {
		r.unread = append(r.unread, client.UnreadPart{Part: part, Why: why})
	}
}

// may reports whether the caller has the policy of a part, and omits the part otherwise.
func (r *reporter) may(part, policy string) bool {
	if r.x.Allowed(policy) != nil {
		r.omit(part, "your role lacks the policy "+policy)
		return false
	}
	return true
}

// disk reports false unless the caller may see the volume.
func (r *reporter) disk(v *fsm.Volume) (client.DiskReport, bool) {
	report, covered := r.census.Disk(v)
	if !covered || !r.x.Sees(v.OwningProject()) {
		return client.DiskReport{}, false
	}
	report.Attachments = r.attachments(v)
	report.Backups, report.BackupCount = r.backups(v)
	report.Drills = r.drills(v)
	return report, true
}

func (r *reporter) attachments(v *fsm.Volume) []client.DiskAttachment {
	all := []client.DiskAttachment{}
	if !r.may(client.PartAttachments, "lockstep:attachments:get") {
		return all
	}
	for _, a := range r.x.State.Attachments(v.ID) {
		_, stale := r.x.State.Stale(&a)
		all = append(all, client.DiskAttachment{
			ID: a.ID, Instance: strings.ToLower(a.Instance), Host: a.HostName, Device: a.Mountpoint, Status: string(a.Status), Site: a.Site, Stale: stale,
		})
	}
	return all
}

// backups returns the newest of the backups that hold data of the volume's present owner, and their number.
func (r *reporter) backups(v *fsm.Volume) (newest []client.BackupSummary, count int) {
	newest = []client.BackupSummary{}
	if !r.may(client.PartBackups, "backup:get_all") {
		return newest, 0
	}

	state := r.x.State
	stores := state.BackupStores()
	for _, b := range state.BackupsProtecting(v) {
		if b.Retained() || !state.HoldsOwnersData(&b, v) {
			continue
		}
		if !r.x.Sees(b.ProjectID) {
			r.omit(client.PartBackups, "your role may not see the backups of other projects")
			continue
		}

		count++
		if count > maxReportedBackups {
			continue
		}
		store, _ := b.StoreAmong(stores)
		newest = append(newest, client.BackupSummary{
			ID: b.ID, Name: strings.TrimSpace(b.Name), Status: string(b.Status), DataAt: b.DataAt.Time(), Store: cmp.Or(store.Name, b.Store), Schedule: b.Schedule,
			Restorable: state.Restorable(&b), OffSite: b.Outlives(state.VolumeLocation(v), stores),
			Problem: tell(r.x, state.BackupFault(b.ID), sharedNaming(state)),
		})
	}
	return newest, count
}

// drills returns what drills have found out about a volume, newest first.
func (r *reporter) drills(v *fsm.Volume) []client.DrillFinding {
	all := []client.DrillFinding{}
	if !r.may(client.PartDrills, "lockstep:runs:get") {
		return all
	}
	state := r.x.State
	cluster := v.ClusterName()
	for drill := range state.Drills(cluster) {
		if found, tested := drill.Drill.Finding(v.ID); tested {
			all = append(all, findingOf(state, &drill, found.Problem))
		}
	}

	// A fault stays open until a test clears it, however old its drill is.
	for _, fault := range state.SuspectsOf(v.ID) {
		at := slices.IndexFunc(all, func(f client.DrillFinding) bool { return f.Drill == fault.Drill })
		if at >= 0 {
			all[at].Outdated = false
		} else if fault.Drill != "" {
			drill, _ := state.RunOnRecord(fault.Drill)
			all = append(all, client.DrillFinding{
				Drill: fault.Drill, Site: fault.Site, At: drill.RequestedAt.Time(), Problem: fault.Problem, DrillFailed: true,
				Naming: web.NamingOf(state, cluster),
			})
		}
	}
	return all
}

// testInstances returns what drills have found out by booting an instance from copies, newest first.
func (r *reporter) testInstances(instance string) []client.DrillFinding {
	all := []client.DrillFinding{}
	if !r.may(client.PartDrills, "lockstep:runs:get") {
		return all
	}

	state := r.x.State
	audience := drillAudience{state: state, sees: r.x.Sees}
	for cl := range state.Clusters() {
		for drill := range state.Drills(cl.Name) {
			if !slices.ContainsFunc(drill.Drill.Twins(), func(t fsm.Twin) bool { return t.Server == instance }) {
				continue
			}
			for _, t := range audience.view(&drill).Drill.Twins {
				if t.Server == instance && t.State != client.TwinUnstarted {
					found := findingOf(state, &drill, t.Problem)
					found.Unchecked = t.State == client.TwinStarted
					all = append(all, found)
				}
			}
		}
	}

	slices.SortStableFunc(all, func(a, b client.DrillFinding) int { return b.At.Compare(a.At) })
	return all
}

func findingOf(state *fsm.State, drill *fsm.Run, problem string) client.DrillFinding {
	cl, _ := state.Cluster(drill.Cluster)
	return client.DrillFinding{
		Drill: drill.ID, Site: drill.Target, At: drill.RequestedAt.Time(), Problem: problem,
		Naming:      web.NamingOf(state, cl.Name),
		DrillFailed: drill.Outcome == fsm.RunFailed,
		Outdated:    drill.RequestedAt < cl.SwitchedAt || drill.Drill.Asked.Before != 0,
	}
}

// points returns the histories that have points of some volumes, those of their present sets, and those of some
// further sets.
func (r *reporter) points(volumes []string, sets ...string) []client.PointHistory {
	all := []client.PointHistory{}
	if !r.isForOwner && !r.may(client.PartPoints, "lockstep:points:get") {
		return all
	}
	state := r.x.State
	var added []fsm.PointHistory
	add := func(h fsm.PointHistory, set *fsm.PointSet) {
		if !hasHistory(added, h) && hasNews(&h) {
			added = append(added, h)
			view := historyView(state, h, set, presentDisks(state, set))
			if r.isForOwner {
				keepOwnPoints(r.x, &view)
			}
			all = append(all, view)
		}
	}

	for cl := range state.Clusters() {
		for _, set := range state.PointSetsAround(cl.Name, volumes) {
			if !slices.ContainsFunc(set.Volumes, func(id string) bool { return slices.Contains(volumes, id) }) {
				continue
			}
			for _, h := range state.HistoriesOfSet(&set) {
				add(h, &set)
			}
		}
	}
	for cl := range state.Clusters() {
		for _, set := range sets {
			add(state.PointHistory(cl.Name, set), nil)
		}
	}
	for _, id := range volumes {
		for _, h := range state.PointHistoriesOf(id) {
			add(h, nil)
		}
	}
	return all
}
