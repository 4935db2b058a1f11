//go:build ui

package ui_test

import "testing"

// TestStaleForm leaves the form of a forced failover open until the lost site is back.
func TestStaleForm(t *testing.T) {
	cluster, tokens := start(t)
	tell(t, "staleForm", cluster, tokens, "")
}
