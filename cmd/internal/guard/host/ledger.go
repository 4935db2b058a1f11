package host

import (
	"errors"
	"maps"
	"slices"
)

// ledger records what the guard has done to guests, so that it undoes only that, also after a restart.
// The guard saves an entry before it acts, so that a crash leaves no guest stopped for ever.
type ledger struct {
	store Store

	paused  []string            // the guests that it has asked libvirt to pause, sorted
	stopped map[string][]string // the guests that it has sent SIGSTOP, with their volumes
	unsaved bool
}

func loadLedger(store Store) (*ledger, error) {
	l := &ledger{store: store, stopped: map[string][]string{}}
	var stopped map[string][]string
	err := errors.Join(store.Load(pausedFile, &l.paused), store.Load(stoppedFile, &stopped))
	maps.Copy(l.stopped, stopped)
	return l, err
}

func (l *ledger) isEmpty() bool { return len(l.paused) == 0 && len(l.stopped) == 0 }

func (l *ledger) hasPaused(id string) bool { return slices.Contains(l.paused, id) }

func (l *ledger) hasStopped(id string) bool {
	_, found := l.stopped[id]
	return found
}

func (l *ledger) has(v *guest) bool { return l.hasStopped(v.id()) || l.hasPaused(v.id()) }

func (l *ledger) addPaused(ids []string) {
	l.paused = union(l.paused, ids)
	l.unsaved = true
}

func (l *ledger) addStopped(v *guest) {
	l.stopped[v.id()] = v.volumes
	l.unsaved = true
}

func (l *ledger) removePaused(id string) {
	l.unsaved = l.unsaved || l.hasPaused(id)
	l.paused = slices.DeleteFunc(l.paused, func(other string) bool { return other == id })
}

func (l *ledger) removeStopped(id string) {
	l.unsaved = l.unsaved || l.hasStopped(id)
	delete(l.stopped, id)
}

// keepOnly forgets all guests but those with a sorted list of IDs.
func (l *ledger) keepOnly(ids []string) {
	for _, id := range slices.AppendSeq(slices.Clone(l.paused), maps.Keys(l.stopped)) {
		if _, exists := slices.BinarySearch(ids, id); !exists {
			l.removePaused(id)
			l.removeStopped(id)
		}
	}
}

// save writes any change. After a failure, the next call tries again.
func (l *ledger) save() error {
	if !l.unsaved {
		return nil
	}
	err := errors.Join(l.store.Save(pausedFile, slices.Clone(l.paused)), l.store.Save(stoppedFile, maps.Clone(l.stopped)))
	l.unsaved = err != nil
	return err
}
