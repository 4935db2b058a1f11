package web

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Read returns the body of the request. Later calls return the same bytes.
func (x *Exchange) Read() ([]byte, error) {
	if x.content != nil {
		return x.content, nil
	}

	x.chooseBudget()
	rc := http.NewResponseController(x.ResponseWriter)
	_ = rc.SetReadDeadline(time.Now().Add(x.mw.Timeout))
	if x.Request.ContentLength > x.MaxBody {
		return nil, &http.MaxBytesError{Limit: x.MaxBody}
	}

	raw, err := x.readShared(http.MaxBytesReader(x.ResponseWriter, x.Request.Body, x.MaxBody))
	if f, ok := errors.AsType[*Fault](err); ok {
		return nil, f
	}
	if _, tooBig := errors.AsType[*http.MaxBytesError](err); err != nil && !tooBig {
		return nil, BadRequest("The request body could not be read: %v", err)
	}
	if err == nil {
		// The body is complete. The deadline would now only abort a request that waits
		// for a change.
		_ = rc.SetReadDeadline(time.Time{})
		x.content = raw
	}
	return raw, err
}

// readShared reads all of r. It charges the shared byte budget as data arrives, so a
// client that announces a large body and sends nothing uses little.
func (x *Exchange) readShared(r io.Reader) (raw []byte, err error) {
	for {
		if len(raw) == cap(raw) {
			step := max(bodyStep, cap(raw))
			if err := x.hold(x.bodies, int64(step)); err != nil { //mutant:bodies-without-bound
				return nil, err
			}
			raw = append(make([]byte, 0, cap(raw)+step), raw...)
		}
		n, err := r.Read(raw[len(raw):cap(raw)])
		raw = raw[:len(raw)+n]
		if errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return raw, nil
		}
		if err != nil {
			return raw, err
		}
	}
}

// Body returns the JSON object in the request's body.
func (x *Exchange) Body() (Object, error) {
	raw, err := x.Read()
	if err != nil {
		return nil, err
	}
	if len(raw) == 0 {
		return nil, BadRequest(MsgMalformed)
	}
	if err := x.checkType(); err != nil {
		return nil, err
	}

	if x.object != nil {
		return x.object, nil
	}
	if !utf8.Valid(raw) {
		return nil, BadRequest(msgBody)
	}

	x.raw = bytes.TrimSpace(raw)
	switch err := json.Unmarshal(raw, &x.object); {
	case err == nil && x.object != nil:
		return x.object, nil
	case json.Valid(raw):
		return nil, SchemaFault("", x.raw, PyRepr(x.raw)+" is not of type 'object'")
	}
	return nil, BadRequest(msgBody)
}

// typeVolume is OpenStack's alternative content type for JSON.
const typeVolume = "application/vnd.openstack.volume+json"

// checkType rejects a body whose content type is not JSON.
func (x *Exchange) checkType() error {
	given, ok := x.Request.Header["Content-Type"]
	switch {
	case ok:
	case x.NeedsType:
		return BadRequest(MsgMalformed)
	default:
		return nil
	}
	media, _, _ := strings.Cut(given[0], ";")
	media = strings.TrimSpace(media)
	if media != TypeJSON && media != typeVolume {
		return &Fault{
			Status: http.StatusUnsupportedMediaType, Code: fsm.ErrInvalid, Message: "Unsupported Content-Type",
			Field: "Content-Type", Value: Cut(given[0]), Allowed: []string{TypeJSON},
		}
	}
	return nil
}

// Action returns the body of an action request and the name of the action. It checks the
// name first and treats a missing body as one that names no action.
func (x *Exchange) Action() (name string, body Object, err error) {
	raw, err := x.Read()
	if err != nil {
		return "", nil, err
	}
	if _, typed := x.Request.Header["Content-Type"]; len(raw) == 0 || !typed {
		return "", nil, NoAction("None")
	}
	var list []json.RawMessage
	isList := json.Unmarshal(raw, &list) == nil && list != nil
	body, err = x.Body()
	switch {
	case err != nil && json.Valid(raw) && x.checkType() == nil && (!isList || len(list) > 0):
		return "", nil, NewFault(http.StatusNotFound, MsgNoResource)
	case err != nil && isList, err == nil && len(body) != 1:
		return "", nil, BadRequest(msgBody)
	}
	return body.Only(), body, err
}

// NoAction returns the error for an unknown action.
func NoAction(name string) error {
	return BadRequest("There is no such action: %s. Verify the request body and Content-Type header and try again.", Cut(name))
}
