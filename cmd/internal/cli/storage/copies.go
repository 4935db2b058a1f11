package storage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func copiesCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "copies INSTANCE|VOLUME", Short: "List all copies of the data of an instance or a volume",
		Args: term.Arguments("INSTANCE|VOLUME"),
		Long: `List the recovery points, kept writes, lost writes, snapshots and backups of an instance or a
volume, and its deleted volumes and backups that are still retained. Give its id or its name.`,
		Example: "  lockstep copies db",
		RunE: a.ReadingLong(func(ctx context.Context, c *client.Client, args []string) error {
			list, err := c.Copies(ctx, args[0])
			if err != nil {
				return err
			}
			return a.Show(list, func(w *term.Screen) { printCopies(w, list) })
		}),
	})
}

func printCopies(w *term.Screen, list client.CopyList) {
	subject := withName(list.Subject, list.Name)
	if len(list.Copies) == 0 {
		w.Say("No copy of " + subject + " is listed.")
	} else {
		w.Line("Copies of "+subject+":", "")
		printCopyTable(w, list)
		printCopyCommands(w, list.Copies)
	}

	notes := copies.Omissions(list)
	for _, h := range list.Histories {
		notes = append(notes, copies.Warnings(h)...)
		if off := copies.HistoryOff(h.Cluster); h.History == client.PointHistoryOff && !slices.Contains(notes, off) {
			notes = append(notes, off, "To keep one, type: lockstep points set "+h.Cluster+" --history 7d")
		}
	}
	printNotes(w, notes)
}

func printCopyTable(w *term.Screen, list client.CopyList) {
	t := term.Table{Header: []string{"KIND", "ID", "DATA OF", "DISKS", "SITES", "STAYS", "NOTE"}}
	for _, c := range list.Copies {
		t.Add(copies.Kind(c.Kind), copies.ID(c), term.Clock(c.At), copies.Disks(c), copies.Place(c), copies.End(c), copies.Remarks(c))
	}
	w.Table(t)
	if more := list.Total - len(list.Copies); more > 0 {
		w.Printf("and %d older ones\n", more)
	}
}

// printCopyCommands prints each action once for each kind, with the first copy that allows it.
func printCopyCommands(w *term.Screen, all []client.Copy) {
	var labels, commands []string
	for _, c := range all {
		for _, action := range c.Actions {
			way := copies.WayOf(action, c)
			if label := copies.Kind(c.Kind) + ": " + strings.ToLower(way.Label); way.Command != "" && !slices.Contains(labels, label) {
				labels = append(labels, label)
				commands = append(commands, way.Command)
			}
		}
	}
	if len(labels) == 0 {
		return
	}

	// A table would wrap the commands, which users copy.
	width := len(slices.MaxFunc(labels, func(a, b string) int { return len(a) - len(b) }))
	w.Line("", "For the first copy of each kind, type the following. For another, change the ID.")
	for i, label := range labels {
		w.Line(fmt.Sprintf("  %-*s  %s", width, label, commands[i]))
	}
}

func printNotes(w *term.Screen, notes []string) {
	if len(notes) > 0 {
		w.Blank()
	}
	for _, note := range notes {
		w.Say(note)
	}
}

// withName puts a name before an ID, unless the name is empty.
func withName(id, name string) string {
	if strings.TrimSpace(name) == "" {
		return id
	}
	return name + " (" + id + ")"
}
