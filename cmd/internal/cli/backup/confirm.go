package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func confirmCommand(a *term.App) *cobra.Command {
	var asked client.Confirmation
	var consent term.Consent
	cmd := &cobra.Command{
		Use: "confirm [VOLUME...]", Short: "List or open the volumes that are closed since a restore or recovery",
		Long: `After the loss of the quorum or of all nodes, the state may lack a transfer or an attachment. So
each volume is closed until its owner and its use are confirmed. The storage and Nova confirm what
they can. Without arguments, this command lists the remaining volumes. It also names the volumes
that the storage has and the state lacks.

Name volumes by ID, or use --all, to confirm that their owners and attachments on record are
right. If the state lacks the transfer of a volume, name its owner with --project. If it lacks an
attachment that the list shows for Nova, use --from-nova. --all omits what Nova contradicts.`,
		Example: "  lockstep state confirm\n  lockstep state confirm VOLUME --project PROJECT_ID\n  lockstep state confirm --all",
	}

	listOrConfirm := a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		asked.Volumes = args
		switch {
		case asked.All && len(args) > 0:
			return term.Exit(term.ExitUsage, errors.New("--all takes no VOLUME: leave out one of them"))
		case asked.ProjectID != "" && len(args) == 0:
			return term.Exit(term.ExitUsage, errors.New("--project needs a VOLUME: name the volumes that the project owns"))
		case asked.FromNova && (len(args) == 0 || asked.ProjectID != ""):
			return term.Exit(term.ExitUsage, errors.New("--from-nova needs a VOLUME, and takes no --project: to list the volumes, type: lockstep state confirm"))
		case asked.All || len(args) > 0:
			return confirmVolumes(ctx, a, c, asked, consent)
		}

		closed, err := c.UnconfirmedVolumes(ctx)
		if err != nil {
			return err
		}
		return a.Show(closed, func(w *term.Screen) { printUnconfirmed(w, closed) })
	})

	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if err := listOrConfirm(cmd, args); err != nil || len(args) > 0 {
			return err
		}
		return nameUnrecordedVolumes(a, cmd)
	}

	cmd.Flags().BoolVar(&asked.All, "all", false, "confirm all closed volumes")
	cmd.Flags().BoolVar(&asked.FromNova, "from-nova", false, "replace the attachments on record with Nova's")
	cmd.Flags().StringVar(&asked.ProjectID, "project", "", "`ID` of the project that owns the volumes now")
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

func confirmVolumes(ctx context.Context, a *term.App, c *client.Client, asked client.Confirmation, consent term.Consent) error {
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}

	volumes := explain.Count(len(asked.Volumes), "volume")
	if asked.All {
		volumes = explain.Count(status.UnconfirmedVolumes, "volume")
	}
	warning := fmt.Sprintf("This opens %s. A transfer that the state lacks is then undone, and a volume whose attachment it lacks can be attached twice.", volumes)
	if asked.ProjectID != "" {
		warning = fmt.Sprintf("This gives %s to project %s, with all data and snapshots.", volumes, asked.ProjectID)
	}
	if asked.FromNova {
		warning = fmt.Sprintf("This replaces the attachments of %s with Nova's. A deleted volume that Nova has attached is undeleted.", volumes)
	}

	if err := a.Confirm(consent, status.Deployment, "confirming restored volumes", warning); err != nil {
		return err
	}

	if err := c.ConfirmVolumes(ctx, asked); err != nil {
		return err
	}

	if asked.ProjectID != "" {
		return a.Report(fmt.Sprintf("project %s owns %s", asked.ProjectID, volumes), "next: lockstep state confirm")
	}
	if asked.FromNova {
		return a.Report("the next comparison with Nova corrects and opens "+volumes, "next: lockstep state confirm")
	}
	if left, err := c.UnconfirmedVolumes(ctx); asked.All && err == nil && left.Count > 0 {
		return a.Report("still closed, because Nova contradicts the record: "+explain.Count(left.Count, "volume"),
			"next: lockstep state confirm")
	}
	return a.Done("confirmed %s", volumes)
}

func printUnconfirmed(w *term.Screen, closed client.UnconfirmedVolumes) {
	if closed.Count == 0 {
		w.Line("no volume needs a confirmation")
		return
	}

	t := term.Table{Header: []string{"VOLUME", "NAME", "PROJECT", "INSTANCES", "IN DOUBT"}}
	for _, v := range closed.Volumes {
		var doubts []string
		if v.UsedBy != "" {
			doubts = append(doubts, "owner (project "+v.UsedBy+" uses it in Nova)")
		} else if v.OwnerInDoubt {
			doubts = append(doubts, "owner")
		}
		if v.NovaInstance != "" {
			doubts = append(doubts, "use (instance "+v.NovaInstance+" has it in Nova)")
		} else if v.UseInDoubt {
			doubts = append(doubts, "use")
		}
		t.Add(v.ID, v.Name, v.ProjectID, strings.Join(v.Instances, ", "), strings.Join(doubts, ", "))
	}
	w.Table(t)
	if more := closed.Count - len(closed.Volumes); more > 0 {
		w.Printf("and %d more\n", more)
	}

	hasOthers := closed.Count > len(closed.Volumes)
	for _, v := range closed.Volumes {
		if v.UsedBy == "" && v.NovaInstance == "" {
			hasOthers = true
			continue
		}
		w.Blank()
		printChoice(w, v)
	}

	if hasOthers {
		w.Blank()
		w.Say("Look for transfers and attachments that the state lacks, as in the audit log. Then type: lockstep state confirm --all")
	}
}

// printChoice shows both ways to open a volume whose record Nova contradicts.
func printChoice(w *term.Screen, v client.UnconfirmedVolume) {
	cause := "The state probably lacks a change"
	if v.NovaMayBeOlder {
		cause = "Either record may be the older one"
	}
	w.Say("Nova and Lockstep disagree about volume " + v.ID + ". " + cause + ", so check the audit log.")

	confirm := "lockstep state confirm " + v.ID
	if v.UsedBy != "" {
		w.Line("  to keep it in project "+v.ProjectID+", type: "+confirm,
			"  to give it to project "+v.UsedBy+", type: "+confirm+" --project "+v.UsedBy)
		return
	}
	w.Line("  to keep Lockstep's record, type: "+confirm,
		"  to record it for instance "+v.NovaInstance+", type: "+confirm+" --from-nova")
}
