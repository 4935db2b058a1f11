package driverhost

import "context"

type firstTryKey struct{}

// FirstTry reports whether it is certain that no member has made a call for a volume or a
// snapshot before. The driver then need not look for what a lost call has left.
func FirstTry(ctx context.Context) bool {
	first, _ := ctx.Value(firstTryKey{}).(bool) // false without a value
	return first
}

// WithFirstTry returns a context for which [FirstTry] returns first.
func WithFirstTry(ctx context.Context, first bool) context.Context {
	return context.WithValue(ctx, firstTryKey{}, first)
}
