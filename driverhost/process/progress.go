package process

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// pendingProgress collects, in the driver's process, the calls that have advanced. The answer to
// the next lease renewal takes them to the agent, so progress needs no messages of its own.
type pendingProgress struct {
	mu  sync.Mutex
	ids map[uint64]struct{} // progress ids
}

// track returns the context for the call with a progress id.
func (p *pendingProgress) track(ctx context.Context, id uint64) context.Context {
	return driverhost.WithProgress(ctx, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.ids == nil {
			p.ids = map[uint64]struct{}{}
		}
		p.ids[id] = struct{}{}
	})
}

// take returns the progress ids of the calls that have advanced since the last take.
func (p *pendingProgress) take() []uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	ids := slices.Collect(maps.Keys(p.ids))
	clear(p.ids)
	return ids
}

// progressRelay passes a driver's progress on to the callers in the agent.
type progressRelay struct {
	mu      sync.Mutex
	lastID  uint64
	callers map[uint64]func() // by progress id
}

// register returns a new progress id, whose progress is reported to ctx until unregister.
func (p *progressRelay) register(ctx context.Context) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.callers == nil {
		p.callers = map[uint64]func(){}
	}
	p.lastID++
	p.callers[p.lastID] = func() { driverhost.ReportProgress(ctx) }
	return p.lastID
}

func (p *progressRelay) unregister(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.callers, id)
}

// deliver reports progress to the callers that still wait.
func (p *progressRelay) deliver(ids []uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		if report, waiting := p.callers[id]; waiting {
			report()
		}
	}
}
