//go:build ui

package ui_test

import "testing"

// TestStale checks that no page keeps its colours without news: with a late or missing script, a stream
// that never opens, a node that falls silent, and after a sleep.
func TestStale(t *testing.T) {
	cluster, tokens := start(t)
	tell(t, "stale", cluster, tokens, "")
}
