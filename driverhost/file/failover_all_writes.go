package file

import (
	"context"
	"encoding/json"
	"time"
)

// salvagedFile has a [salvaged], for a repeated promotion, which copies nothing. Without it, no volume
// counts as having all writes, so it is not synced.
const salvagedFile = "salvaged"

// salvaged names the volumes of which a forced failover's last copy has every write.
type salvaged struct {
	Failover string          `json:"failover"`
	Epoch    uint64          `json:"epoch"`
	Volumes  map[string]bool `json:"volumes"` // by file name
}

// sourceStates returns the states of the volumes at the old site. It leaves out those whose next write
// might not show: closing a site does not stop a process that has a volume open.
func (p *promotion) sourceStates(ctx context.Context) map[string]fileState {
	states := make(map[string]fileState, len(p.req.Volumes))
	for _, v := range p.req.Volumes {
		if ctx.Err() != nil {
			break
		}
		name := volumePrefix + v.StorageID()
		state, _, err := look(p.from.place(name))
		isRecent := time.Since(time.Unix(0, state.ModTime)) < tick
		if err == nil && (!isRecent || !hasWriter(p.from.place(name))) {
			states[name] = state
		}
	}
	return states
}

// findSalvaged follows the last copies of all parts. A volume has all writes if it was copied, and has
// not been written since before that round. So all such volumes show the same moment.
func (p *promotion) findSalvaged(ctx context.Context) {
	if len(p.copied) == 0 {
		return
	}
	if _, err := p.from.state(); err != nil {
		return
	}
	p.allWrites = make(map[string]bool, len(p.copied))
	for name, now := range p.sourceStates(ctx) {
		if now.unwrittenSince(p.copied[name]) {
			p.allWrites[name] = true
		}
	}
}

// recallSalvaged stores what this call has salvaged, or reads what an earlier one has. The caller holds
// the target's lock.
func (p *promotion) recallSalvaged() {
	path := p.target.file(salvagedFile)
	if p.begun {
		var s salvaged
		data, err := readFile(path)
		if err == nil && json.Unmarshal(data, &s) == nil && s.Failover == p.req.ID && s.Epoch == p.req.Token.Epoch {
			p.allWrites = s.Volumes
		}
		return
	}

	_ = remove(path)
	if len(p.allWrites) == 0 {
		return
	}
	if data, err := json.Marshal(salvaged{Failover: p.req.ID, Epoch: p.req.Token.Epoch, Volumes: p.allWrites}); err == nil {
		_ = unsynced().swapFile(path, data)
	}
}
