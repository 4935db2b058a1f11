package health

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func clusterSettleCommand(a *term.App) *cobra.Command {
	s := settling{App: a}
	cmd := &cobra.Command{
		Use: "settle [CLUSTER]", Short: "Reconcile volumes that were promoted or demoted manually", Args: term.Arguments("[CLUSTER]"),
		Long: `Reconcile volumes that were promoted or demoted directly on the storage. Each volume becomes
writable only at the site that Lockstep expects, and keeps the writes made at the other site.
If both sites were written to (split brain), the other site's writes are quarantined: see
'lockstep lost-writes list'.

To move to the other site, run 'lockstep switchover' afterwards.`,
		Example: "  lockstep cluster settle prod@ceph --wait",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.Asking(s.confirm)(cmd, args); err != nil {
				return err
			}
			c, ctx, cancel, err := a.ClientToWait(cmd, s.wait)
			if err != nil {
				return err
			}
			defer cancel()
			return s.run(ctx, c, args[0])
		},
	}
	cmd.Flags().BoolVar(&s.wait, "wait", false, "wait until the volumes are back, and show the progress")
	s.consent.Register(cmd)
	return a.TakesReason(cmd)
}

// settling is one run of `lockstep cluster settle`.
type settling struct {
	*term.App

	consent term.Consent
	wait    bool
	volumes []string // ids of those that the user has confirmed
}

// confirm lists the manually switched volumes, and asks for the user's consent.
func (s *settling) confirm(ctx context.Context, c *client.Client, args []string) error {
	cl, err := c.Cluster(ctx, args[0])
	if err != nil {
		return err
	}
	if cl.Strays == nil {
		return term.Exit(term.ExitRefused, fmt.Errorf("no volume of %s is known to be switched at the storage: after a switch, wait a minute", cl.Name))
	}
	for _, v := range cl.Strays.Volumes {
		s.volumes = append(s.volumes, v.ID)
		s.Err.Printf("%s %s\n", term.WithReason(v.ID, v.Name), v.Message)
	}
	if more := cl.Strays.Count - len(s.volumes); more > 0 {
		s.Err.Printf("%d more need another run of this command\n", more)
	}
	return s.Confirm(s.consent, cl.Name, "settling volumes", "Instances that use these volumes at the other site lose them. No data are discarded.")
}

func (s *settling) run(ctx context.Context, c *client.Client, cluster string) error {
	if err := c.Settle(ctx, cluster, s.volumes); err != nil {
		return err
	}

	count := explain.Count(len(s.volumes), "volume")
	if !s.wait {
		return s.Done("settling %s; to see when that is done, type: lockstep cluster show %s", count, cluster)
	}

	var failure error
	lastPrinted := 0
	err := term.AwaitStatus(ctx, cluster, "settling", "lockstep cluster show "+cluster, func() (string, error) {
		cl, err := c.Cluster(ctx, cluster)
		var remaining int
		remaining, failure = s.remaining(cl.Strays)
		if remaining == 0 {
			return "", err
		}

		if remaining != lastPrinted {
			s.Err.Printf("volumes left: %d\n", remaining)
		}
		lastPrinted = remaining
		return "settling", nil
	})
	if err != nil {
		return err
	}
	if failure != nil {
		return failure
	}

	s.Err.Say("if both sites took writes, those of the other one are quarantined; to see them, type: lockstep lost-writes list " + cluster)
	return s.Done("settled %s of %s", count, cluster)
}

// remaining counts the confirmed volumes that are still being reconciled. It also returns the error of one that
// has failed, if any.
func (s *settling) remaining(strays *client.Strays) (count int, failure error) {
	if strays == nil {
		return 0, nil
	}
	for _, v := range strays.Volumes {
		if !slices.Contains(s.volumes, v.ID) {
			continue
		}
		if v.Error != "" {
			failure = fmt.Errorf("volume %s: %s", v.ID, v.Error)
			continue
		}
		count++
	}
	return count, failure
}
