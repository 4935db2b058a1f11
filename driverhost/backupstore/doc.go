// Package backupstore is the contract between a worker and the stores that keep volume backups.
//
// The worker opens a volume or a snapshot as a [Disk], and a [Store] copies from it or to it. A
// transfer from or to the image service gets the same Disk. The stores are in cmd/internal/backups.
package backupstore
