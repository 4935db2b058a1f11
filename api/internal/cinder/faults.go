package cinder

import (
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Settle chooses the status and the words of a fault that leaves them to the surface.
func Settle(f *web.Fault) {
	conflicts := []fsm.Code{
		fsm.ErrConflict, fsm.ErrFailingOver, fsm.ErrFrozen, fsm.ErrDisabled, fsm.ErrHeld, fsm.ErrBehind, fsm.ErrForeign, fsm.ErrAhead,
	}
	switch f.Status = web.StatusOf(f.Code); {
	case slices.Contains(conflicts, f.Code):
		f.Status = http.StatusBadRequest
	case f.Code == fsm.ErrNoSpace:
		f.Status = http.StatusServiceUnavailable
	}
	if f.Status == http.StatusBadRequest {
		f.Message = kit.PrefixInvalid + f.Message
	}
}

// Refuse answers with a fault in the format of Cinder, or of keystonemiddleware for
// authentication errors.
func Refuse(x *web.Exchange, f *web.Fault) {
	if f.Status == http.StatusUnauthorized {
		x.Bytes(f.Status, web.TypeHTML, []byte(f.Message))
		return
	}
	body := map[string]any{"code": f.Status, "message": f.Message}
	if f.Code == fsm.ErrOverQuota { // Cinder tells clients not to retry
		x.Header().Set("Retry-After", "0")
		body["retryAfter"] = "0"
	}
	if f.Status == http.StatusTooManyRequests {
		body["retryAfter"] = x.Header().Get("Retry-After")
	}
	_ = x.JSON(f.Status, map[string]any{nameOf(f.Status): body}) // texts always encode
}

// nameOf returns Cinder's name for an HTTP error status.
func nameOf(status int) string {
	switch status {
	case http.StatusBadRequest:
		return "badRequest"
	case http.StatusForbidden:
		return "forbidden"
	case http.StatusNotFound:
		return "itemNotFound"
	case http.StatusConflict:
		return "conflictingRequest"
	case http.StatusRequestEntityTooLarge, http.StatusTooManyRequests:
		return "overLimit"
	case http.StatusUnsupportedMediaType:
		return "badMediaType"
	case http.StatusServiceUnavailable:
		return "serviceUnavailable"
	default:
		return "computeFault"
	}
}
