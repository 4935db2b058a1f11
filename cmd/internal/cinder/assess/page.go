package assess

import (
	_ "embed" // for the template
	"fmt"
	"html/template"
	"io"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/text/visible"
)

// maxRows bounds each table of the page, so that a browser can open the report of any cloud.
const maxRows = 2000

//go:embed page.html
var pageTemplate string

// WritePage writes the report as one HTML page, which has no script and loads nothing.
func (r *Report) WritePage(w io.Writer) error {
	page, err := template.New("page").Funcs(template.FuncMap{
		"text":     visible.Text,
		"join":     strings.Join,
		"affected": Affected,
		"spans":    splitCodeSpans,
	}).Parse(pageTemplate)
	if err != nil {
		return fmt.Errorf("parse the template: %w", err)
	}
	return page.Execute(w, struct {
		*Report

		VolumeRows []client.VolumeProtection
		ServerRows []client.ServerProtection
	}{r, r.Volumes[:min(len(r.Volumes), maxRows)], r.Servers[:min(len(r.Servers), maxRows)]})
}

type span struct {
	Text   string
	IsCode bool
}

// splitCodeSpans cuts a message at the backticks around its commands.
func splitCodeSpans(message string) []span {
	var spans []span
	for i, text := range strings.Split(visible.Text(message), "`") {
		spans = append(spans, span{Text: text, IsCode: i%2 == 1})
	}
	return spans
}
