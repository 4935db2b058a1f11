//go:build ui

package ui_test

import "testing"

// TestReusedCookie logs out in one tab. The other tab, on another node, ends, and a copy of the cookie opens
// nothing. Then the nodes die one by one, and the last one logs in and out without a leader.
func TestReusedCookie(t *testing.T) {
	cluster, tokens := start(t)
	tell(t, "sessions", cluster, tokens, "")
}
