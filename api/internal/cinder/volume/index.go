package volume

import (
	"iter"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A project with less than 1/smallShare of all volumes is quicker to sort by itself than to filter from the sorted
// index of all volumes.
const smallShare = 8

// useIndexes lets a list look only at volumes that can match its filters, and at no more than a page
// needs. The list still applies each filter.
func useIndexes(l *kit.Lister[fsm.Volume], state *fsm.State, filters map[string]string) {
	with := func(field fsm.VolumeField, text string) {
		l.Rows = func(before uint64) iter.Seq[fsm.Volume] { return state.VolumesWith(field, text, before) }
	}

	for _, key := range []string{"name", "display_name"} {
		if name, ok := filters[key]; ok {
			with(fsm.ByName, name)
			return
		}
	}

	status, byStatus := filters["status"]
	if strings.EqualFold(status, string(fsm.StatusCreating)) || strings.EqualFold(status, string(fsm.StatusRestoringBackup)) {
		byStatus = false // the index may have the other one, see [fsm.Volume.ShownStatus]
	}
	if byStatus && status != string(fsm.StatusAvailable) && status != string(fsm.StatusInUse) { // any other is rare
		with(fsm.ByStatus, status)
		return
	}

	project, byProject := filters["project_id"]
	if byProject && state.Usage(project).Volumes*smallShare < int64(state.VolumeCount()) {
		with(fsm.ByProject, project)
		return
	}

	if byStatus {
		with(fsm.ByStatus, status)
	}
	l.InOrder = map[string]func(*fsm.Volume, bool) iter.Seq[fsm.Volume]{"name": state.VolumesByName, "display_name": state.VolumesByName}
}
