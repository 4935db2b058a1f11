package failover

import (
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// fewVolumes is how many rows of a table a command shows that has waited for a drill.
const fewVolumes = 20

func drills() runKind { return runKind{"drill", "history drills", (*client.Client).Drills, watchDrill} }

func drillsCommand(a *term.App) *cobra.Command {
	kind := drills()
	all := term.Parent("drills", "List drills, and show or export their reports", drillListCommand(a),
		a.MayBeStale(kind.readCommand(a, "show", "Show the report of a drill", func(r client.Run) error {
			return a.Show(r, func(w *term.Screen) { printDrill(w, r, math.MaxInt) })
		})),
		drillExportCommand(a),
		kind.watchCommand(a, "Show the progress of a drill, and then its report", drillTimeout),
	)
	all.AddCommand(steerCommands(a, kind,
		&steering{
			verb: "cancel", short: "End a drill now, and remove its copies",
			call: (*client.Client).CancelRun, stakes: advice.Cancelling, wanted: errNotPassed,
			accepted: "cancelled drill %s; to follow the removal of its copies, type: lockstep history drills watch %s",
		},
		&steering{verb: "abandon", short: "End a drill whose clean-up fails, and leave its copies", call: (*client.Client).AbandonDrill, stakes: advice.Abandoning, wanted: errNotPassed},
	)...)
	all.Long = `'lockstep drill' starts a drill, and 'lockstep rpo set --drill-every' schedules drills.

DRILL is an id. For show, export and watch, it may be "` + Latest + `".`
	return all
}

// printDrill prints the report of a drill. The result comes last, because long tables scroll away. The argument
// rows limits the tables of volumes, and of what would stay behind.
func printDrill(w *term.Screen, r client.Run, rows int) {
	report := postmortem.NewDrill(r)
	steps := term.Table{Header: []string{"STEP", "STATE", "TOOK", "DETAILS"}}
	for _, s := range r.Steps {
		steps.Add(s.Name, s.State, advice.Took(s), advice.RunStep(s).More)
	}
	w.Table(steps)

	printDrilled(w, r, rows)
	printTwins(w, r)
	printStragglers(w, "VOLUME THAT WOULD STAY BEHIND", r.Drill.StayingVolumes, rows)
	printStragglers(w, "INSTANCE THAT WOULD STAY BEHIND", r.Drill.StayingServers, rows)
	printStragglers(w, "INSTANCE WHOSE READINESS IS UNKNOWN", r.Drill.UnknownServers, rows)

	w.Blank()
	w.Line("A drill does not prove:")
	for _, line := range report.NotProved {
		w.Say("- " + line)
	}

	w.Blank()
	for _, line := range r.Drill.Warnings {
		w.Say("Warning: " + line)
	}
	for _, line := range report.Summary {
		w.Say(line)
	}
	health.PrintSteps(w, advice.RunSteps(r))
}

func printDrilled(w *term.Screen, r client.Run, rows int) {
	all := r.Drill.Volumes
	if len(all) == 0 {
		return
	}

	shown := all[:min(len(all), rows)]
	t := term.Table{Header: []string{"VOLUME", "NAME", "COPIED", "WRITABLE", "EQUAL", "AGE"}}
	isOfPast := !r.Drill.Asked.Point.IsZero()
	if isOfPast {
		t.Header[len(t.Header)-1] = "DATA AS OF"
	}
	for _, v := range shown {
		age := v.Age
		if isOfPast {
			age = advice.CopiedMoment(v)
		}
		t.Add(v.ID, v.Name, term.YesNo(v.Copied), term.YesNo(v.Writable), term.YesNo(v.Equal), age)
	}

	w.Blank()
	term.PrintWithErrors(w, t, shown, func(v client.DrilledVolume) (string, string) { return term.WithReason(v.ID, v.Name), v.Problem })
	if more := len(all) - len(shown); more > 0 {
		w.Printf("and %d more: lockstep history drills show %s\n", more, r.ID)
	}

	// The locations of the copies matter only if the drill keeps them.
	if r.Drill.KeptUntil.IsZero() {
		return
	}
	w.Blank()
	w.Line("The copies:")
	for _, v := range shown {
		if v.Copied {
			w.Line("  " + term.WithReason(v.Location, v.Name)) // unbroken, because the user will copy it
		}
	}
}

func printTwins(w *term.Screen, r client.Run) {
	all := r.Drill.Twins
	if len(all) == 0 {
		return
	}
	t := term.Table{Header: []string{"TEST INSTANCE", "OF", "HOST", "STATE", "STARTED", "MATCHED"}}
	for _, v := range all {
		t.Add(v.ID, v.Name, v.Host, v.State, v.StartedAfter, v.ReadyAfter)
	}
	w.Blank()
	term.PrintWithErrors(w, t, all, func(v client.Twin) (string, string) { return "test instance of " + v.Name, v.Problem })
}

func printStragglers(w *term.Screen, title string, all client.Stragglers, rows int) {
	if all.Count == 0 {
		return
	}
	t, shown := term.Table{Header: []string{title, "NAME", "WHY"}}, all.Named[:min(len(all.Named), rows)]
	for _, s := range shown {
		t.Add(s.ID, s.Name, s.Why)
	}
	if more := all.Count - len(shown); more > 0 {
		t.Add(fmt.Sprintf("and %d more", more), "", "")
	}
	w.Blank()
	w.Table(t)
}
