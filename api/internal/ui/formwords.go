package ui

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// labels returns what the forms call the fields of the API and the flags of the commands. A flag is
// listed like a field, so --drill-every is drill_every. A flag that selects a choice is listed with its value.
func labels() map[string]string {
	return map[string]string{
		"allow_attached":        "“Allow attached clients”",
		"allow_attached_volume": "“Allow attached clients”",
		"backend_id":            "the site",
		"drill_every":           "“Drill every”",
		"enable":                "“Enable”",
		"group":                 "“Only this group”",
		"hosts_off":             "“All hosts of the former primary are off”",
		"instances":             "“Recover instances”",
		"keep":                  "“Keep the copies”",
		"leave":                 "“Instances to leave”",
		"lost_host":             "“Lost compute hosts”",
		"lost_hosts":            "“Lost compute hosts”",
		"max_loss":              "“Lose at most (RPO)”",
		"project":               "the field for the project",
		"project_id":            "the field for the project",
		"reason":                "“Reason”",
		"recovery newest":       "“Newest writes”",
		"sample":                "“Volumes to copy”",
		"to":                    "“To”",
	}
}

// The parts of a message that [inForm] looks at.
const (
	quotedPattern  = "\"[^\"]*\"|`[^`]*`"
	commandPattern = `\b(?:lockstep|cinder|openstack) [^;]*` // from the program's name to the end of the clause
	flagPattern    = `\B--(?:recovery \w+|[a-z][a-z-]*(?:=\w+)?)`
	fieldPattern   = `[\w@./-]*_[\w@./-]*\w` // with all that can surround it in a name
)

var apiTerm = regexp.MustCompile(strings.Join([]string{quotedPattern, commandPattern, flagPattern, fieldPattern}, "|"))

// inForm replaces the fields and flags in a message by the labels of the forms. It changes neither quoted
// values nor whole commands, and no flag for which the forms have no field.
func inForm(message string) string {
	known := labels()
	return apiTerm.ReplaceAllStringFunc(message, func(term string) string {
		name := strings.ReplaceAll(strings.TrimPrefix(term, "--"), "-", "_")
		return cmp.Or(known[name], term)
	})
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
	message = inForm(message)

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
	if why.Violation != "" {
		return "Invalid input for " + label + ": " + why.Violation
	}

	// [inForm] skips a field whose name is an ordinary word. At the start of a refusal about it, that word is the field.
	if rest, begins := strings.CutPrefix(message, why.Field+" "); begins && why.Code == client.CodeInvalid {
		return label + " " + rest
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
