package guards

import (
	"fmt"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// onHost completes a command that runs on a compute host.
func onHost(cmd *cobra.Command, run func(host.Config, host.Machine, []string) error) *cobra.Command {
	path := cmd.Flags().String("config", "/etc/lockstep-guard/guard.yaml", "the guard's configuration file")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		cfg, err := host.LoadConfigOrLast(*path)
		if err != nil {
			return err
		}
		machine, err := cfg.Machine(hclog.NewNullLogger())
		if err != nil {
			return err
		}
		return run(cfg, machine, args)
	}
	return cmd
}

func runCommand(a *term.App) *cobra.Command {
	cmd := &cobra.Command{Use: "run", Short: "Run this host's guard until it is interrupted", Args: cobra.NoArgs}
	check := cmd.Flags().Bool("check", false, "only check the configuration, and that a majority of the voters accepts it")
	return onHost(cmd, func(cfg host.Config, machine host.Machine, _ []string) error {
		var trust host.Trust
		if !cfg.Insecure {
			trust = tlsfiles.Trust{CA: cfg.CA, Deployment: cfg.Deployment}
		}
		machine.Logger = a.Err.Logger(hclog.LoggerOptions{Level: hclog.Info})
		client := host.NewClient(cfg, trust, machine.Logger)
		if !*check {
			return host.Run(cmd.Context(), cfg, machine, client)
		}

		if err := checkFiles(cfg, client); err != nil {
			return err
		}
		failures, err := client.CheckNodes(cmd.Context(), cfg.Nodes)
		if err != nil {
			return err
		}
		for _, failure := range failures {
			a.Err.Printf("warning: %v\n", failure)
		}
		if err := cfg.CheckWatchdog(); err != nil {
			a.Err.Printf("warning: this guard can only observe: %v\n", err)
		}
		return a.Done("the configuration of guard %s is valid, and a majority of the voters accepts it", cfg.Host)
	})
}

func rehearseCommand(a *term.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rehearse", Short: "Pause and resume this host's guarded guests once", Args: cobra.NoArgs,
		Long: `Pause and resume this host's guarded guests once, as the loss of the lease would.

The running guard does the work, in any mode. It first has the voters confirm that it could
resume each guest. The guests stand still for a few seconds. No guest is killed, and the
watchdog is not tested.`,
	}
	var consent term.Consent
	consent.Register(cmd)

	return onHost(cmd, func(cfg host.Config, machine host.Machine, _ []string) error {
		const warning = "Every instance on this host that has a replicated volume will be paused for a few seconds."
		if err := a.Confirm(consent, cfg.Host, "a rehearsal", warning); err != nil {
			return err
		}

		requestedAt, err := machine.RequestRehearsal()
		if err != nil {
			return err
		}

		a.Err.Printf("Waiting for the guard, which first asks the voters. That can take half a minute.\n")
		result, err := machine.AwaitRehearsal(cmd.Context(), requestedAt)
		if err != nil {
			return err
		}
		return a.Done("guard %s has stopped %s within %.1f s, and none is paused any more",
			cfg.Host, explain.Count(result.Guests, "guest"), result.StopTook.Seconds())
	})
}

// checkFiles returns the first problem with which a guard would start, but not work.
func checkFiles(cfg host.Config, client *host.Client) error {
	if err := cfg.Check(); err != nil {
		return err
	}
	if _, err := client.Token(); err != nil {
		return err
	}
	if cfg.Insecure {
		return nil
	}
	if _, err := tlsfiles.Pool(cfg.CA); err != nil {
		return fmt.Errorf("ca: %w: copy tls/ca.pem from the deployment's folder", err)
	}
	return nil
}

func overrideCommand(a *term.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "override on|off", Short: "Let this host's guests run without a lease", Args: term.Arguments("on|off"),
		Long: `Let this host's guests run without a lease, until 'override off' or the next reboot.

Voters that cannot hear this host still rely on its guard. If they fail over, an instance
runs at both sites, and its writes here are lost. First make sure that the other sites'
nodes are off, and stay off until they can reach this host. The override also resumes a
guest whose instance was evacuated, so destroy such guests first. A host that has heard of
its fence ignores the override.`,
	}
	accepted := cmd.Flags().Bool("accept-split-brain", false, "accept that instances may run at two sites")

	return onHost(cmd, func(cfg host.Config, machine host.Machine, args []string) error {
		on := args[0] == "on"
		switch {
		case !on && args[0] != "off":
			return term.Usage("%q: must be on or off", args[0])
		case on && !*accepted:
			return term.Usage("another site may run this host's instances: make sure that none does, and add --accept-split-brain")
		}

		if err := machine.SetOverride(on); err != nil {
			return err
		}
		return a.Done("the override of guard %s is %s", cfg.Host, args[0])
	})
}

func admitCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "admit", Short: "Tell libvirt's hook whether a guest may start", Args: cobra.NoArgs,
		Long: "Read a domain's XML from standard input, and fail if that guest must not start.",
	}
	return onHost(cmd, func(_ host.Config, machine host.Machine, _ []string) error {
		guest, err := host.ReadGuest(cmd.InOrStdin())
		if err != nil {
			return err
		}
		return machine.Admit(guest)
	})
}
