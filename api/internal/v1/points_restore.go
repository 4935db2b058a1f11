package v1

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// showRollback answers GET /v1/clusters/{name}/points/{set}/rollback.
func showRollback(x *web.Exchange) (any, error) {
	history, err := historyOf(x)
	if err != nil {
		return nil, err
	}
	if history.Rollback == nil {
		return nil, notFound("set", history.Set, fmt.Sprintf("%[1]s has no rollback; type: lockstep points list %[1]s", web.Cut(history.Set)))
	}
	return cover.RollbackOf(&history), nil
}

// restorePoint answers POST /v1/clusters/{name}/points/{set}/rollback.
func (h *Handlers) restorePoint(x *web.Exchange) error {
	var asked client.PointRestore
	if err := x.Decode(h.schemas, "points_restore", &asked); err != nil {
		return err
	}
	if !x.Repeated {
		err := x.Within(client.PointsTime, func() error {
			history, err := historyOf(x)
			if err == nil {
				_, err = h.requestRollback(x, &history, asked, askingOwner(x))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	rollback, err := showRollback(x)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, rollback)
}

// requestRollback commits a rollback, unless an earlier request has, and returns the ID of its kept writes. Nova can
// start a stopped instance without asking Cinder, so only a lock keeps a guest from booting on disks that are half returned.
func (h *Handlers) requestRollback(x *web.Exchange, history *fsm.PointHistory, asked client.PointRestore, owner string) (string, error) {
	locks, err := h.locksOf(x, history)
	if err != nil {
		return "", err
	}
	cmd := fsm.RequestRollback{
		Cluster: history.Cluster, Set: history.Set, Point: asked.Point, Volumes: asked.Volumes,
		KeepAs: fsm.KeptPrefix + x.NewID("kept"), RequestedBy: x.Requester(), Owner: owner,
	}
	if x.Answered() {
		return cmd.KeepAs, x.Commit(cmd.Set, cmd)
	}

	// An interrupted command has left its locks, which name its rollback.
	if last := history.Rollback; last != nil && last.Point == asked.Point {
		isUnfinished, err := locks.AreFor(x.Context(), last.KeepAs)
		if err != nil {
			return "", lockFault(err)
		}
		if last.IsOpen() || (isUnfinished && last.Problem == "" && len(last.Interrupted) == 0) {
			return last.KeepAs, nil
		}
	}

	err = checkRestore(x.State, history, asked)
	if err == nil {
		err = lockFault(locks.LockStopped(x.Context(), cmd.KeepAs))
	}
	if err != nil {
		return "", errors.Join(err, releaseUnused(x, locks))
	}

	// After an unknown outcome the locks stay, because the rollback may begin.
	if err := x.Commit(cmd.Set, cmd); err != nil {
		if web.Final(err) {
			return "", errors.Join(err, releaseUnused(x, locks))
		}
		return "", err
	}

	// Another request may have ended meanwhile, and have released the locks.
	return cmd.KeepAs, lockFault(locks.Lock(x.Context(), cmd.KeepAs))
}

// checkRestore refuses volumes that are not those of the set, because only its instances get locked.
func checkRestore(state *fsm.State, history *fsm.PointHistory, asked client.PointRestore) error {
	p, exists := history.Point(asked.Point)
	if !exists {
		return noPoint(history, asked.Point)
	}
	returnable := state.ReturnableVolumes(cmp.Or(setOfHistory(state, history), &fsm.PointSet{}), &p)
	switch {
	case len(returnable) == 0:
		return web.NewFault(http.StatusConflict, "%[1]s no longer has any disk of that recovery point; "+
			"to create volumes from it, type: lockstep points copy %[1]s %[2]s", history.Set, p.ID)
	case !slices.Equal(returnable, slices.Sorted(slices.Values(asked.Volumes))):
		return &web.Fault{
			Code: fsm.ErrStale, Field: "volumes", Allowed: returnable,
			Message: fmt.Sprintf("the disks of %[1]s have changed; type: lockstep points list %[1]s", history.Set),
		}
	}
	return nil
}

// locksOf returns the locks of all instances that can open the disks of a history.
func (h *Handlers) locksOf(x *web.Exchange, history *fsm.PointHistory) (instances.RestoreLocks, error) {
	nova, canLock := h.Compute.(instances.Locker)
	if !canLock && (h.Compute != nil || x.State.HasNova(history.Cluster)) {
		return instances.RestoreLocks{}, noNova()
	}
	if !canLock {
		return instances.RestoreLocks{}, nil
	}

	// The set lacks the instances that only read, and no longer exists once its volumes are deleted.
	set := cmp.Or(setOfHistory(x.State, history), &fsm.PointSet{Instances: []string{history.Set}})
	ids := slices.Clone(set.Instances)
	for _, id := range set.Volumes {
		for _, a := range x.State.Attachments(id) {
			if a.Instance != "" {
				ids = append(ids, strings.ToLower(a.Instance))
			}
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	if err := h.refuseForeignInstances(x, ids); err != nil {
		return instances.RestoreLocks{}, err
	}
	return instances.RestoreLocks{Nova: nova, Instances: ids, State: x.State}, nil
}

// unlockRestored answers POST /v1/clusters/{name}/points/{set}/unlock.
func (h *Handlers) unlockRestored(x *web.Exchange) error {
	err := x.Within(client.PointsTime, func() error {
		history, err := historyOf(x)
		if err != nil {
			return err
		}
		locks, err := h.locksOf(x, &history)
		if err != nil {
			return err
		}
		if r := history.Rollback; r.IsOpen() {
			return &fsm.Refusal{Code: fsm.ErrConflict, Reason: fsm.RollbackUnderWay, Field: "point", Value: r.Point, Args: []string{history.Set}}
		}
		return cmp.Or(releaseUnused(x, locks), x.Record())
	})
	if err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// releaseUnused removes the locks of a set that no rollback needs.
func releaseUnused(x *web.Exchange, locks instances.RestoreLocks) error {
	current := func() (*fsm.State, error) {
		err := x.Refresh()
		return x.State, err
	}
	return lockFault(locks.Release(x.Context(), current))
}

func lockFault(err error) error {
	if running, ok := errors.AsType[*instances.NotStoppedError](err); ok {
		return web.NewFault(http.StatusConflict, "%s", running.Error())
	}
	if locked, ok := errors.AsType[*instances.ForeignLockError](err); ok {
		return web.NewFault(http.StatusConflict, "%s", locked.Error())
	}
	if err != nil {
		return novaFault("lock or unlock the instances, so repeat the command", err)
	}
	return nil
}
