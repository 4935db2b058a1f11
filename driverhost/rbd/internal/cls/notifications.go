package cls

// The types of notifications that librbd exchanges on an image's header.
const (
	notifyLockReleased   = 1
	notifyHeaderUpdate   = 3
	notifySnapshotRemove = 9
)

// LockReleased returns the notification that an image's exclusive lock is free. A client that waits for it tries again.
func LockReleased() []byte { return encoder{}.structure(encoder{}.uint32(notifyLockReleased)) }

// HeaderUpdate returns the notification that an image's header has changed. librbd only notes that, and
// reads the header during its next request.
func HeaderUpdate() []byte { return encoder{}.structure(encoder{}.uint32(notifyHeaderUpdate)) }

// RefreshRequest returns a notification that librbd answers only after it has read a changed header. It asks
// the owner of the image's lock to remove a snapshot that does not exist.
func RefreshRequest() []byte { return RemovalRequest("lockstep: no such snapshot") }

// RemovalRequest returns the notification that asks the owner of an image's lock to remove a user snapshot.
// In this oldest encoding, the owner answers only when it is done.
func RemovalRequest(snapshot string) []byte {
	return encoder{}.structure(encoder{}.uint32(notifySnapshotRemove).string(snapshot))
}

// IsSuccess reports whether the answer to a request comes from a client that has carried it out.
func IsSuccess(answer []byte) bool {
	var result uint32
	d := &decoder{data: answer}
	d.structure(1, func(d *decoder) { result = d.uint32() })
	return d.err == nil && result == 0
}
