package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Recover returns the state with which a new incarnation of the deployment begins at the
// log index r.Index. It is no command, because there is no majority that could commit one:
// the caller writes the result as a snapshot. The node r.Node continues with the given data
// directory. All other directories are left behind, so their nodes can return only as new ones.
//
// It changes no site and no epoch, and makes a [Survey] of each cluster due. If the storage is
// ahead of the recovered state, its sites report that, and nothing works on them before an operator
// adopts the storage. Otherwise the storage refuses the deployment that was left behind, should
// it still run: see [State.Fence].
//
// The copy may lack the last changes, so its volumes stay closed until they are confirmed: see [Doubt].
func Recover(from *State, r Recovery, directory Directory) (*State, Recovery) {
	s := from.Clone() //nolint:forbidigo // only the caller reads this copy
	r.Incarnation = nextIncarnation(s.Incarnation(), r.At)

	// Invalidate the data directories of all other nodes.
	for _, node := range slices.Collect(s.Nodes()) {
		node.Directory.Start = startLeft
		if node.ID == r.Node {
			node.Directory = directory
		}
		node.UpdatedAt = r.At
		node.Index = r.Index
		s.nodes.Set(node.ID, &node)
	}

	// The lost part of the log may have transferred or attached any volume.
	isOutdated := !r.Final && !s.move.Phase.inward()
	r.Final = false // no snapshot keeps it
	if isOutdated {
		s.volumes.Scan(func(_ string, saved *record) bool {
			s.doubtVolume(new(saved.unpack()), r.Backup)
			return true
		})
	}

	// It may also have changed the storage, so each cluster must look at it. Only after a backup does
	// a cluster wait for the name of its site: after a quorum recovery, that would delay the failover.
	for _, cl := range slices.Collect(tree.Values(s.clusters)) {
		s.askSurvey(&cl, "", r.Index) //mutant:recovery-without-a-survey
		s.distrustPoints(cl.Name, r.Backup)
		if isOutdated && r.Backup && cl.Survey.AskedIn == r.Index {
			s.doubtSite(&cl)
		}
		if cl.Survey.AskedIn == r.Index {
			cl.Index = r.Index // readers that wait for a change must see this one
			s.clusters.Set(cl.Name, &cl)
		}
	}

	// Stop all work that the lost part of the log may have finished or made wrong.
	m := Meta{Index: r.Index, At: r.At}
	s.voidChecks(m)    // the storage may have served since
	s.abandonCopies(m) //mutant:recovery-overwrites-again
	s.cancelOutdatedRuns(m)
	s.outdateGuards(m)
	s.suspendExpiry(m) //mutant:recovery-purges-an-undeleted-volume
	if r.Backup {
		s.dropOutdatedNotices(r.At) //mutant:backup-bills-again
	}

	s.addRecovery(&r)
	s.index = r.Index
	return s, r
}
