package v1

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// drillAudience removes from a drill's view the volumes that a caller may not see. A drill has its own counts, so
// it needs no rows of other projects. [scope.restrict] does the rest.
type drillAudience struct {
	state *fsm.State
	sees  func(project string) bool // nil: all
}

// view returns a run as lists show it to the caller.
func (a drillAudience) view(r *fsm.Run) client.Run {
	v := runView(a.state, r)
	a.restrict(&v, r)
	return v
}

// restrict changes the view of a run, if that is a drill.
func (a drillAudience) restrict(v *client.Run, r *fsm.Run) {
	if v.Drill == nil || a.sees == nil || a.sees("") {
		return
	}
	d := v.Drill
	d.Volumes = slices.DeleteFunc(d.Volumes, func(one client.DrilledVolume) bool { return a.hides(one.ID) })
	d.StayingVolumes.Named = slices.DeleteFunc(d.StayingVolumes.Named, func(one client.Straggler) bool { return a.hides(one.ID) })
	for _, text := range textsOfDrill(v) {
		*text = a.censor(*text, r.Drill)
	}
}

// hides reports whether the caller may not see a volume. It is true for a deleted volume too, whose project is
// unknown.
func (a drillAudience) hides(id string) bool {
	v, _ := a.state.Volume(id)
	return !a.sees(v.OwningProject())
}

// censor removes the ID and the name of a hidden volume from a message. A message names only the first failed volume.
func (a drillAudience) censor(text string, d *fsm.Drill) string {
	if text == "" {
		return ""
	}
	first := slices.IndexFunc(d.Volumes, func(v fsm.DrilledVolume) bool { return v.Problem != "" })
	if first >= 0 && a.hides(d.Volumes[first].ID) {
		text = strings.ReplaceAll(text, d.Volumes[first].ID+" ("+d.Volumes[first].Name+")", otherProject)
	}
	return text
}

// textsOfDrill returns the sentences of a view that can name a volume.
func textsOfDrill(v *client.Run) []*string {
	d := v.Drill
	texts := []*string{&v.Error, &d.CleanUpError}

	for i := range v.Steps {
		step := &v.Steps[i]
		texts = append(texts, &step.Message, &step.WaitsFor)
		for j := range step.Attempts {
			texts = append(texts, &step.Attempts[j].Error)
		}
	}

	for i := range d.Warnings {
		texts = append(texts, &d.Warnings[i])
	}
	for i := range d.Twins {
		texts = append(texts, &d.Twins[i].Problem)
	}
	for _, named := range [][]client.Straggler{d.StayingServers.Named, d.UnknownServers.Named} {
		for i := range named {
			texts = append(texts, &named[i].Why)
		}
	}
	return texts
}
