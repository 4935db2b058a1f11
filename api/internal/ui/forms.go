package ui

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// form asks for one change of a cluster.
type form struct {
	name           string // of its template, and the end of its path
	toOpen, toSend string // policies

	// show returns the page. Its Body becomes [entry.Own].
	show func(ctx context.Context, l *look, e *entry) sheet

	// send makes the change, and returns the page that shows its outcome. A [client.Error] brings the form back.
	send func(ctx context.Context, c *client.Client, e *entry) (path string, err error)
}

func forms() []form {
	return []form{
		{name: "enable", toOpen: mayEnable, toSend: mayEnable, show: askEnable, send: sendEnable},
		{name: "lost-writes", toOpen: mayListLost, toSend: mayRescue, show: askRescue, send: sendRescue},
		{name: "reprotect", toOpen: mayReprotect, toSend: mayReprotect, show: askReprotect, send: sendReprotect},
		{name: "drill", toOpen: mayDrill, toSend: mayDrill, show: askDrill, send: sendDrill},
		{name: "promise", toOpen: mayPromise, toSend: mayPromise, show: askPromise, send: sendPromise},
	}
}

func (f form) template() string { return "forms/" + f.name }

// entry is a form with what its user has filled in.
type entry struct {
	sending

	Cluster client.Cluster
	Values  url.Values
	Own     any // what only this form shows
}

// Back returns the path of the cluster's page.
func (e *entry) Back() string { return clusterPath(e.Cluster.Name) }

// Text returns the content of a field.
func (e *entry) Text(field string) string { return strings.TrimSpace(e.Values.Get(field)) }

// shownPrefix begins the name of the hidden field that holds what a field showed when its form was opened.
const shownPrefix = "shown_"

// prefill gives a new form the present settings. A form that comes back keeps what was typed. The template must
// include "shown", so that [entry.applyEdits] can tell what the user has changed.
func (e *entry) prefill(settings url.Values) {
	if e.Problem != "" {
		return
	}
	e.Values = url.Values{}
	for field := range settings {
		e.Values.Set(field, settings.Get(field))
		e.Values.Set(shownPrefix+field, settings.Get(field))
	}
}

// Shown returns the hidden fields of [entry.prefill] by name.
func (e *entry) Shown() map[string]string {
	hidden := map[string]string{}
	for name := range e.Values {
		if strings.HasPrefix(name, shownPrefix) {
			hidden[name] = e.Values.Get(name)
		}
	}
	return hidden
}

// edited reports whether the user has changed a field since [entry.prefill].
func (e *entry) edited(field string) bool { return e.Text(field) != e.Text(shownPrefix+field) }

// applyEdits returns the present settings with the user's changes. So a form that was left open does not undo
// what someone else has set meanwhile.
func (e *entry) applyEdits(settings url.Values) url.Values {
	merged := maps.Clone(settings)
	for field := range settings {
		if e.edited(field) {
			merged.Set(field, e.Text(field))
		}
	}
	return merged
}

// sample returns the number of volumes that a drill copies, or 0 for all.
func (e *entry) sample() (int, error) {
	text := e.Text("sample")
	if text == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, objection(http.StatusBadRequest, "The sample %q must be a number from 1 on. Leave it empty for all volumes.", web.Cut(text))
	}
	return n, nil
}

// question returns a page whose headline asks.
func question(title, format string, args ...any) sheet {
	return sheet{Title: title, Say: advice.Sentence{Level: advice.Busy, Text: fmt.Sprintf(format, args...)}}
}

// openForm returns the handler of GET /ui/clusters/{name}/{form}.
func (h *Handlers) openForm(f form) web.Handler {
	return func(x *web.Exchange) error {
		return h.ask(x, f, &entry{Key: uuid.NewString(), Values: x.Query}, http.StatusOK)
	}
}

func (h *Handlers) ask(x *web.Exchange, f form, e *entry, status int) error {
	l, err := h.look(x)
	if err != nil {
		return err
	}
	if e.Cluster, err = l.cluster(x.Param("name")); err != nil {
		return err
	}
	e.Situation = cmp.Or(e.Situation, e.Cluster.Situation)
	s := f.show(x.Context(), l, e)
	e.Own, s.Body = s.Body, e
	return h.renderForm(x, l, status, f.template(), s)
}

// sendForm returns the handler of POST /ui/clusters/{name}/{form}.
func (h *Handlers) sendForm(f form) web.Handler {
	return change(func(x *web.Exchange, values url.Values) error {
		e := &entry{sending: sendingOf(values), Values: values}
		path, err := h.submit(x, f, e)
		if err == nil {
			return redirect(x, path)
		}
		return e.reopen(x, err, func(status int) error { return h.ask(x, f, e, status) })
	})
}

func (h *Handlers) submit(x *web.Exchange, f form, e *entry) (path string, err error) {
	c, _, err := h.connectFor(x, e.Key, e.Text("reason"))
	if err != nil {
		return "", err
	}
	if e.Cluster, err = c.Cluster(x.Context(), x.Param("name")); err != nil {
		return "", err
	}
	return f.send(x.Context(), c, e)
}
