package file

import (
	"encoding/json"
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
}

// recordPartial stores which replicas this round has failed to update. The caller holds the target's lock.
func (p *pair) recordPartial(started time.Time) error {
	data, err := json.Marshal(partialRound{Source: p.src.id, Token: p.token, Started: started, Failed: p.failed})
	if err != nil {
		return err
	}
	return p.dst.replaceFile(p.dst.file(partialFile), append(data, '\n'))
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

// targetRounds is what one target of a part has recorded.
type targetRounds struct {
	target       *site
	lastComplete time.Time
	newest       partialRound
}

// replicaStats describes each replica while some fail, so that those do not hide the state of the others.
// Otherwise it returns nothing, because the lag of a target is then true for all its replicas.
func (d *Driver) replicaStats(parts []part) []driverhost.ReplicaStats {
	var targets []targetRounds
	unreadable := map[string]bool{} // by backend id
	for _, p := range parts {
		source := p.sites[p.home]
		for _, id := range source.peers {
			last, err := d.readTarget(source, p.sites[id])
			if err != nil {
				unreadable[id] = true
				continue
			}
			targets = append(targets, targetRounds{p.sites[id], last.Started, p.sites[id].newestRound(last)})
		}
	}
	if !slices.ContainsFunc(targets, func(t targetRounds) bool { return len(t.newest.Failed) > 0 }) {
		return nil
	}

	var all []driverhost.ReplicaStats
	for _, t := range targets {
		if unreadable[t.target.id] {
			continue // a list without one of the site's groups would understate the loss
		}
		replicas, err := t.replicas()
		if err != nil {
			return nil
		}
		all = append(all, replicas...)
	}
	return all
}

func (t *targetRounds) replicas() ([]driverhost.ReplicaStats, error) {
	names, err := listSet(t.target.file("replicas"))
	if err != nil {
		return nil, err
	}
	for name := range t.newest.Failed {
		names[name] = struct{}{} // its first copy may have failed
	}
	var all []driverhost.ReplicaStats
	for _, name := range slices.Sorted(maps.Keys(names)) {
		id, isVolume := strings.CutPrefix(name, volumePrefix)
		if !isVolume {
			continue
		}
		replica := driverhost.ReplicaStats{
			StorageID: id, BackendID: t.target.id, State: driverhost.ReplicaReplicating, RecoveryPoint: t.newest.Started,
		}
		if problem, failed := t.newest.Failed[name]; failed { //mutant:failed-replica-counts-as-current
			replica.State = driverhost.ReplicaBroken
			replica.RecoveryPoint = t.lastComplete
			replica.Error = problem
		}
		all = append(all, replica)
	}
	return all, nil
}
