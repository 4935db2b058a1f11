package client

import (
	"cmp"
	"net/http"
	"net/url"
)

// Headers of an error response. Cinder's error body has only a message, so both APIs send these
// facts beside the body.
const (
	HeaderErrorCause   = "X-Lockstep-Error-Cause"
	HeaderErrorSubject = "X-Lockstep-Error-Subject" // percent-encoded
)

// Further values of [Error].Cause, which can also be any value of [Error].Code.
const (
	CodeFrozen   = "frozen"
	CodeDisabled = "disabled"
	CodeHeld     = "held"

	CodeNeedsMigration = "needs_migration" // a retype must copy the volume, and its migration policy forbids that
	CodeNoService      = "no_service"      // a cluster would fit, but has no service that is up and enabled
	CodeUnknownRoute   = "unknown_route"   // the node's release lacks the route
	CodeOwnerUnknown   = "owner_unknown"   // a rescue must name the project of a lost copy
	CodeOwnerDiffers   = "owner_differs"   // a rescue names another project than that of a lost copy
)

// Values of [Error].Subject for [CodeNotFound]: the kind of object that is missing.
const (
	SubjectAutoPolicy  = "auto_policy"
	SubjectBackup      = "backup"
	SubjectBackupStore = "backup_store"
	SubjectDeleted     = "deleted" // a retained volume or backup
	SubjectFailover    = "failover"
	SubjectGroup       = "group"
	SubjectGuard       = "guard"
	SubjectJob         = "job"
	SubjectLostCopy    = "lost_copy"
	SubjectNode        = "node"
	SubjectRun         = "run"
	SubjectSchedule    = "backup_schedule"
	SubjectSite        = "site"
	SubjectSnapshot    = "snapshot"
	SubjectVolume      = "volume"
	SubjectVolumeType  = "volume_type"
)

// SubjectUnanswered is the [Error].Subject of a request that no leader has answered, and that may still take effect.
// [CodeNoLeader] alone does not tell that, because it is also the code of other refusals with the status 503.
const SubjectUnanswered = "unanswered"

// readCause sets Cause and Subject. A response without a cause, such as that of a proxy, has Code as its cause.
func (e *Error) readCause(header http.Header) {
	e.Cause = cmp.Or(header.Get(HeaderErrorCause), e.Code)
	e.Subject, _ = url.PathUnescape(header.Get(HeaderErrorSubject)) // empty if malformed
}
