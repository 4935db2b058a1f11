// Package disks replicates the disks that Nova keeps itself, while Nova stays their owner.
//
// Nova creates, replaces and deletes these disks without telling anyone, and uses whatever image has the right
// name. So a replica alone proves nothing. Each replicated disk carries a label, which names its generation
// (see [instances.DiskGeneration]) and all disks of its instance. The label reaches the replica after the data.
//
//	label.go       when the disks at a site are complete and current
//	tracker.go     finds the instances that have changed
//	instance.go    brings the storage and the log up to date for one instance
//	flatten.go     copies what disks share with their images, at a limited rate
//	unselected.go  tells the guards which instances they may spare
//	gate.go        checks the labels before the recovery starts an instance at another site
//
// docs/design/disks.md has the argument.
package disks

import "github.com/lockstep-storage/lockstep/driverhost"

// Storage returns the driver of a cluster. Its calls fail unless the cluster is still in the given epoch.
type Storage func(cluster string, epoch uint64) driverhost.DiskReplicator
