package move

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// showPlan prints the plan of a dump. Only what stops an early pass is an error, because most
// plans are made while Cinder runs.
func showPlan(a *term.App, path string, flags importFlags) error {
	l, err := load(path, flags.drop)
	if err != nil {
		return err
	}
	if flags.all {
		for i, f := range l.Plan.Findings {
			l.Plan.Findings[i].Examples = f.Cases
		}
	}
	if a.Output == term.FormatMarkdown {
		printMarkdown(a.Out, &l.Plan)
		err = a.Out.Failure()
	} else {
		err = a.Show(l.Plan, func(w *term.Screen) { printPlan(w, &l.Plan) })
	}
	return errors.Join(err, obstructed(l.Plan.With(plan.StopsImport)))
}

const unknownTitle = "What one dump cannot tell"

func printPlan(w *term.Screen, p *plan.Plan) {
	w.Say(planContents(p))
	w.Blank()
	backends := term.Table{Header: []string{"BACKEND", "CLUSTER", "SITE", "SERVICES", "VOLUMES"}}
	for _, b := range p.Backends {
		backends.Add(b.Cinder, b.Cluster, b.Site, strconv.Itoa(b.Services), strconv.Itoa(b.Volumes))
	}
	w.Table(backends)
	w.Blank()
	printFindings(w, p.Findings)
	w.Line(strings.ToUpper(unknownTitle))
	for _, text := range p.Unknown {
		printHanging(w, "  - ", text)
	}
	w.Blank()
	w.Say(planVerdict(p))
}

func printFindings(w *term.Screen, findings []plan.Finding) {
	for _, c := range chaptersOf(findings) {
		w.Line(strings.ToUpper(c.title))
		for _, f := range c.findings {
			printFinding(w, &f, "--dry-run --all")
		}
	}
}

// printFinding prints the first cases of a finding, and the flags that list the others.
func printFinding(w *term.Screen, f *plan.Finding, listFlags string) {
	w.Printf("  %s: %d  [%s]\n", f.What, f.Count, f.Code)
	for _, example := range f.Examples {
		w.Line("    - " + example)
	}
	if more := len(f.Cases) - len(f.Examples); more > 0 {
		w.Printf("    - and %d more, which %s lists\n", more, listFlags)
	}
	printHanging(w, "    ", remedyOf(f))
	w.Blank()
}

// printHanging prints a paragraph that fits 80 columns, with all lines behind the width of lead.
func printHanging(w *term.Screen, lead, text string) {
	for _, line := range term.Wrap(text, 80-len(lead)) {
		w.Line(lead + line)
		lead = strings.Repeat(" ", len(lead))
	}
}

type chapter struct {
	title    string
	findings []plan.Finding
}

// chaptersOf groups findings, the gravest first.
func chaptersOf(findings []plan.Finding) []chapter {
	var chapters []chapter
	take := func(title string, effect plan.Effect, topics ...plan.Topic) {
		c := chapter{title: title}
		for _, f := range findings {
			if f.Effect == effect && slices.Contains(topics, f.Topic) {
				c.findings = append(c.findings, f)
			}
		}
		if len(c.findings) > 0 {
			chapters = append(chapters, c)
		}
	}
	take("Blockers from Cinder's failovers", plan.StopsImport, plan.TopicFailovers)
	take("Blockers", plan.StopsImport, plan.TopicRecords, plan.TopicFeatures)
	take("Must end before the finish", plan.StopsFinish, plan.TopicRecords, plan.TopicFeatures, plan.TopicFailovers)
	take("Left behind by --drop", plan.Dropped, plan.TopicRecords, plan.TopicFeatures, plan.TopicFailovers)
	take("Signs of Cinder's failovers", plan.Informs, plan.TopicFailovers)
	take("What will differ", plan.Informs, plan.TopicRecords, plan.TopicFeatures)
	return chapters
}

func remedyOf(f *plan.Finding) string {
	if f.Drop == "" || f.Effect == plan.Dropped {
		return f.Remedy
	}
	return fmt.Sprintf("%s To drop: `--drop=%s`.", f.Remedy, f.Drop)
}

func planContents(p *plan.Plan) string {
	others := 0
	for _, n := range p.Records {
		others += n
	}
	var counts []string
	for _, kind := range []fsm.RecordKind{fsm.RecordVolume, fsm.RecordSnapshot, fsm.RecordAttachment} {
		n := p.Records[string(kind)]
		counts, others = append(counts, explain.Count(n, string(kind))), others-n
	}
	text := fmt.Sprintf("Cinder (%s) at %s. To move: %s and %s.", p.Release, term.Clock(p.At), strings.Join(counts, ", "), explain.Count(others, "other record"))
	unplaced := p.Records[string(fsm.RecordVolume)]
	for _, b := range p.Backends {
		unplaced -= b.Volumes
	}
	if unplaced > 0 {
		text += fmt.Sprintf(" %s never reached a backend.", explain.Count(unplaced, "volume"))
	}
	return text
}

func planVerdict(p *plan.Plan) string {
	const recordsOnly = "Cinder's records can be migrated. The plan has not checked the storage: 'lockstep assess' does so for Ceph. "
	switch {
	case p.CanFinish:
		return recordsOnly + "This dump can finish the import until it is an hour old."
	case p.CanImport && len(p.LastingBlockers()) > 0:
		return "This dump serves for an early pass. Do not stop Cinder until you have fixed or dropped: " + codesOf(p.LastingBlockers()) + "."
	case p.CanImport:
		return recordsOnly + "This dump serves for an early pass, and the finish needs a new one."
	}
	return "This cloud cannot be migrated yet."
}
