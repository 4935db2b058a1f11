//go:build ui

package ui_test

import "testing"

// TestDetails looks at the pages of instances, volumes and drills. The nodes have no Nova, which the pages must say.
func TestDetails(t *testing.T) {
	cluster, tokens := start(t)
	tell(t, "details", cluster, tokens, "")
}
