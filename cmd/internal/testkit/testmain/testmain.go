// Package testmain has what the TestMain functions below cmd share.
package testmain

import (
	"flag"
	"testing"
)

// RunWaitingTests is [testing.M.Run] for a package whose tests mostly wait for nodes and timeouts. It runs
// four of them at once, unless the flag -parallel gives another number.
func RunWaitingTests(m *testing.M) (exitCode int) {
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err) // the package testing defines the flag
	}
	return m.Run()
}
