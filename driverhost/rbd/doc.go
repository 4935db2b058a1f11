// Package rbd is a storage driver for Ceph: volumes are RBD images, and rbd-mirror
// replicates them between two clusters.
//
// Only files with the build tag ceph import go-ceph, which needs cgo and librbd. Without
// the tag, the package can read its options and nothing else. Build with -tags=ceph,pacific: the
// second tag makes go-ceph leave out the functions that Ceph 16 lacks.
//
// # Terms
//
// A site is one Ceph cluster. At the active site, a replicated volume's image is primary. Its replica at
// the other site is non-primary, and so read-only. A failover demotes the former, and promotes the latter.
//
//   - A token orders the calls of all members. A site refuses a lower one than it has seen ([pool.admitToken]).
//   - A site is open from its promotion until it is fenced ([siteRecord]).
//   - A mark is image metadata whose arrival shows that a replica has all earlier writes ([markKey]).
//   - The [roster] lists the images that Lockstep has made primary at a site. A stray is an image that
//     someone else has demoted or promoted ([wasSwitchedByHand]).
//   - A quarantined image may have unreplicated writes, and is kept until an operator discards it.
//
// # When an image counts as writable
//
// A failover reports a volume as failed over only if all of this is true at the target:
//
//  1. The site has admitted the failover's token ([poolPromotion.raiseToken]).
//  2. The image is primary. Either it was already, or it was promoted without force after its last writes
//     had arrived ([poolPromotion.unforcedPromotion]), or a forced failover has promoted its newest
//     complete state ([poolPromotion.forcePromoteAll]). The one exception is an unmirrored image that
//     never left the target ([poolPromotion.promoteOne]).
//  3. The image has at least the size of its volume, and the driver has taken and released its exclusive
//     lock ([poolPromotion.verifyWritable]).
//
// Other calls, such as Find and InitializeConnection, do not take the lock, because a server may hold it.
// For them an image is writable if it is primary or not mirrored.
//
// # Calls that cannot be cancelled
//
// No call of librados or librbd can be cancelled. When the context of a driver call ends:
//
//   - a read returns at once. What librados still does for it changes nothing.
//   - a change returns when the running call of librbd has ended, and begins no other one.
//     If the cluster does not answer, that takes up to [operationTimeout].
//
// So a driver that hangs can outlive the lease of its service. The kernel then ends its
// process (see package process), and the token in the pool and Ceph's blocklist stop what
// was already on its way.
package rbd
