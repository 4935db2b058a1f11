package file

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	partialFile = "partial"

	// maxPartialFailures bounds the record. With more failures, the link as a whole counts as broken.
	maxPartialFailures = 1000
)

// partialRound is what a target stores about the last round in which only single replicas failed. All
// others have the writes from before Started. Without the record, every replica counts as being as old
// as the last complete round, so losing it is safe.
type partialRound struct {
	Source  string            `json:"source"` // backend id
	Token   driverhost.Token  `json:"token"`  // token of the source
	Started time.Time         `json:"started"`
	Failed  map[string]string `json:"failed"` // errors by file name

	// RecoveryPoints are those of the failed replicas. One that is missing here is unknown.
	RecoveryPoints map[string]time.Time `json:"recovery_points,omitempty"`

	// BusySince has the failed replicas whose source made no pause, with the first round in a row that found so.
	BusySince map[string]time.Time `json:"busy_since,omitempty"`
}

// replicaError is an error of single replicas. It says nothing against the others.
type replicaError struct{ error }

// Unwrap returns the cause.
func (e replicaError) Unwrap() error { return e.error }

// ofReplicas marks an error as a [replicaError], unless it is nil.
func ofReplicas(err error) error {
	if err == nil {
		return nil
	}
	return replicaError{err}
}

// failsLink reports whether an error concerns more than single replicas.
func failsLink(err error) bool {
	_, isSingle := errors.AsType[replicaError](err)
	return err != nil && !isSingle
}

// onlyFewFailed reports whether the failures of a round are those of single replicas. If all the listed
// volumes fail, the cause is more likely a mount or the target. Writers are no fault of the link, though.
func (p *pair) onlyFewFailed(listed []string) bool {
	volumes := slices.DeleteFunc(slices.Clone(listed), isSnapshot)
	works := func(name string) bool { return p.failed[name] == nil || errors.Is(p.failed[name], errNoPause) }
	return len(p.failed) < maxPartialFailures && (len(volumes) == 0 || slices.ContainsFunc(volumes, works))
}

// recordPartial stores which replicas this round has failed to update. Each keeps the recovery point that
// it had after the last round. The caller holds the target's lock.
func (p *pair) recordPartial(started time.Time, last syncRecord) error {
	if last.Source != p.src.id {
		last = syncRecord{}
	}
	previous := p.dst.newestRound(last)
	p.recorded = partialRound{
		Source: p.src.id, Token: p.token, Started: started,
		Failed: map[string]string{}, RecoveryPoints: map[string]time.Time{}, BusySince: map[string]time.Time{},
	}

	for name, err := range p.failed {
		p.recorded.Failed[name] = outcome(err)
		if point := previous.recoveryPoint(name); !point.IsZero() {
			p.recorded.RecoveryPoints[name] = point
		}
		if errors.Is(err, errNoPause) {
			p.recorded.BusySince[name] = started
			if since, wasBusy := previous.BusySince[name]; wasBusy {
				p.recorded.BusySince[name] = since
			}
		}
	}
	p.blameVolumesOfSnapshots()

	data, err := json.Marshal(p.recorded)
	if err != nil {
		return err
	}
	return p.dst.replaceFile(p.dst.file(partialFile), append(data, '\n'))
}

// blameVolumesOfSnapshots counts a failed snapshot against its volume, because only volumes are reported.
func (p *pair) blameVolumesOfSnapshots() {
	for name, failure := range p.failed {
		if !isSnapshot(name) {
			continue
		}
		m, err := p.src.readSidecar(name)
		volume := volumePrefix + m.Volume
		if err != nil || p.failed[volume] != nil {
			continue // the snapshot is deleted, or the volume has a failure of its own
		}
		p.recorded.Failed[volume] = name + ": " + outcome(failure)
		p.recorded.RecoveryPoints[volume] = p.recorded.Started
	}
}

// newestRound returns a target's partial round if no complete one has followed, and else the complete one.
func (s *site) newestRound(last syncRecord) partialRound {
	complete := partialRound{Started: last.Started}
	if last.Error == "" {
		return complete
	}
	var partial partialRound
	data, err := readFile(s.file(partialFile))
	if err != nil || checkVersion(data) != nil || json.Unmarshal(data, &partial) != nil {
		return complete
	}
	if partial.Source != last.Source || partial.Token != last.Token || !partial.Started.After(last.Started) {
		return complete
	}
	return partial
}

// recoveryPoint returns the time before which a replica has all writes. It is zero if unknown.
func (r *partialRound) recoveryPoint(name string) time.Time {
	if _, failed := r.Failed[name]; failed { //mutant:failed-replica-counts-as-current
		return r.RecoveryPoints[name]
	}
	return r.Started
}

// isBroken reports whether a replica needs an operator. A volume in use misses a round now and then, so
// its replica only lags until it has been busy for longer than grace.
func (r *partialRound) isBroken(name string, grace time.Duration) bool {
	_, failed := r.Failed[name]
	since, isBusy := r.BusySince[name]
	return failed && (!isBusy || r.Started.Sub(since) > grace)
}

// fault returns the errors of the first broken replicas, or nil if none is broken.
func (r *partialRound) fault(grace time.Duration) error {
	var errs firstErrors
	for _, name := range slices.Sorted(maps.Keys(r.Failed)) {
		if r.isBroken(name, grace) {
			errs.add("replicate", name, errors.New(r.Failed[name]))
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return recordedError{errors.Join(errs...)}
}

// summarize returns the oldest recovery point of the replicas that are not broken, and how many
// volumes have a broken one.
func (r *partialRound) summarize(grace time.Duration) (oldest time.Time, broken uint64) {
	oldest = r.Started
	for name := range r.Failed {
		switch point := r.recoveryPoint(name); {
		case isSnapshot(name):
		case r.isBroken(name, grace):
			broken++
		case point.Before(oldest):
			oldest = point
		}
	}
	return oldest, broken
}

// targetRound is the newest round that one target of a part has recorded.
type targetRound struct {
	partialRound

	target *site
}

// replicaStats describes each replica while some fail, so that those do not hide the state of the others.
// Otherwise it returns nothing, because the lag of a target is then true for all its replicas.
func (d *Driver) replicaStats(parts []part) []driverhost.ReplicaStats {
	var targets []targetRound
	unreadable := map[string]bool{} // by backend id
	for _, p := range parts {
		source := p.sites[p.home]
		for _, id := range source.peers {
			last, err := d.readTarget(source, p.sites[id])
			if err != nil {
				unreadable[id] = true
				continue
			}
			targets = append(targets, targetRound{p.sites[id].newestRound(last), p.sites[id]})
		}
	}
	if !slices.ContainsFunc(targets, func(t targetRound) bool { return len(t.Failed) > 0 }) {
		return nil
	}

	var all []driverhost.ReplicaStats
	for _, t := range targets {
		if unreadable[t.target.id] {
			continue // a list without one of the site's groups would understate the loss
		}
		replicas, err := t.replicas(d.busyGrace())
		if err != nil {
			return nil
		}
		all = append(all, replicas...)
	}
	return all
}

func (t *targetRound) replicas(grace time.Duration) ([]driverhost.ReplicaStats, error) {
	present, err := listSet(t.target.file("replicas"))
	if err != nil {
		return nil, err
	}

	names := maps.Clone(present)
	for name := range t.Failed {
		names[name] = struct{}{} // its first copy may have failed
	}

	var all []driverhost.ReplicaStats
	for _, name := range slices.Sorted(maps.Keys(names)) {
		id, isVolume := strings.CutPrefix(name, volumePrefix)
		if !isVolume {
			continue
		}

		replica := driverhost.ReplicaStats{StorageID: id, BackendID: t.target.id, State: driverhost.ReplicaReplicating}
		if _, exists := present[name]; exists {
			replica.RecoveryPoint = t.recoveryPoint(name)
		}
		if t.isBroken(name, grace) {
			replica.State = driverhost.ReplicaBroken
			replica.Error = t.Failed[name]
		} else if replica.RecoveryPoint.IsZero() {
			replica.State = driverhost.ReplicaSyncing
		}
		all = append(all, replica)
	}
	return all, nil
}
