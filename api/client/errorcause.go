package client

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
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
	SubjectNode        = "node"
	SubjectRun         = "run"
	SubjectSchedule    = "backup_schedule"
	SubjectSite        = "site"
	SubjectSnapshot    = "snapshot"
	SubjectVolume      = "volume"
	SubjectVolumeType  = "volume_type"
)

// readCause sets Cause and Subject. It needs Code and Message for the responses of older nodes.
func (e *Error) readCause(header http.Header) {
	e.Cause = header.Get(HeaderErrorCause)
	if e.Cause == "" {
		e.Cause, e.Subject = legacyCause(e.Code, e.Message)
		return
	}
	e.Subject, _ = url.PathUnescape(header.Get(HeaderErrorSubject)) // empty if malformed
}

// legacyCause is the fallback for nodes before 0.5.0, which send no cause. It matches the messages of
// those releases, so it must not follow a later rewording.
func legacyCause(code, message string) (cause, subject string) {
	switch code {
	case CodeNoLeader:
		if strings.HasPrefix(message, "Keystone ") || strings.HasPrefix(message, "Too many tokens") {
			return CodeIdentity, ""
		}
		if strings.Contains(message, "is moving") {
			return CodeMoving, ""
		}
	case CodeFailingOver:
		if match := regexp.MustCompile(`failover ([\w-]+) (of|is) `).FindStringSubmatch(message); match != nil {
			return code, match[1]
		}
	case CodeNotFound:
		return legacyNotFoundCause(message)
	case CodeInvalid:
		return legacyInvalidCause(message)
	}
	return code, ""
}

func legacyNotFoundCause(message string) (cause, subject string) {
	if strings.HasPrefix(message, "There is no route /v1/") {
		return CodeUnknownRoute, ""
	}
	if strings.HasPrefix(message, "Volume type ") {
		return CodeNotFound, SubjectVolumeType
	}
	subjects := map[string]string{
		"policy": SubjectAutoPolicy, "Backup": SubjectBackup, "failover": SubjectFailover,
		"Group": SubjectGroup, "job": SubjectJob, "node": SubjectNode,
		"run": SubjectRun, "Snapshot": SubjectSnapshot, "Volume": SubjectVolume,
	}
	firstWord, _, _ := strings.Cut(message, " ")
	return CodeNotFound, subjects[firstWord]
}

func legacyInvalidCause(message string) (cause, subject string) {
	switch {
	case strings.Contains(message, "policy on-demand"):
		return CodeNeedsMigration, ""
	case strings.Contains(message, "on frozen storage backends"):
		return CodeFrozen, ""
	case strings.Contains(message, "No service found"):
		return CodeNotFound, ""
	}
	match := regexp.MustCompile(`"?([^\s"]+@[^\s"]+)"? is (disabled|frozen)`).FindStringSubmatch(message)
	if match == nil {
		return CodeInvalid, ""
	}
	return match[2], match[1]
}
