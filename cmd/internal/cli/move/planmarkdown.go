package move

import (
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// printMarkdown prints a plan for a ticket. It uses no table, because "|" ends a table cell even in a code span.
func printMarkdown(w *term.Screen, p *plan.Plan) {
	w.Printf("# Moving from Cinder to Lockstep\n\n**%s**\n\n%s\n\n## Backends\n\n", planVerdict(p), planContents(p))
	for _, b := range p.Backends {
		w.Printf("- %s becomes the cluster %s, at site %s: %s, %s\n",
			codeSpan(b.Cinder), codeSpan(b.Cluster), codeSpan(b.Site), explain.Count(b.Services, "service"), explain.Count(b.Volumes, "volume"))
	}

	for _, c := range chaptersOf(p.Findings) {
		w.Printf("\n## %s\n", c.title)
		for _, f := range c.findings {
			w.Printf("\n### %s: %d (`%s`)\n\n", f.What, f.Count, f.Code)
			for _, example := range f.Examples {
				w.Line("- " + codeSpan(example))
			}
			if more := len(f.Cases) - len(f.Examples); more > 0 {
				w.Printf("- and %d more, which `--all` lists\n", more)
			}
			w.Line("", remedyOf(&f))
		}
	}

	w.Printf("\n## %s\n\n", unknownTitle)
	for _, text := range p.Unknown {
		w.Line("- " + text)
	}
}

// codeSpan keeps a text from becoming a link, an image, a mention or HTML. A backtick would end
// the span, so it gets an escape like those of the screen.
func codeSpan(text string) string { return "`" + strings.ReplaceAll(text, "`", `\x60`) + "`" }
