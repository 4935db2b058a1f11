package local

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/setup"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

type renewFlags struct {
	days      int
	within    time.Duration
	filesOnly bool
	reason    string
}

func tlsRenewCommand(a *term.App) *cobra.Command {
	var f renewFlags
	cmd := &cobra.Command{
		Use: "renew DIR", Short: "Renew the certificates of all nodes", Args: term.Arguments("DIR"),
		Long: `Renew the certificates in DIR, which 'lockstep init' wrote, send each node its certificate,
and verify that the node uses it. Keys and names do not change, and no agent restarts. The
command requires the admin role, works without a leader, and is safe to repeat. The exit
code is 1 if a node was not updated.

A running node is renewed even if its certificate has expired. A stopped agent cannot start
with an expired certificate: install DIR/NODE/NODE.pem on that node afterwards.

The CA certificate is renewed too if it would expire before the new certificates. In that
case, install DIR/tls/ca.pem on all nodes and clients.`,
		Example: `  lockstep security tls renew prod
  lockstep security tls renew prod --within 1440h    # daily, from a timer: 60 days ahead`,
		RunE: func(cmd *cobra.Command, args []string) error { return renew(cmd.Context(), a, args[0], f) },
	}
	cmd.Flags().IntVar(&f.days, "days", tlsfiles.NodeDays, "lifetime in days")
	cmd.Flags().DurationVar(&f.within, "within", 0, "renew only certificates that expire within this time, such as 1440h (default: all)")
	cmd.Flags().BoolVar(&f.filesOnly, "files-only", false, "only rewrite DIR, and ask no node")
	cmd.Flags().StringVar(&f.reason, "reason", "", "reason to record")
	return cmd
}

func renew(ctx context.Context, a *term.App, dir string, f renewFlags) error {
	if f.within < 0 {
		return term.Usage("--within %v: must not be negative", f.within)
	}

	r, err := setup.Renew(dir, f.days, f.within)
	if err != nil {
		return argumentError(err)
	}

	if !f.filesOnly {
		if err := a.Credentials(ctx); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, a.TimeoutOr(term.CallTimeout))
		defer cancel()
		r.HandOver(ctx, a.Addrs, client.Options{Token: a.Token, Reason: f.reason})
	}

	if err := a.Show(r, func(w *term.Screen) { printRenewal(w, r, f) }); err != nil {
		return err
	}
	if missed := r.Missed(); missed != nil {
		return fmt.Errorf("these nodes were missed: %s", strings.Join(missed, ", "))
	}
	return nil
}

func printRenewal(w *term.Screen, r *setup.Renewal, f renewFlags) {
	t := term.Table{Header: []string{"NODE", "RENEWED", "GOOD UNTIL", "IN USE"}}
	changed := false
	for _, n := range r.Nodes {
		until, used := "-", term.YesNo(n.Served)
		if !n.Until.IsZero() {
			until = n.Until.Format(time.DateOnly)
		}
		if f.filesOnly {
			used = "not asked"
		}
		t.Add(n.Node, term.YesNo(n.Renewed), until, used)
		changed = changed || n.Renewed
	}
	w.Table(t)

	for _, n := range r.Nodes {
		if n.Problem != "" {
			w.Say(n.Node + ": " + n.Problem)
		}
		if n.Note != "" {
			w.Say(n.Node + ": " + n.Note)
		}
	}

	if f.filesOnly && changed {
		w.Say("next: install each NODE.pem at its node, which reads it without a restart")
	}
	if ca := r.Authority; ca.Renewed {
		w.Say("The CA certificate is renewed until " + ca.Until.Format(time.DateOnly) + ", with the same key.")
		w.Say("next: before the old one expires, install " + ca.Path + " at all nodes and users, in any order")
	}
}
