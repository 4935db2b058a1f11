// Package cephcost says what the Ceph driver's comparisons count as, in bytes of the verification rate.
// It needs no Ceph, so simulations of the verification schedule use the same figures.
package cephcost

const (
	// Stat is the work of asking both sites for the version of one object.
	Stat = 32 << 10
	// Call is the work of the requests that each call makes for the headers, snapshots and object maps.
	Call = 48 * Stat
	// SweptObjects is how many further objects each quick pass asks about, in turn.
	SweptObjects = 32
)
