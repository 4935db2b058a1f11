package term

import (
	"context"
	"time"
)

type restartKey struct{}

// withTimeout returns the context of a command, which ends with the cause [ErrDeadline]. --timeout
// covers the whole command. The default of a command that waits counts from the last [NoteProgress].
func (a *App) withTimeout(parent context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	if a.Timeout > 0 || usual != WaitTimeout {
		return context.WithTimeoutCause(parent, a.TimeoutOr(usual), ErrDeadline)
	}
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(usual, func() { cancel(ErrDeadline) })
	restart := func() { timer.Reset(usual) }
	return context.WithValue(ctx, restartKey{}, restart), func() {
		timer.Stop()
		cancel(context.Canceled)
	}
}

// NoteProgress restarts [WaitTimeout], because the work that the command waits for has advanced.
func NoteProgress(ctx context.Context) {
	if restart, ok := ctx.Value(restartKey{}).(func()); ok {
		restart()
	}
}
