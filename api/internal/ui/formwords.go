package ui

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// labels returns what the forms call the fields of the API.
func labels() map[string]string {
	return map[string]string{
		"allow_attached":        "“Allow attached clients”",
		"allow_attached_volume": "“Allow attached clients”",
		"drill_every":           "“Drill every”",
		"group":                 "“Only this group”",
		"keep":                  "“Keep the copies”",
		"leave":                 "“Instances to leave”",
		"lost_hosts":            "“Lost compute hosts”",
		"max_loss":              "“Lose at most (RPO)”",
		"reason":                "“Reason”",
		"sample":                "“Volumes to copy”",
	}
}

// errorInForm says in the words of the forms why a request has failed.
func errorInForm(err error) string {
	if cause := whyUnanswered(err); cause != "" {
		return cause
	}
	message := err.Error()
	if why, ok := errors.AsType[*client.Error](err); ok {
		message = describeRefusal(why, message)
	}

	// A message that begins with a name must keep its spelling.
	if first, _, _ := strings.Cut(message, " "); !strings.ContainsAny(first, "@:") {
		message = capital(message)
	}
	return strings.TrimSuffix(message, ".") + "."
}

// describeRefusal words a refusal for a form, by its cause or its field. Otherwise it returns the API's message.
func describeRefusal(why *client.Error, message string) string {
	if own := describeRescueRefusal(why.Cause, why.Subject); own != "" {
		return own
	}
	switch why.Field {
	case "Idempotency-Key":
		return "This form was sent before with other entries, and that request counts. Look at its result before you send this one"
	case "set_aside":
		return "The quarantined copies have changed since the page showed them; look at them again"
	}

	label, ok := labels()[why.Field]
	if !ok {
		return message
	}
	if why.Violation != "" || why.Code == client.CodeInvalid {
		return "Invalid input for " + label + ": " + cmp.Or(why.Violation, message)
	}
	return message
}

// whyUnanswered is empty unless a request has ended without an answer from the leader. The API's own
// message advises programs, and the client's names the address of [Handlers.connectFor].
func whyUnanswered(err error) string {
	why, answered := errors.AsType[*client.Error](err)
	_, unreachable := errors.AsType[*client.UnreachableError](err)
	switch {
	case answered && why.Temporary() && why.Subject == client.SubjectUnanswered:
		return web.MsgNoLeader
	case unreachable || errors.Is(err, context.DeadlineExceeded):
		return "No leader or member has answered in time."
	}
	return ""
}
