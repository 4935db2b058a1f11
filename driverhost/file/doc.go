// Package file is a storage driver whose sites are directories, on a local disk or on
// NFS. It is the default driver of a new deployment, and a complete one. Volumes are
// sparse raw files, and replication copies changed blocks to every other site. Promotion
// turns the replicas at a site into its volumes. A durable token at each site rejects
// calls from an earlier epoch.
//
// A site has this layout:
//
//	lock             held by every mutating call
//	token            the fencing token and the role of the site
//	journal          one JSON line per mutating call, in the order in which they took effect
//	volumes/         volume-<id>, writable at the active site
//	snapshots/       snapshot-<id>, complete copies
//	copying/         volumes and snapshots that are being copied
//	frozen/          volume-<id>.<job>, copies of attached volumes that a backup reads
//	meta/            one sidecar per volume and snapshot
//	import/          files to adopt, and volumes that were released
//	retyped          rewritten when volumes start or stop being replicated
//	deleted/<site>/  notes of deletions that the other site has yet to repeat
//	released/<site>/ notes of releases, likewise
//	replicas/        complete copies that replication brought, not in use
//	maps/            the block checksums of each replica
//	seals/           which file matched each map, and where its data come from
//	doubted          rewritten when a drill finds a damaged replica
//	reopened         the tokens under which the site was opened again
//	owners/          the new owner of each transferred volume
//	aside/           copies with data of their own, until an operator discards them
//	held/            former volumes that a process still has open for writing
//	staging/         unfinished copies, and deltas to apply
//	drills/          writable copies of replicas, until their drill ends
//	points/          the recovery points of each volume: block maps, and the blocks that they share
//	salvaged         the volumes of which the last forced failover has copied every write
//	replication      lock: one process at a time replicates to this site
//	reserve          space for tokens and journal lines on a full file system
//	reserve.files/   empty files that hold inodes for the same purpose
//	round            the round of replication that changed the replicas last
//	synced           when the last complete round of replication started
//	partial          the last round in which only single replicas failed, and their errors
//	hold-promotions  only in tests and rehearsals: see [HoldFile]
//
// Replication also copies the snapshots of replicated volumes. A snapshot shares no
// blocks with its volume, neither on disk nor in transfer.
//
// The driver reads files while others write to them. A copy counts only if it is
// crash-consistent, which takes a reflink or a pause in the writes. DESIGN.md has the proofs.
//
// The package needs Linux.
//
// # Subjects
//
// The name of a file begins with its subject:
//
//	driver    configuration, and the frame of every call
//	volume    volumes, snapshots, images and blocks at the active site
//	adopt_    adopting and releasing files
//	replica_  the rounds of replication
//	point     recovery points, and their replication
//	failover  demotion, promotion and drills
//	site      a site's layout, token, journal and reports
//	disk_     files that survive power loss, a full disk and hostile links; copies of files in use
package file
