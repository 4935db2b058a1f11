package web

import (
	"cmp"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Cause tells programs why a request has failed, so that none has to read the message. Its fields
// become Cause and Subject of a [client.Error].
type Cause struct {
	Code    string // empty if the code of the fault says it all
	Subject string // must reveal no more than the message does
}

// WithCause returns the fault of err with a cause.
func WithCause(err error, cause Cause) error {
	f := FaultOf(err)
	f.Cause = cause
	return &f
}

// NotFound returns a fault with status 404 for a kind of object, such as [client.SubjectVolume].
func NotFound(kind, format string, args ...any) error {
	return WithCause(NewFault(http.StatusNotFound, format, args...), Cause{Subject: kind})
}

// ExactCode returns the code of the fault's cause, or else that of the fault.
func (f *Fault) ExactCode() string { return cmp.Or(f.Cause.Code, string(f.Code)) }

// SetCauseHeaders adds the cause of the fault to the headers of its response.
func (f *Fault) SetCauseHeaders(header http.Header) {
	header.Set(client.HeaderErrorCause, f.ExactCode())
	if f.Cause.Subject != "" {
		header.Set(client.HeaderErrorSubject, url.PathEscape(f.Cause.Subject))
	}
}

// subjectOfRefusal returns the object or the kind of object that a refusal is about, or "". It omits a frozen
// cluster, whose name Cinder's message does not reveal to users.
func subjectOfRefusal(r *fsm.Refusal) string {
	if r.Reason == fsm.ClusterDisabled {
		return r.Value
	}
	if r.Code == fsm.ErrFailingOver && len(r.Args) > 0 {
		return r.Args[0]
	}
	if r.Code == fsm.ErrNotFound && r.Field == "node" { // the leader refuses some of these without a reason
		return client.SubjectNode
	}

	missingKinds := map[fsm.Reason]string{
		fsm.AutoNotFound:         client.SubjectAutoPolicy,
		fsm.BackupNotRetained:    client.SubjectDeleted,
		fsm.BackupStoreNotFound:  client.SubjectBackupStore,
		fsm.FailoverNotFound:     client.SubjectFailover,
		fsm.GroupNotFound:        client.SubjectGroup,
		fsm.GuardNotFound:        client.SubjectGuard,
		fsm.JobNotFound:          client.SubjectJob,
		fsm.RunNotFound:          client.SubjectRun,
		fsm.ScheduleNotFound:     client.SubjectSchedule,
		fsm.SiteNotBound:         client.SubjectSite,
		fsm.SnapshotNotFound:     client.SubjectSnapshot,
		fsm.VolumeBackupNotFound: client.SubjectBackup,
		fsm.VolumeNotFound:       client.SubjectVolume,
		fsm.VolumeNotRetained:    client.SubjectDeleted,
		fsm.VolumeTypeNotFound:   client.SubjectVolumeType,
	}
	return missingKinds[r.Reason]
}
