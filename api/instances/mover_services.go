package instances

import (
	"context"
	"errors"
	"time"
)

// ServiceChecker is a [Placer] that can tell cheaply whether the services work on which Nova depends.
type ServiceChecker interface {
	// CheckPlacement returns an error unless Placement answers.
	CheckPlacement(ctx context.Context) error
	// CheckKeystone returns an error unless Keystone answers.
	CheckKeystone(ctx context.Context) error
}

// serviceHealth is the last check of a service, which the servers of a round share.
type serviceHealth struct {
	responsiveness

	probing             chan struct{} // closed when the running probe ends; nil without one
	err                 error
	checkedAt, failedAt time.Time
	slowAt              time.Time // of the last slow answer
	fastestResponse     quickest
}

// serviceCheckInterval is how long the result of a probe is reused.
const serviceCheckInterval = time.Second

// checkService returns when a service last failed, and an error if it still does. A refusal shows that it works.
// It probes at most once in [serviceCheckInterval].
func (w *stepWorker) checkService(ctx context.Context, h *serviceHealth, probe func(context.Context) error) (failedAt time.Time, err error) {
	if probing := h.probing; probing != nil {
		w.unlocked(func() { <-probing })
	} else if time.Since(h.checkedAt) >= serviceCheckInterval {
		w.probeService(ctx, h, probe)
	}
	if h.err == nil || errors.Is(h.err, ErrRefused) {
		return h.failedAt, nil
	}
	h.failedAt = h.checkedAt
	return h.failedAt, h.err
}

func (w *stepWorker) probeService(ctx context.Context, h *serviceHealth, probe func(context.Context) error) {
	began := time.Now()
	h.probing = make(chan struct{})
	_, h.err = readPromptly(ctx, w, &h.responsiveness, func(ctx context.Context) (struct{}, error) { return struct{}{}, probe(ctx) })
	close(h.probing)
	h.probing = nil

	h.checkedAt = time.Now()
	if h.fastestResponse.isSlow(h.took, slowResponse) {
		h.slowAt = began
	}
	if h.err == nil {
		h.fastestResponse.add(h.took)
	}
}

// checkPlacement precedes an evacuation. Nova accepts one without Placement, and then drops it.
func (w *stepWorker) checkPlacement(ctx context.Context) (failedAt time.Time, err error) {
	checker, ok := w.Compute.(ServiceChecker)

	// If the survey could not read Placement, Nova may still reach it. See placementTimeout.
	surveyed := w.capacityErr == nil
	if !ok || !surveyed {
		return time.Time{}, nil
	}
	return w.checkService(ctx, &w.placement, checker.CheckPlacement)
}

// checkServices precedes a reset. Keystone needs its own check: Nova's conductor may be waiting for a
// token, while the APIs still accept this node's token from their caches.
func (w *stepWorker) checkServices(ctx context.Context) (failedAt time.Time, err error) {
	checker, ok := w.Compute.(ServiceChecker)
	if !ok {
		return time.Time{}, nil
	}
	placementFailedAt, err := w.checkPlacement(ctx)
	if err != nil {
		return placementFailedAt, err
	}
	keystoneFailedAt, err := w.checkService(ctx, &w.keystone, checker.CheckKeystone)
	return later(placementFailedAt, keystoneFailedAt), err
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
