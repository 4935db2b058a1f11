package ui

import (
	"fmt"
	"html/template"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/text/visible"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// parse reads the templates of a page; a later file overrides an earlier one. It joins their
// lines, so every control character that [Handlers.fill] finds has come from the data.
func (h *Handlers) parse(paths ...string) (*template.Template, error) {
	page := template.New("").Funcs(h.functions())
	for _, path := range paths {
		text, err := files.ReadFile("templates/" + path + ".html")
		if err != nil {
			return nil, err
		}
		if _, err := page.New(path).Parse(strings.Join(strings.Fields(string(text)), " ")); err != nil {
			return nil, err
		}
	}
	return page, nil
}

// fill returns a part of a page as one line. All HTML passes here. The templates escape
// markup, but they would let a user's text reverse a sentence or end an event of the stream.
func (h *Handlers) fill(x *web.Exchange, page, part string, data any) (string, error) {
	var text strings.Builder
	parsed, err := h.pages[page]()
	if err == nil {
		err = parsed.ExecuteTemplate(&text, part, data)
	}
	if err != nil {
		return "", fmt.Errorf("page %s: %w", page, err)
	}
	return below(x.Prefix(), visible.Text(text.String())), nil
}

// below moves the links in HTML below the path of a proxy. A user's text cannot look like a
// link, because its quotes are escaped.
func below(prefix, html string) string {
	for _, attribute := range []string{` href="`, ` src="`, ` action="`, ` hx-get="`, ` data-stream="`} {
		html = strings.ReplaceAll(html, attribute+root, attribute+prefix+root)
	}
	return html
}

// functions returns what the templates can call.
func (h *Handlers) functions() template.FuncMap {
	return template.FuncMap{
		"asset": h.link,
		"clock": func(t time.Time) string { return t.UTC().Format(time.TimeOnly) },
		"date":  func(t time.Time) string { return t.UTC().Format(time.DateTime) },
		"iso":   func(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) },
		"count": explain.Count[int],
		"auto":  advice.Auto, "autoCheck": advice.AutoCheck,
		"checkLevel": checkLevel,
		"ago":        ago,
		"unbroken":   unbroken,
		"heard":      heard,
		"member":     advice.Member,
		"capital":    capital,
		"hasArticle": hasArticle,
		"seconds":    func(ms int64) string { return exact(time.Duration(ms) * time.Millisecond) },
		"exact":      exact,
		"join":       strings.Join,

		"volumePath":   volumePath,
		"instancePath": instancePath,

		"run":          advice.Run,
		"runStep":      advice.RunStep,
		"skipping":     advice.Skipping,
		"cancelling":   advice.Cancelling,
		"servers":      advice.Servers,
		"runCause":     advice.RunCause,
		"runProgress":  advice.RunProgress,
		"recoveryTime": advice.RecoveryTime,
		"serverPlan":   advice.ServerPlan,
		"serverSteps":  advice.ServerPlanSteps,
		"plannedRows":  plannedRows,
		"terms":        advice.Terms,
		"drilled":      advice.Drilled,
		"copyValue":    copyValue,
		"stayedWhole":  advice.StayedWhole,
		"instance":     advice.Instance,
		"verdict":      advice.Verdict,
		"conditions":   advice.Conditions,
		"verification": advice.Verification,
		"drillResult":  advice.DrillResult,
	}
}
