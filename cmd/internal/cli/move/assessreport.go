package move

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/assess"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func printAssessment(w *term.Screen, r *assess.Report) {
	w.Say(r.Scope())
	w.Line("", "IF THE ACTIVE SITE WERE LOST NOW")
	for _, answer := range r.Answers() {
		w.Line(fmt.Sprintf("  %-11s%s", answer.Topic, answer.Result))
		for _, detail := range answer.Details {
			w.Line(fmt.Sprintf("  %-11s%s", "", detail))
		}
	}
	w.Blank()
	printCauses(w, r, "NOT PROTECTED", client.Unprotected)
	printCauses(w, r, "UNKNOWN", client.ProtectionUnknown)

	if len(r.Migration.Blockers) > 0 {
		w.Line("MIGRATION BLOCKERS")
	}
	for _, blocker := range r.Migration.Blockers {
		printFinding(w, &blocker, "-o json")
	}

	w.Line("LIMITS OF THIS REPORT")
	for _, text := range r.Migration.Unchecked {
		printHanging(w, "  - ", text+".")
	}
	for _, text := range r.Limits {
		printHanging(w, "  - ", text)
	}
	w.Blank()
}

func printCauses(w *term.Screen, r *assess.Report, title, verdict string) {
	causes := slices.DeleteFunc(slices.Clone(r.Causes), func(c client.SharedCause) bool { return c.Verdict != verdict })
	if len(causes) > 0 {
		w.Line(title)
	}
	for _, c := range causes {
		printHanging(w, "  ", fmt.Sprintf("%s: %s [%s]", assess.Affected(c), c.Message, c.Code))
		for _, example := range r.Examples(c) {
			w.Line("    - " + example)
		}
		if c.Detail != "" {
			printHanging(w, "    Detail: ", c.Detail)
		}
		if c.Remedy != "" {
			printRemedy(w, c.Remedy)
		}
		w.Blank()
	}
}

// printRemedy keeps the command at the end of a remedy on one line, so that it can be copied.
func printRemedy(w *term.Screen, remedy string) {
	rest, endsWithCode := strings.CutSuffix(remedy, "`")
	action, command, found := strings.CutLast(rest, " `")
	if !endsWithCode || !found {
		printHanging(w, "    Next: ", remedy)
		return
	}

	printHanging(w, "    Next: ", action)
	w.Line("          " + command)
}
