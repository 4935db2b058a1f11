package ui

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
)

// sending is the state of a form that changes something.
type sending struct {
	Key     string // so that a form that is sent twice makes one request
	Problem string // why the last attempt was refused
	NoPlan  string // why the plan is missing, or a part of it
}

// confirmed reports whether the user has typed a name, and otherwise asks for it.
func (s *sending) confirmed(form url.Values, name string) bool {
	err := confirm(form, name)
	if err != nil {
		s.Problem = err.Error()
	}
	return err == nil
}

// confirm returns an objection unless the user has typed a name.
func confirm(form url.Values, name string) error {
	if strings.TrimSpace(form.Get("confirm")) == name {
		return nil
	}
	return objection(http.StatusBadRequest, "Not confirmed, so nothing was done: type %s below.", name)
}

// objection returns a refusal of the page itself, which a form shows like one of the API.
func objection(status int, format string, args ...any) error {
	return &client.Error{Status: status, Message: fmt.Sprintf(format, args...)}
}

// refused prepares the form for another attempt, or returns an error if that cannot help.
func (s *sending) refused(err error) (status int, _ error) {
	why, ok := errors.AsType[*client.Error](err)
	if !ok || why.Status == http.StatusForbidden {
		return 0, faultOf(err)
	}
	if !why.Temporary() { // the key of a definite refusal is used up
		s.Key = uuid.NewString()
	}
	s.Problem = why.Error()
	return why.Status, nil
}
