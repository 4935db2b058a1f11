package fsm_test

import (
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// checkIndexes compares the indexes of records with a scan of their tables.
func (h *history) checkIndexes() {
	h.Helper()
	checkProjectIndex(h, h.s.Snapshots(0), h.s.ProjectSnapshots, func(v fsm.Snapshot) (string, string) { return v.ProjectID, v.ID })
	checkProjectIndex(h, h.s.EveryAttachment(0), h.s.ProjectAttachments, func(v fsm.Attachment) (string, string) { return v.ProjectID, v.ID })
	checkProjectIndex(h, h.s.EveryAttachment(0), h.s.InstanceAttachments, func(v fsm.Attachment) (string, string) { return strings.ToLower(v.Instance), v.ID })
	checkProjectIndex(h, h.s.VisibleBackups(0), h.s.ProjectBackups, func(v fsm.VolumeBackup) (string, string) { return v.ProjectID, v.ID })
	h.checkPointSetsAround()
	disksIn := map[string]uint64{}
	for v := range h.s.Disks() {
		disksIn[v.ClusterName()]++
	}
	for cl := range h.s.Clusters() {
		equal(h, "disks in "+cl.Name, h.s.DisksIn(cl.Name), disksIn[cl.Name])
	}

	all := slices.Collect(h.s.VolumeBackups(0))
	equal(h, "stored backups", len(slices.Collect(h.s.StoredBackups())), len(all))
	troubled := slices.DeleteFunc(all, func(b fsm.VolumeBackup) bool { return b.Problem == nil })
	equal(h, "backups with a problem", len(slices.Collect(h.s.BackupsWithProblem())), len(troubled))

	for series := range h.s.ScheduledSeries() {
		if last := series.LastAttempt(); last.ID != "" {
			equal(h, "fault of "+last.ID, series.LastFault() != nil, h.s.BackupInDoubt(last.ID))
		}
		if newest := series.LastRestorable(); newest.ID != "" {
			equal(h, newest.ID+" is restorable", h.s.Restorable(&newest), true)
		}
	}
}

// checkPointSetsAround finds each set again from each of its volumes.
func (h *history) checkPointSetsAround() {
	h.Helper()
	for cl := range h.s.Clusters() {
		for _, want := range h.s.PointSets(cl.Name) {
			for _, volume := range want.Volumes {
				got := h.s.PointSetsAround(cl.Name, []string{volume})
				if !slices.ContainsFunc(got, func(set fsm.PointSet) bool { return reflect.DeepEqual(set, want) }) {
					h.Errorf("the sets around %s are %+v, want %+v among them", volume, got, want)
				}
			}
		}
	}
}

func checkProjectIndex[V any](h *history, all iter.Seq[V], ofProject func(string, uint64) iter.Seq[V], keys func(V) (project, id string)) {
	h.Helper()
	want := map[string][]string{}
	for v := range all {
		project, id := keys(v)
		want[project] = append(want[project], id)
	}
	for project, ids := range want {
		var got []string
		for v := range ofProject(project, 0) {
			_, id := keys(v)
			got = append(got, id)
		}
		if !slices.Equal(got, ids) {
			h.Errorf("the index of project %q has %q, want %q", project, got, ids)
		}
	}
}
