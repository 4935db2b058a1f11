// Package instances measures instance recovery in a large cloud. Its tests run the real mover and state machine
// against a stand-in for Nova, in simulated time.
//
// make bench-instances also compiles the files nova_test.go, site_test.go and measure_test.go within an earlier
// release, so they may use only names which that release has.
package instances
