package ui

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
)

// copiesPath returns the page with only the copies of a subject, which a deleted instance or volume has too.
func copiesPath(subject string) string { return recordPath("copies", subject) }

func keptWritesPath(cluster string) string { return clusterPath(cluster) + "/kept-writes" }

// copyRoutes returns the routes of the pages that list copies, and of the forms that use one.
func (h *Handlers) copyRoutes() []web.Route {
	const (
		get     = http.MethodGet
		mayList = "volume:get_all"
	)
	routes := []web.Route{
		{Method: get, Path: root + "/copies/:id", Access: web.Needs(mayList), Waits: true, Handle: h.showCopies},
		{Method: get, Path: root + "/copies/:id/at", Access: web.Needs(mayList, mayListPoints), Handle: chooseTime},
		{Method: get, Path: root + "/clusters/:name/kept-writes", Access: web.Needs(append(lookPolicies(), mayListPoints)...), Handle: h.showKeptWrites},
	}
	for _, f := range copyForms() {
		routes = append(routes, f.routes(h, mayList)...)
	}
	return routes
}

// showCopies answers GET /ui/copies/{id}.
func (h *Handlers) showCopies(x *web.Exchange) error {
	return x.Within(patience, func() error {
		l, err := h.look(x)
		if err != nil {
			return err
		}
		list, err := l.listCopies(x, x.Param("id"))
		if err != nil {
			return err
		}

		name := cmp.Or(strings.TrimSpace(list.Name), list.Subject)
		all := l.copySection(list)
		s := sheet{Title: "Copies of " + name, Here: root + "/volumes", Body: all, Inner: all.buttons()}
		s.Say = advice.Sentence{Level: advice.Busy, Text: "Which copy of " + name + " do you need?"}
		if !l.led {
			s.Say = l.withoutLeader()
		}
		return h.renderReport(x, l, "copies", s)
	})
}

func (l *look) listCopies(x *web.Exchange, subject string) (list client.CopyList, err error) {
	err = l.patiently(func(api *client.Client) (err error) {
		list, err = api.Copies(x.Context(), subject)
		return err
	})
	return list, err
}

// copiesOf returns the section for the page of an instance or a volume. If that fails, the rest of the page still shows.
func (l *look) copiesOf(x *web.Exchange, subject string) section {
	list, err := l.listCopies(x, subject)
	s := l.copySection(list)

	// An instance without a volume is unknown to the list.
	if fault, ok := errors.AsType[*web.Fault](err); err != nil && (!ok || fault.Status != http.StatusNotFound) {
		s.Empty = ""
		s.Problems = []string{"The copies could not be read: " + err.Error()}
	}
	return s
}

func (l *look) copySection(list client.CopyList) section {
	s := section{ID: "copies", Title: "Copies", Total: list.Total, Problems: copies.Omissions(list), Beyond: "lockstep copies " + list.Subject}
	if len(list.Unread) == 0 {
		s.Empty = "There is no recovery point, snapshot or backup."
	}

	var clusters []string
	for _, h := range list.Histories {
		s.Problems = append(s.Problems, copies.Warnings(h)...)
		if r := h.Rollback; r != nil && len(r.Remaining) > 0 {
			finish := l.copyButton(client.ActionRestorePoint, list.Subject, client.Copy{Set: h.Set, ID: r.Point})
			finish.Label = "Finish the restore"
			s.Buttons = append(s.Buttons, *finish)
		}
		if slices.Contains(clusters, h.Cluster) {
			continue
		}
		clusters = append(clusters, h.Cluster)
		if h.History == client.PointHistoryOff {
			s.Notes = append(s.Notes, copies.HistoryOff(h.Cluster))
		}
		s.Buttons = append(s.Buttons, *l.actionButton(advice.TaskPointSettings.In(h.Cluster)))
		if slices.ContainsFunc(list.Copies, func(c client.Copy) bool { return c.Kind == client.CopyKeptWrites && c.Cluster == h.Cluster }) {
			s.Buttons = append(s.Buttons, button{Label: "All kept writes of " + h.Cluster, URL: keptWritesPath(h.Cluster), Page: true})
		}
	}

	var rows []item
	for _, c := range list.Copies {
		rows = append(rows, l.copyRow(list.Subject, c))
		if c.Kind == client.CopyPoint && l.allowed(mayRestorePoint, mayCopyPoint) == nil {
			s.TimeForm = copiesPath(list.Subject) + "/at"
		}
	}
	return s.filled(rows, 2*openRows)
}

func (l *look) copyRow(subject string, c client.Copy) item {
	levels := map[client.CopyState]advice.Level{client.CopyBusy: advice.Busy, client.CopyUnconfirmed: advice.Warn, client.CopyUnusable: advice.Bad}
	row := item{
		Say:  advice.Sentence{Level: levels[c.State], Text: copies.Kind(c.Kind), More: "of " + copies.Disks(c)},
		Name: moment(c.At), Detail: copies.ID(c), Note: "stays " + copies.End(c),
	}
	if place := copies.Place(c); place != "" {
		row.Say.More += ", at " + place
	}
	if remarks := copies.Remarks(c); remarks != "" {
		row.Note += "; " + remarks
	}
	for _, action := range c.Actions {
		if b := l.copyButton(action, subject, c); b != nil {
			row.Buttons = append(row.Buttons, *b)
		}
	}
	return row
}

// copyButton returns the button for an action on a copy, or nil for an unknown action.
func (l *look) copyButton(action client.CopyAction, subject string, c client.Copy) *button {
	label := copies.WayOf(action, c).Label
	if action == client.ActionRescue {
		query := url.Values{"site": {c.Sites[0]}, "find": {c.ID}}
		return l.button(label, mayRescue, clusterPath(c.Cluster)+"/lost-writes?"+query.Encode())
	}
	for _, f := range copyForms() {
		if f.action == action {
			return l.button(label, f.policy, copyFormPath(cmp.Or(c.Set, subject), action, c.ID))
		}
	}
	return nil
}

// showKeptWrites answers GET /ui/clusters/{name}/kept-writes.
func (h *Handlers) showKeptWrites(x *web.Exchange) error {
	l, err := h.look(x)
	if err != nil {
		return err
	}
	status, err := l.api.PointStatus(x.Context(), x.Param("name"))
	if err != nil {
		return faultOf(err)
	}

	var rows []item
	for _, p := range status.Kept.Points[:min(len(status.Kept.Points), openRows+foldedRows)] {
		rows = append(rows, item{
			Say:  advice.Sentence{Text: copies.Kind(client.CopyKeptWrites), More: "the data of " + moment(p.At)},
			Name: cmp.Or(status.NameOf(p.Set), p.Set), Link: copiesPath(p.Set), Detail: copies.ShortPointID(p.ID),
		})
	}
	kept := section{
		ID: "kept", Title: "Kept writes", Total: status.Kept.Count, Empty: "No writes are kept.",
		Beyond: "lockstep points status " + status.Cluster + " -o json",
	}

	s := question("Kept writes of "+status.Cluster, "Which kept writes of %s do you need?", status.Cluster)
	s.Say.More = "They take space until you discard them. Choose an instance to restore, copy or discard its kept writes."
	s.Body = kept.filled(rows, 4*openRows)
	return h.renderReport(x, l, "copies", s)
}
