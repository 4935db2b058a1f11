package devcluster

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Patience bounds every wait in the tools.
const Patience = time.Minute

// Pace says how often a wait polls, and for how long.
type Pace struct{ Every, For time.Duration }

type hopeless struct{ error }

func (h *hopeless) Unwrap() error { return h.error }

// Hopeless marks an error that Await returns at once, because waiting cannot help.
func Hopeless(err error) error { return &hopeless{err} }

// Await calls check until it returns nil. After Patience it returns the last error from
// check.
func Await(ctx context.Context, what string, check func() error) error {
	return Pace{Every: 20 * time.Millisecond, For: Patience}.Await(ctx, what, check)
}

// Await is like the function [Await], at this pace.
func (p Pace) Await(ctx context.Context, what string, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, p.For)
	defer cancel()
	ticker := time.NewTicker(p.Every)
	defer ticker.Stop()
	for {
		err := check()
		if err == nil {
			return nil
		}
		if end, ok := errors.AsType[*hopeless](err); ok {
			return end.error
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("waited until %s\n got: %w", what, err)
		}
	}
}
