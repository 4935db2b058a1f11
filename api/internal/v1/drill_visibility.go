package v1

import (
	"slices"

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
	a.restrict(&v)
	return v
}

// restrict changes the view of a run, if that is a drill.
func (a drillAudience) restrict(v *client.Run) {
	if v.Drill == nil || a.sees == nil || a.sees("") {
		return
	}
	d := v.Drill
	d.Volumes = slices.DeleteFunc(d.Volumes, func(one client.DrilledVolume) bool { return a.hides(one.ID) })
	d.StayingVolumes.Named = slices.DeleteFunc(d.StayingVolumes.Named, func(one client.Straggler) bool { return a.hides(one.ID) })
}

// hides reports whether the caller may not see a volume. It is true for a deleted volume too, whose project is
// unknown.
func (a drillAudience) hides(id string) bool {
	v, _ := a.state.Volume(id)
	return !a.sees(v.OwningProject())
}
