package move

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/back"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// exportReport is the result of an export, or its plan.
type exportReport struct {
	Phase   string       `json:"phase"`
	CanMove bool         `json:"can_move"`
	SQL     string       `json:"sql,omitempty"` // the file that was written
	Tables  []back.Table `json:"tables"`
	Losses  []back.Loss  `json:"losses"`

	Retained int `json:"retained_volumes,omitempty"`
}

// report prints the last comparison. It fails if something keeps Cinder from taking over.
func (e *export) report(written string) error {
	r := exportReport{
		Phase: client.MoveServing, CanMove: !e.changes.Blocked(), SQL: written, Tables: term.NotNil(e.changes.Tables), Losses: term.NotNil(e.changes.Losses),
		Retained: e.changes.Retained,
	}
	if e.paused {
		r.Phase = client.MovePaused
	}
	if err := e.app.Show(r, r.print); err != nil || r.CanMove {
		return err
	}
	return refused("this deployment cannot roll back yet: remove each blocker by its remedy, and repeat this")
}

func (r exportReport) print(w *term.Screen) {
	t := term.Table{Header: []string{"CINDER'S TABLE", "ADDED", "UPDATED", "DELETED"}}
	for _, table := range r.Tables {
		t.Add(table.Name, strconv.Itoa(table.Added), strconv.Itoa(table.Updated), strconv.Itoa(table.Deleted))
	}
	if len(r.Tables) == 0 {
		w.Line("No row of Cinder differs.")
	} else {
		w.Table(t)
	}

	if r.Retained > 0 {
		w.Blank()
		w.Say(fmt.Sprintf("Deleted volumes that are still retained (%d) go to the project %s, and do not expire in Cinder. "+
			"'lockstep volume deleted list' shows them.", r.Retained, back.RetainedProject))
	}
	for _, loss := range r.Losses {
		w.Blank()
		printLoss(w, loss)
	}

	w.Blank()
	switch {
	case r.SQL != "":
		w.Say(fmt.Sprintf("The deployment is paused. Stop its nodes, apply %s to Cinder's database, and start Cinder. To stay instead, type 'lockstep export cancel'.", r.SQL))
	case r.CanMove:
		w.Say("This deployment can go back. With --sql in place of --dry-run, it pauses and the SQL is written.")
	}
}

func printLoss(w *term.Screen, loss back.Loss) {
	verdict := "Blocker"
	if loss.Dropped {
		verdict = "Stays behind"
	}
	w.Say(fmt.Sprintf("%s: %s (%d)", verdict, loss.What, loss.Count))
	var t term.Table
	if len(loss.Examples) > 0 {
		t.Add("  such as", strings.Join(loss.Examples, ", "))
	}
	if !loss.Dropped {
		t.Add("  remedy", loss.Remedy)
	}
	if !loss.Dropped && loss.Name != "" {
		t.Add("  or add", "--drop "+loss.Name)
	}
	w.Table(t)
}
