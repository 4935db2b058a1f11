package file

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// A round copies each volume at another instant. So a replica that equals a point may lack a write that
// came before one which another replica has. Each round therefore looks at the sources once more at its end.

// roundEndFile is in the directory of a target's points, and has a [replicaAtEnd] for each of their volumes.
// Without it, no replica counts as current, so it is not synced.
const roundEndFile = "round-end"

// replicaAtEnd describes a replica at the end of a round.
type replicaAtEnd struct {
	State   fileState `json:"state"`
	Current bool      `json:"current,omitempty"` // it equalled its source after the round's last copy
}

// recordEnd notes which replicas of volumes with points have all writes.
func (p *pair) recordEnd(ctx context.Context) {
	volumes, _ := p.dst.volumesWithPoints()
	if len(volumes) == 0 {
		return
	}
	replicas := make(map[string]replicaAtEnd, len(volumes))
	for _, name := range volumes {
		if state, hole, err := look(p.dst.replica(name)); err == nil {
			replicas[name] = replicaAtEnd{State: state, Current: p.isCurrent(name, state) || (hole && p.sourceIsHole(name))}
		}
	}
	if data, err := json.Marshal(replicas); err == nil {
		_ = p.onTarget(ctx, func(siteState) error { return unsynced().swapFile(p.dst.file(pointsDir, roundEndFile), data) })
	}
}

// isCurrent reports whether a source has not changed since its replica was made equal.
func (p *pair) isCurrent(name string, replica fileState) bool {
	if p.failed[name] != nil {
		return false
	}
	if p.asSeen(name) {
		return true
	}
	now, _, err := look(p.src.place(name))
	l := p.dst.readSeal(name)
	return err == nil && l.intact(replica) && l.Source == now
}

func (p *pair) sourceIsHole(name string) bool {
	_, hole, err := look(p.src.place(name))
	return err == nil && hole
}

// markEarlier marks the promoted replicas as changed that may end before another one which has changed.
func (d *Driver) markEarlier(volumes []pointVolume, found []driverhost.PointVolume) error {
	if !slices.ContainsFunc(found, func(v driverhost.PointVolume) bool { return v.Changed }) {
		return nil
	}
	s := volumes[0].store.site
	promoted := false
	oneSite := true // the rounds of different groups have no order
	for _, v := range volumes {
		st, err := v.store.site.state()
		if err != nil {
			return err
		}
		promoted = promoted || !d.committed(st)
		oneSite = oneSite && v.store.site == s
	}
	if !promoted {
		return nil
	}

	// The record counts only if no volume has changed since.
	var replicas map[string]replicaAtEnd
	data, err := readFile(s.file(pointsDir, roundEndFile))
	holds := oneSite && err == nil && json.Unmarshal(data, &replicas) == nil
	for _, v := range volumes {
		now, _, err := look(v.path())
		holds = holds && err == nil && now.unwrittenSince(replicas[v.store.volume].State)
	}
	for i, v := range volumes {
		found[i].Changed = found[i].Changed || !holds || !replicas[v.store.volume].Current
	}
	return nil
}
