package fsm

import "slices"

// Recover returns the state with which a new incarnation of the deployment begins at the
// log index r.Index. It is no command, because there is no majority that could commit one:
// the caller writes the result as a snapshot. The node r.Node continues with the data
// directory has. All other directories are left behind, so their nodes can return only as
// new ones.
//
// It changes no site and no epoch, and makes a [Survey] of each cluster due. If the storage is ahead of the copy, its sites
// report that, and nothing works on them before an operator adopts the storage. Otherwise
// the storage refuses the deployment that was left behind, should it still run: see
// [State.Fence].
func Recover(from *State, r Recovery, has Directory) (*State, Recovery) {
	s := from.Clone() //nolint:forbidigo // only the caller reads this copy
	r.Incarnation = nextIncarnation(s.Incarnation(), r.At)
	for _, next := range slices.Collect(s.Nodes()) {
		next.Directory.Start = startLeft
		if next.ID == r.Node {
			next.Directory = has
		}
		next.UpdatedAt, next.Index = r.At, r.Index
		s.nodes.Set(next.ID, &next)
	}
	for _, cl := range slices.Collect(values(s.clusters)) {
		s.askSurvey(&cl, "", r.Index) //mutant:recovery-without-a-survey
		if cl.Survey.AskedIn == r.Index {
			cl.Index = r.Index // readers that wait for a change must see this one
			s.clusters.Set(cl.Name, &cl)
		}
	}
	s.voidChecks(Meta{Index: r.Index, At: r.At})    // the storage may have served since
	s.abandonCopies(Meta{Index: r.Index, At: r.At}) //mutant:recovery-overwrites-again
	s.outdateRuns(Meta{Index: r.Index, At: r.At})
	s.outdateGuards(Meta{Index: r.Index, At: r.At})
	s.suspendExpiry(Meta{Index: r.Index, At: r.At}) //mutant:recovery-purges-an-undeleted-volume
	if r.Backup {
		s.dropOutdatedNotices(r.At) //mutant:backup-bills-again
	}
	s.addRecovery(&r)
	s.index = r.Index
	return s, r
}
