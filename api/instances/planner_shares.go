package instances

import (
	"context"
	"errors"
	"sync/atomic"
)

// ShareChecker is a [Compute] whose servers may have Manila shares. Nova refuses to move such a server.
type ShareChecker interface {
	// HasShares returns [errors.ErrUnsupported] if no server of the cloud can have a share.
	HasShares(ctx context.Context, server string) (bool, error)
}

// checkShares marks the servers that have shares, and warns if it could not ask for all.
func (p *planner) checkShares(ctx context.Context, all []*Server) {
	checker, ok := p.nova.(ShareChecker)
	if !ok || (p.Forced && !p.dryRun) { // the servers are down, so the mover asks only after a refusal
		return
	}

	ctx, cancel := context.WithTimeout(ctx, p.reuse.timeout())
	defer cancel()
	var unsupported, incomplete atomic.Bool
	forEachParallel(all, func(s *Server) {
		if s.State == Deleted || s.sharesChecked || unsupported.Load() {
			return
		}

		var err error
		s.hasShares, err = p.reuse.shares.one(s.ID, p.reuse.maxShareAge, func() (bool, error) { return checker.HasShares(ctx, s.ID) })
		if s.hasShares { // its owner may be about to detach it
			p.reuse.shares.forget(s.ID)
		}
		s.sharesChecked = err == nil
		if errors.Is(err, errors.ErrUnsupported) {
			unsupported.Store(true)
		} else if err != nil {
			incomplete.Store(true)
		}
	})

	if incomplete.Load() {
		p.warnings = append(p.warnings, newWarning(warnShares, "Nova has not listed the Manila shares of every instance"))
	}
}

// hasShares reports whether a server is known to have a share.
func (p *planner) hasShares(ctx context.Context, server string) bool {
	checker, ok := p.nova.(ShareChecker)
	if !ok {
		return false
	}
	found, err := checker.HasShares(ctx, server)
	return err == nil && found
}

func shareBlocker() Note {
	return Note{"share", "Nova does not move an instance with a Manila share: " +
		"have its owner detach the share while its host works, and mount it from inside the guest"}
}
