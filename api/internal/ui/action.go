package ui

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// action is a form without a template of its own. It states what it would do, and does that only while the
// statement is still true.
type action struct {
	task   advice.TaskKind
	path   string // below root; :name is the Cluster of the task, and :id is its ID
	label  string // of the button that leads to it; may have the same two words
	policy string

	// propose reads the state, and changes nothing.
	propose func(ctx context.Context, c *client.Client, t advice.Task) (proposal, error)
}

func actions() []action {
	return []action{
		{advice.TaskAdopt, "/clusters/:name/adopt", "Adopt the storage of :name", "lockstep:clusters:adopt", proposeAdoption},
		{advice.TaskBackupRescue, "/clusters/:name/backup-rescue", "Restore their backups", mayRescue, proposeBackupRescue},
		{advice.TaskComplete, "/clusters/:name/complete", "Complete the failover of :name", mayFailOver, proposeCompletion},
		{advice.TaskPointSettings, "/clusters/:name/point-settings", "Set up recovery points", "lockstep:points:set", proposePointSettings},
		{advice.TaskSettle, "/clusters/:name/settle", "Settle the volumes", "lockstep:clusters:settle", proposeSettling},
		{advice.TaskThaw, "/clusters/:name/thaw", "Thaw :name", "volume:thaw_host", proposeThaw},

		{advice.TaskAccept, "/volumes/:id/accept", "Accept the volume", "lockstep:volumes:accept", proposeAcceptance},
		{advice.TaskForget, "/volumes/:id/forget", "Forget the volume", "lockstep:volumes:forget", proposeForgetting},
		{advice.TaskRetype, "/volumes/:id/retype", "Give it a replicated type", "volume:retype", proposeRetype},
		{advice.TaskVerify, "/volumes/:id/verify", "Verify its replicas", "lockstep:verification:start", proposeVerification},

		{advice.TaskArm, "/auto/:id/arm", "Arm policy :id", mayPause, proposeArming},
		{advice.TaskPause, "/auto/:id/maintenance", "Pause policy :id", mayPause, proposePause},

		{advice.TaskConfirm, "/unconfirmed", "Confirm the volumes", "lockstep:restore", proposeConfirmation},
		{advice.TaskDefaultType, "/default-type", "Replicate new volumes", "volume_extension:type_update", proposeDefaultType},
		{advice.TaskReadmit, "/readmit", "Readmit the hosts", "lockstep:guards:set", proposeReadmission},
		{advice.TaskRemoveNode, "/nodes/:id/remove", "Remove node :id", "lockstep:peers:remove", proposeRemoval},
	}
}

// routes returns the routes of the form, for users who have its policy and some others. The form of a volume
// needs no others, because its owner may open it.
func (a action) routes(h *Handlers, others []string) []web.Route {
	if strings.HasPrefix(a.path, "/volumes/") {
		others = nil
	}
	access := web.Needs(slices.Concat(others, []string{a.policy})...)
	open := func(x *web.Exchange) error {
		return h.askAction(x, a, &filled{Key: uuid.NewString()}, http.StatusOK)
	}
	send := func(x *web.Exchange, values url.Values) error { return h.sendAction(x, a, values) }
	return []web.Route{
		{Method: http.MethodGet, Path: root + a.path, Access: access, Handle: open},
		{Method: http.MethodPost, Path: root + a.path, Access: access, Handle: change(send)},
	}
}

func (a action) pathFor(t advice.Task) string {
	return root + strings.NewReplacer(":name", url.PathEscape(t.Cluster), ":id", url.PathEscape(t.ID)).Replace(a.path)
}

func (a action) labelFor(t advice.Task) string {
	return strings.NewReplacer(":name", t.Cluster, ":id", t.ID).Replace(a.label)
}

// proposal is what an action would do now.
type proposal struct {
	Question string   // without do, it says why there is nothing to do
	Stakes   []string // what a user must know; none may change by itself, as an age would
	Items    []string // what it applies to
	Fields   []field
	Confirm  string // the name that the user must type, if any
	Verb     string // on the button that sends the form
	Back     string // the page that shows the outcome

	unseen any // what else the consent depends on

	// do makes the change. A [client.Error] brings the form back.
	do func(s submission) error
}

// field is an input of a proposal: a text, or a choice if it has options.
type field struct {
	Name, Label, Hint string
	Options           []string
	Several           bool // the options are checkboxes
}

// Seen changes with everything to which a user consents.
func (p proposal) Seen() string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %v", p.Question, p.Stakes, p.Items, p.Confirm, p.unseen))
	return fmt.Sprintf("%x", digest[:12])
}

// Possible reports whether there is something to do.
func (p proposal) Possible() bool { return p.do != nil }

func nothingToDo(back, format string, args ...any) (proposal, error) {
	return proposal{Question: fmt.Sprintf(format, args...), Back: back}, nil
}

// filled is the form of an action, with what its user has filled in.
type filled struct {
	sending
	proposal

	Path   string
	Values url.Values
}

// Text returns the content of a field.
func (f *filled) Text(name string) string { return strings.TrimSpace(f.Values.Get(name)) }

// Chose reports whether the user has chosen an option of a field.
func (f *filled) Chose(name, option string) bool { return slices.Contains(f.Values[name], option) }

// submission is a form that its user has confirmed.
type submission struct {
	*filled

	x   *web.Exchange
	api *client.Client // for a form that makes one request

	// apiFor returns the client for one of several requests, which need keys of their own.
	apiFor func(item string) (*client.Client, error)
}

func taskOf(x *web.Exchange, a action) advice.Task {
	return advice.Task{Kind: a.task, Cluster: x.Param("name"), ID: x.Param("id")}
}

func (h *Handlers) askAction(x *web.Exchange, a action, f *filled, status int) error {
	l, err := h.look(x)
	if err != nil {
		return err
	}
	t := taskOf(x, a)
	if f.proposal, err = a.propose(x.Context(), l.api, t); err != nil {
		return faultOf(err)
	}
	f.Path = a.pathFor(t)

	s := sheet{Title: a.labelFor(t), Say: advice.Sentence{Level: advice.Busy, Text: f.Question}, Body: f}
	if f.Confirm != "" {
		s.Say.Level = advice.Warn
	}
	if !f.Possible() {
		s.Say.Level = advice.Unknown
	}
	if !l.led {
		s.Say.More = l.withoutLeader().Text
	}
	return h.renderForm(x, l, status, "forms/action", s)
}

func (h *Handlers) sendAction(x *web.Exchange, a action, values url.Values) error {
	f := &filled{sending: sendingOf(values), Values: values}
	err := h.carryOut(x, a, f)
	if err == nil {
		return redirect(x, f.Back)
	}
	return f.reopen(x, err, func(status int) error { return h.askAction(x, a, f, status) })
}

func (h *Handlers) carryOut(x *web.Exchange, a action, f *filled) error {
	c, _, err := h.connectFor(x, f.Key, f.Text("reason"))
	if err != nil {
		return err
	}
	if f.proposal, err = a.propose(x.Context(), c, taskOf(x, a)); err != nil {
		return err
	}
	if !f.Possible() || f.Text("seen") != f.Seen() {
		return objection(http.StatusConflict, "The situation has changed since the page showed it. "+
			"If you have sent this form before, it may have been carried out already. This page shows the present state.")
	}
	if f.Confirm != "" {
		if err := confirm(f.Values, f.Confirm); err != nil {
			return err
		}
	}
	if err := f.checkChoices(); err != nil {
		return err
	}

	apiFor := func(item string) (*client.Client, error) {
		key := uuid.NewSHA1(uuid.NameSpaceURL, []byte(f.Key+"/"+item)).String()
		c, _, err := h.connectFor(x, key, f.Text("reason"))
		return c, err
	}
	return f.do(submission{filled: f, x: x, api: c, apiFor: apiFor})
}

// checkChoices returns an objection unless the user has chosen among the options of each choice.
func (f *filled) checkChoices() error {
	for _, choice := range f.Fields {
		chosen := f.Values[choice.Name]
		isUnknown := func(value string) bool { return !slices.Contains(choice.Options, value) }
		if len(choice.Options) > 0 && (len(chosen) == 0 || slices.ContainsFunc(chosen, isUnknown)) {
			return objection(http.StatusBadRequest, "Nothing was done: make a choice under “%s”.", choice.Label)
		}
	}
	return nil
}
