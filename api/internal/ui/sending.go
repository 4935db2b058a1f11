package ui

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// sending is the state of a form that changes something.
type sending struct {
	Key     string // so that a form that is sent twice makes one request
	Problem string // why the last attempt was refused
	NoPlan  string // why the plan is missing, or a part of it

	// Situation is that of the cluster when the form was opened. Only a refusal that tells the user
	// of the change replaces it. A plan that the page reloads has its own, and a request must fit both.
	Situation string

	outdated bool      // the last attempt was refused because the situation has changed
	expires  time.Time // until when the last attempt may begin a failover or a run; zero if it cannot, or has no limit
}

// sendingOf returns the state that a submitted form carries.
func sendingOf(form url.Values) sending {
	s := sending{Key: form.Get("key")}
	for _, shown := range form["situation"] {
		s.Situation = advice.BothSituations(s.Situation, shown)
	}
	return s
}

// checkUnseen refuses a form without a situation, which no node would check, if its cluster is healthy.
func (s *sending) checkUnseen(ctx context.Context, c *client.Client, cluster string) error {
	if s.Situation != "" {
		return nil
	}
	cl, err := c.Cluster(ctx, cluster)
	if err != nil {
		return err
	}
	return advice.Outdated(advice.WhyUnseen(cl))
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

// outdatedObjection is an objection to a form that no longer shows what it would do.
func outdatedObjection(format string, args ...any) error {
	return advice.Outdated(fmt.Sprintf(format, args...))
}

// mayHaveBegun notes that the request which has just ended can begin a failover or a run (G20).
func (s *sending) mayHaveBegun() {
	s.expires = time.Now().Add(web.RequestExpiry)
}

// reopen answers a request that has failed with its form, which ask shows. Without a leader the request
// has used up its time, so the form gets time of its own.
func (s *sending) reopen(x *web.Exchange, failure error, ask func(status int) error) error {
	status, err := s.refused(failure)
	if err != nil {
		return err
	}
	return x.Outlast(patience, func(func() bool) error { return ask(status) })
}

// refused prepares the form for another attempt, or returns an error if that cannot help.
func (s *sending) refused(err error) (status int, _ error) {
	if cause := whyUnanswered(err); cause != "" {
		s.Problem = cause + s.unknownOutcome()
		return http.StatusServiceUnavailable, nil
	}
	why, ok := errors.AsType[*client.Error](err)
	if !ok || why.Status == http.StatusForbidden {
		return 0, faultOf(err)
	}
	if !why.Temporary() { // the key of a definite refusal is used up
		s.Key = uuid.NewString()
	}
	s.Problem = errorInForm(err)
	s.outdated = client.Outdated(err)
	if s.outdated {
		s.Situation = ""
		s.Problem += " Nothing was done."
	}
	return why.Status, nil
}

// unknownOutcome tells a user what to do about a request that may or may not have been committed.
func (s *sending) unknownOutcome() string {
	until := ""
	if !s.expires.IsZero() {
		until = " until " + s.expires.UTC().Format(time.TimeOnly) + " UTC"
	}
	return " The request may still take effect" + until + ". Your entries are kept, and it is safe to send them again."
}
