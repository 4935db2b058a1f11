package move

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// importFlags are the flags of each command that sends a dump.
type importFlags struct {
	drop    []string
	replace bool
	all     bool // only for a plan
}

func (f *importFlags) register(cmd *cobra.Command) {
	takesDrop(cmd, &f.drop, convert.Droppable())
	cmd.Flags().BoolVar(&f.replace, "replace", false, "replace the records of a newer dump, or of another cloud")
}

func importCommand(a *term.App) *cobra.Command {
	var flags importFlags
	var onlyPlan bool
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Migrate from Cinder: import its records with their ids", Args: term.Arguments("FILE"),
		Long: `Send the records in FILE, a dump of Cinder's database, to a new deployment whose nodes
have await_import: true. This changes no storage, so Cinder can continue. Each pass sends
only what differs, and says what would stop the finish. Run the first one days ahead, and
repeat one that was interrupted.

  lockstep import reader > read-cinder.py
  python3 read-cinder.py --config-file /etc/cinder/cinder.conf --output cinder.dump
  lockstep import cinder.dump --dry-run
  lockstep import cinder.dump

Then stop Cinder, and give a new dump to 'lockstep import finish'.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if onlyPlan {
				return showPlan(a, args[0], flags)
			}
			if flags.all {
				return term.Usage("--all lists the records of a plan: add --dry-run")
			}
			return withDeployment(a, cmd, func(ctx context.Context, d *deployment) error { return d.importDump(ctx, args[0], flags) })
		},
	}
	flags.register(cmd)
	cmd.Flags().BoolVar(&onlyPlan, "dry-run", false, "only say whether this cloud can be migrated; needs no node, and also takes -o markdown")
	cmd.Flags().BoolVar(&flags.all, "all", false, "with --dry-run, list every affected record")
	term.MayPrintMarkdown(cmd, "dry-run")
	cmd.AddCommand(readerCommand(a), finishCommand(a), correctCommand(a))
	return a.TakesReason(cmd)
}

func readerCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use: "reader", Short: "Print the program that dumps Cinder's database", Args: term.Arguments(),
		Long: `Print a Python program that dumps Cinder's database. Run it on a machine of Cinder. It
needs only cinder.conf and the right to SELECT.`,
		RunE: func(*cobra.Command, []string) error {
			_, err := io.WriteString(a.Out.Raw(), dump.Script())
			return err
		},
	}
}

func (d *deployment) importDump(ctx context.Context, path string, flags importFlags) error {
	l, err := load(path, flags.drop)
	if err != nil {
		return err
	}
	if err := l.refuseImport(d.app); err != nil {
		return err
	}

	p := newPass(d, l, flags)
	if err := d.persist(ctx, func() error { return p.run(ctx) }); err != nil {
		return err
	}

	early := p.summary.Phase == client.MoveImporting
	if early {
		if err := d.persist(ctx, func() error { return p.preview(ctx, &l.Plan) }); err != nil {
			return err
		}
	}

	return d.app.Show(p.summary, func(w *term.Screen) {
		p.summary.print(w)
		if early {
			p.summary.printReadiness(w)
		}
	})
}
