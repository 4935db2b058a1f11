package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG29_TheLogRefusesAnotherProjectsCommand(t *testing.T) {
	t.Parallel()
	l := withHistory(t)
	owner := l.vol("log").ProjectID
	copied := fsm.Volume{ID: "copy", ProjectID: owner, Size: l.vol("log").Size, Host: n1, Cluster: dev, RescuedFrom: "point"}
	copyBy := func(project string) fsm.Command {
		return fsm.RescueVolume{Volume: copied, Point: fsm.PointSource{VolumeID: "log", ID: "p1"}, Owner: project}
	}

	l.refused(copyBy("stranger"), fsm.ErrNotFound)
	l.refused(fsm.DiscardHistory{Cluster: dev, Set: "db", Owner: "stranger"}, fsm.ErrNotFound)
	l.refused(fsm.DiscardKeptWrites{Cluster: dev, Set: "db", Point: "p1", Owner: "stranger"}, fsm.ErrNotFound)
	l.refused(fsm.RequestRollback{Cluster: dev, Set: "db", Point: "p1", Volumes: []string{"log"}, KeepAs: "kept-1", Owner: "stranger"}, fsm.ErrNotFound)
	l.refused(fsm.AcceptVolume{ID: "log", Owner: "stranger"}, fsm.ErrNotFound)
	l.done(copyBy(owner))

	l.do(detachFromDB("log"), fsm.DeleteVolume{ID: "log"})
	l.refused(fsm.PurgeVolume{ID: "log", Owner: "stranger"}, fsm.ErrNotFound)
	l.refused(fsm.UndeleteVolume{ID: "log", Owner: "stranger"}, fsm.ErrNotFound)
	l.do(fsm.UndeleteVolume{ID: "log", Owner: owner})
	equal(t, "owns the history", l.s.OwnsHistory(owner, dev, "db"), true)

	l.refused(fsm.DiscardHistory{Cluster: dev, Set: "db", Owner: owner}, fsm.ErrConflict)

	// The history now spans two projects, so it is for operators.
	l.do(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: "t", VolumeID: "log", ProjectID: owner}}, fsm.AcceptTransfer{ID: "t", ProjectID: "heir"})
	l.refused(fsm.DiscardHistory{Cluster: dev, Set: "db", Owner: owner}, fsm.ErrNotFound)
	l.refused(fsm.DiscardHistory{Cluster: dev, Set: "db", Owner: "heir"}, fsm.ErrNotFound)
	l.refused(fsm.RequestRollback{Cluster: dev, Set: "db", Point: "p1", Volumes: []string{"data"}, KeepAs: "kept-1", Owner: owner}, fsm.ErrNotFound)
	l.do(fsm.DiscardHistory{Cluster: dev, Set: "db"})
}
