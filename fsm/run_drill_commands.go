package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// RequestDrill opens a run that tests copies of the replicas at a target. It closes no gate and
// takes no epoch. Repeating it with the same id is harmless. The state rejects it unless the
// cluster serves, and has no other run that is open.
type RequestDrill struct {
	ID          string       `cbor:"1,keyasint,omitempty"`
	Cluster     string       `cbor:"2,keyasint,omitempty"`
	Target      string       `cbor:"3,keyasint,omitempty"` // empty selects the only site that is not in use
	Options     DrillOptions `cbor:"4,keyasint,omitempty"`
	Reason      string       `cbor:"5,keyasint,omitempty"`
	RequestedBy string       `cbor:"6,keyasint,omitempty"`
	Boot        *Boot        `cbor:"7,keyasint,omitempty" since:"4"`
	Operator    string       `cbor:"8,keyasint,omitempty" since:"4"` // see [Drill]
	Backups     int          `cbor:"9,keyasint,omitempty" since:"4"` // likewise
}

func (c RequestDrill) apply(s *State, m Meta) error { return c.openRun(s, Drill{}, m) }

// openRun admits the request, and opens a run with the drill d, which it completes from the request.
func (c RequestDrill) openRun(s *State, d Drill, m Meta) error {
	if old, ok := s.RunOnRecord(c.ID); ok && old.Drill != nil && old.Cluster == c.Cluster {
		return nil // a repeated request
	}
	target, err := s.AdmitDrill(c)
	if err != nil {
		return err
	}

	cl, _ := s.clusters.Get(c.Cluster)
	d.Asked = c.Options
	d.MaxLoss = cl.Promise.MaxLoss
	d.Boot = c.Boot
	d.Operator = c.Operator
	if c.Backups > 0 {
		d.Backups = c.Backups
	}

	s.putRun(&Run{
		ID:          c.ID,
		Cluster:     cl.Name,
		Kind:        RunDrill,
		State:       RunRunning,
		From:        cl.ActiveBackendID,
		Target:      target,
		Mode:        Forced,
		Reason:      c.Reason,
		RequestedBy: c.RequestedBy,
		RequestedAt: m.At,
		RequestedIn: m.Index,
		Steps:       c.plannedSteps(s, cl),
		Drill:       &d,
	}, m)
	s.trimDrills(cl)
	return nil
}

func (c RequestDrill) plannedSteps(s *State, cl *Cluster) []Step {
	steps := []Step{builtInStep(StepCopy), builtInStep(StepForecast)}
	if c.Boot != nil { // after the forecast, because test instances use capacity at the target
		steps = append(steps, builtInStep(StepBoot))
	}
	if c.Backups > 0 {
		steps = append(steps, builtInStep(StepRestore))
	}
	steps = append(steps, s.hookSteps(cl.Name, StepDrill)...)
	if c.Options.Keep > 0 {
		steps = append(steps, builtInStep(StepKeep))
	}
	return append(steps, builtInStep(StepClean))
}

// AdmitDrill returns the target of a new drill, or why the state would reject it.
func (s *State) AdmitDrill(c RequestDrill) (target string, err error) {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return "", refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	target, err = c.targetSite(s, cl)
	if err != nil {
		return "", err
	}
	if moving := s.Moving(); moving != nil {
		return "", moving
	}
	return target, cmp.Or(c.checkOptions(s), s.refuseRun(c.ID, cl), s.refuseAhead(cl.Name), s.refuseDrill(cl, target))
}

// Standbys returns the sites of a cluster that have replicas, the primary first. The site in use is
// one of them while a group works at another.
func (s *State) Standbys(cl *Cluster) []string {
	for g := range s.Moves(cl.Name, "") {
		if g.From != cl.ActiveBackendID && s.has(drillsEachVolume) && len(s.GroupVolumes(g.ID)) > 0 {
			return s.sitesExcept(cl, "")
		}
	}
	return s.sitesExcept(cl, cl.ActiveBackendID)
}

func (s *State) sitesExcept(cl *Cluster, site string) []string {
	return slices.DeleteFunc(s.BackendIDs(cl.Name), func(id string) bool { return id == site })
}

// targetSite returns the requested site, or the only inactive site if the request names none.
func (c RequestDrill) targetSite(s *State, cl *Cluster) (string, error) {
	allowed := s.Standbys(cl)
	inactive := s.sitesExcept(cl, cl.ActiveBackendID)
	if g, ok := s.groups.Get(c.Options.Group); ok && s.has(drillsEachVolume) {
		allowed = s.sitesExcept(cl, cl.siteOf(g).backend)
		inactive = allowed
	}
	switch {
	case len(allowed) == 0:
		return "", refuseField(ErrInvalid, DrillWithoutTarget, "cluster", cl.Name)
	case c.Target == "" && len(inactive) == 1:
		return inactive[0], nil
	case !slices.Contains(allowed, c.Target):
		return "", refuseField(ErrInvalid, DrillTargetInvalid, "backend_id", c.Target, cl.Name).allowing(allowed...)
	}
	return c.Target, nil
}

func (c RequestDrill) checkOptions(s *State) error {
	o := c.Options
	if g, ok := s.groups.Get(o.Group); o.Group != "" && (!ok || g.Cluster != c.Cluster) {
		return refuseField(ErrNotFound, DrillGroupUnknown, "group", o.Group, c.Cluster)
	}
	return cmp.Or(checkSample(o.Sample), checkSpan("keep", o.Keep, time.Second, MaxKeep), c.Boot.check(s, c.Cluster))
}

// refuseDrill returns why no drill to a site can begin now.
func (s *State) refuseDrill(cl *Cluster, target string) error {
	if err := cmp.Or(s.refuseUnsupportedDrill(cl.Name, target), s.refuseConcurrentDrill(cl.Name, target)); err != nil {
		return err
	}
	if r, ok := s.OpenRun(cl.Name); ok {
		return r.conflictError()
	}
	if _, left := s.oldSite(cl.Name, target); left {
		return refuseField(ErrConflict, DrillOfAnOldSite, "backend_id", target, cl.Name)
	}
	if cl.Frozen {
		return refuseField(ErrFrozen, DrillWhileFrozen, "cluster", cl.Name)
	}
	return nil
}

// refuseUnsupportedDrill returns an error unless the driver of some member can drill a site.
func (s *State) refuseUnsupportedDrill(cluster, target string) error {
	for svc := range s.Members(cluster) {
		if svc.supportsDrillAt(target) {
			return nil
		}
	}
	return refuseField(ErrInvalid, DrillUnsupported, "cluster", cluster)
}

// trimDrills retires the oldest drills of a cluster, except those that decide its [Standing].
func (s *State) trimDrills(cl *Cluster) {
	var deciding []string
	for _, st := range s.Standings(cl) {
		deciding = append(deciding, st.Passed, st.Failed)
	}
	for i, r := range slices.Collect(s.Drills(cl.Name)) {
		if i >= maxRuns && r.State.Terminal() && !slices.Contains(deciding, r.ID) {
			s.archiveDrill(&r)
		}
	}
}

// interruptDrill makes the open drill of a cluster clean up at once. One whose tests have ended keeps its result.
func (s *State) interruptDrill(cluster string, outcome RunState, why *Refusal, m Meta) {
	if r, ok := s.OpenDrill(cluster); ok {
		s.putRun(r.interruptedDrill(outcome, why), m)
	}
}

// interruptedDrill returns a copy of a drill's run that needs only its clean-up.
func (r *Run) interruptedDrill(outcome RunState, why *Refusal) *Run {
	next := new(*r)
	if r.Outcome == "" && !r.Passed() {
		next.Outcome = outcome
		next.Error = why
	}
	next.Drill = new(*r.Drill)
	next.Drill.Cut = true
	return next
}

// AbandonDrill ends a drill whose clean-up fails, and leaves its copies on the storage. It is for a
// site that is lost for good. The next drill of the cluster removes what it finds.
type AbandonDrill struct {
	ID string `cbor:"1,keyasint,omitempty"`
	By string `cbor:"2,keyasint,omitempty"`
}

func (c AbandonDrill) apply(s *State, m Meta) error {
	r, ok := s.runs.Get(c.ID)
	switch {
	case !ok || r.Drill == nil:
		return refuseField(ErrNotFound, DrillNotFound, "drill", c.ID)
	case r.firstStep(StepClean).SkippedBy != "":
		return nil
	case !r.firstStep(StepClean).State.active():
		return refuseField(ErrConflict, DrillNotCleaning, "drill", c.ID)
	}
	r = r.edit()
	r.firstStep(StepClean).SkippedBy = cmp.Or(c.By, "an operator")
	s.putRun(r, m)
	return nil
}

// ReportDrill adds findings to a drill, or replaces those with the same ids. It is [ErrStale]
// unless the attempt is claimed and still wanted.
type ReportDrill struct {
	Task StepTask `cbor:"1,keyasint,omitempty"`

	// From the copy step.
	Chosen  int             `cbor:"2,keyasint,omitempty"`
	Volumes []DrilledVolume `cbor:"3,keyasint,omitempty"`

	// From the forecast step.
	StayingVolumes Stragglers `cbor:"4,keyasint,omitzero"`
	StayingServers Stragglers `cbor:"5,keyasint,omitzero"`
	UnknownServers Stragglers `cbor:"6,keyasint,omitzero" since:"4"`
	Warnings       []string   `cbor:"7,keyasint,omitempty" since:"4"`

	// From the boot step.
	Twin TwinNews `cbor:"8,keyasint,omitzero" since:"4"`

	// From the copy step. Zero keeps the earlier count.
	Drillable DrillableCount `cbor:"9,keyasint,omitzero" json:",omitzero" since:"7"`
}

func (c ReportDrill) service() string { return c.Task.Host }

func (c ReportDrill) apply(s *State, m Meta) error {
	r, st, err := s.editStep(c.Task, StepRunning)
	if err != nil {
		return err
	}
	if r.Drill == nil {
		return c.Task.staleError()
	}

	d := new(*r.Drill)
	switch {
	case !r.needsStep(st):
		return c.Task.staleError()
	case st.Kind == StepCopy:
		d.Chosen = c.Chosen
		d.Drillable = cmp.Or(c.Drillable, d.Drillable)
		d.Volumes = mergeByID(d.Volumes, c.Volumes, func(v DrilledVolume) string { return v.ID })
	case st.Kind == StepForecast:
		d.StayingVolumes = d.StayingVolumes.mergedWith(c.StayingVolumes)
		d.StayingServers = d.StayingServers.mergedWith(c.StayingServers)
		d.UnknownServers = d.UnknownServers.mergedWith(c.UnknownServers)
		d.Warnings = c.Warnings
	case st.Kind == StepBoot:
		d.Boot = d.Boot.withNews(c.Twin, m)
	default:
		return c.Task.staleError()
	}

	if len(d.Volumes) > MaxDrilled {
		return refuse(ErrTooLarge, DrillTooLarge, len(d.Volumes), MaxDrilled)
	}

	r.Drill = d
	s.putRun(r, m)
	if st.Kind == StepCopy && s.has(drillsEachVolume) && d.Asked.Before == 0 {
		s.recordSuspects(r, c.Volumes, m)
	}
	return nil
}

// recordSuspects stores the faults that a drill has found, and clears those of the volumes that have passed.
// A replica that is only old is no suspect.
func (s *State) recordSuspects(r *Run, found []DrilledVolume, m Meta) {
	for _, v := range found {
		f := &Suspect{VolumeID: v.ID, Site: r.Target, Drill: r.ID, Problem: v.Problem}
		if earlier, ok := s.suspects.Get(f.key()); ok && s.has(rechecksReplicas) { //mutant:recheck-hides-an-old-finding
			f.FirstDrill = cmp.Or(earlier.FirstDrill, earlier.Drill)
		}
		earlier, foundEarlier := deref(s.suspects.Get(f.key()))
		if s.has(blocksVolumes) {
			wasRead := v.Follows && v.Copied
			f.Untested = !wasRead && (!foundEarlier || earlier.Untested)
		}
		if s.has(verifiesReplicas) {
			f.Differs = earlier.Differs
			f.FoundIn = m.Index
		}

		passed := v.Problem == "" || v.Equal
		cluster, _ := s.clusterOfVolume(v.ID)
		switch {
		case passed && earlier.Differs: // the drill's sample may have missed the difference
			earlier.Drill = ""
			earlier.FirstDrill = ""
			s.suspects.Set(f.key(), &earlier)
		case passed:
			s.suspects.Delete(f.key())
		case cluster == r.Cluster:
			s.suspects.Set(f.key(), f) //mutant:finding-forgotten
		}
	}
}

func (v Stragglers) mergedWith(more Stragglers) Stragglers {
	named := mergeByID(v.Named, more.Named, func(each Straggler) string { return each.ID })
	return Stragglers{Count: more.Count, Named: named[:min(len(named), MaxStragglers)]}
}

// mergeByID returns a copy of a list that is sorted by id, with more entries or newer ones.
func mergeByID[T any](sorted, more []T, id func(T) string) []T {
	compareIDs := func(a, b T) int { return strings.Compare(id(a), id(b)) }
	sorted = slices.Clone(sorted)
	for _, v := range more {
		if at, known := slices.BinarySearchFunc(sorted, v, compareIDs); known {
			sorted[at] = v
		} else {
			sorted = slices.Insert(sorted, at, v)
		}
	}
	return sorted
}

// failedVolumesError returns an error that names the first failed volume, or nil if all have passed.
func (d *Drill) failedVolumesError() *Refusal {
	failed := d.Failed()
	if len(failed) == 0 {
		return nil
	}
	first := failed[0].ID
	if failed[0].Name != "" {
		first += " (" + failed[0].Name + ")"
	}
	return refuse(ErrConflict, DrillVolumesFailed, len(failed), first, failed[0].Problem)
}
