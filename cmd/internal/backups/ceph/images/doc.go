// Package images is the part of the Ceph store that needs librbd, and the build tag ceph.
//
// A chain of backups is one image, with a snapshot backup.ID.snap.TIME for each. The object
// backup.ID.meta has the volume's metadata, which is written last. Its omap has Lockstep's checksums:
// Cinder ignores them there, and deletes them with the backup.
package images
