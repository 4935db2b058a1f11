package health

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/doctor"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
)

func doctorCommand(a *term.App) *cobra.Command {
	var bundle string
	cmd := &cobra.Command{
		Use: "doctor CONFIG", Short: "Diagnose problems with a node", Args: term.Arguments("CONFIG"),
		Long: `Diagnose a node. Run this on the node's machine, as the agent's user. The checks cover the
configuration and its files, certificates, directories, state backups, disk, clock, ports,
connectivity to other nodes, the deployment, its storage sites, its endpoints in Keystone's
catalog, and access to Nova. The node's key replaces a token, and the agent may be stopped. The
exit code is 1 if a check fails.

With --bundle, also write a support archive. The archive contains no driver option values,
keys, tokens or passwords.`,
		Example: "  sudo -u lockstep lockstep doctor /etc/lockstep/lockstep.yaml --bundle /tmp/node1.tar.gz",
		RunE:    func(cmd *cobra.Command, args []string) error { return runDoctor(a, cmd, args[0], bundle) },
	}
	cmd.Flags().StringVar(&bundle, "bundle", "", "archive to write (.tar.gz); it must not exist yet")
	return cmd
}

// runDoctor runs all checks, writes the support archive if bundle names one, and prints the findings.
func runDoctor(a *term.App, cmd *cobra.Command, file, bundle string) error {
	cfg, err := config.Load(file)
	findings := []doctor.Finding{doctor.Found("configuration", err, doctor.Broken, file+" is valid")}
	var agentHealth *health
	if err == nil {
		findings = append(findings, doctor.Files(cfg)...)
		findings = append(findings, doctor.Directories(cmd.Context(), file, cfg)...)
		findings = append(findings, doctor.Clock())

		// Ask the agent. Even a refusal shows that it runs, so the ports are checked only if it does not answer.
		agentHealth, err = localAgentHealth(a, cmd, cfg)
		findings = append(findings, doctor.Ways(cmd.Context(), cfg, gossipNames(agentHealth))...)
		findings = append(findings, doctor.Patience(cfg)...)
		_, isErrorResponse := errors.AsType[*client.Error](err)
		if err != nil && !isErrorResponse {
			findings = append(findings, doctor.Finding{Check: "agent", Result: doctor.Broken, Message: "it does not answer: " + err.Error()})
			findings = append(findings, doctor.Ports(cmd.Context(), cfg)...)
		} else {
			findings = append(findings, diagnosis(cfg.Node, agentHealth, err)...)
		}

		findings = append(findings, backupsAndSites(cfg, agentHealth)...)
		findings = append(findings, catalogFindings(cfg, agentHealth)...)
		findings = append(findings, doctor.Nova(cmd.Context(), cfg)...)
	}

	if bundle != "" {
		if err := writeBundle(bundle, file, a.Release, findings, agentHealth); err != nil {
			return err
		}
	}

	if err := a.Show(findings, func(w *term.Screen) { printFindings(w, findings) }); err != nil {
		return err
	}
	if failed := doctor.Failed(findings); failed != "" {
		return fmt.Errorf("%s: these checks failed: %s", file, failed)
	}
	return nil
}

// backupsAndSites checks the backups, and says if the sites could not be checked.
func backupsAndSites(cfg config.Config, h *health) []doctor.Finding {
	if h != nil {
		return doctor.Backups(cfg, h.Peers)
	}
	all := doctor.Backups(cfg, nil)
	if len(cfg.Backends) > 0 {
		all = append(all, doctor.Finding{Check: "site", Result: doctor.Warning, Message: "not checked, since only the agent's drivers reach the storage"})
	}
	return all
}

// gossipNames returns the nodes' names by their gossip addresses. Only a running agent knows them.
func gossipNames(h *health) map[string]string {
	names := map[string]string{}
	if h != nil {
		for _, p := range h.Peers {
			names[p.Gossip] = p.ID
		}
	}
	return names
}

func printFindings(w *term.Screen, findings []doctor.Finding) {
	t := term.Table{Header: []string{"CHECK", "RESULT", "FOUND"}}
	for _, f := range findings {
		t.Add(f.Check, string(f.Result), f.Message)
	}
	w.Table(t)
}

// localAgentHealth asks the agent of this machine, and no other node.
func localAgentHealth(a *term.App, cmd *cobra.Command, cfg config.Config) (*health, error) {
	address := "http://" + cfg.API.Endpoint().Address()
	if cfg.TLS.On() {
		address = "https://" + cfg.API.Endpoint().Address()
		if own, err := agent.OpenCertificates(cfg); err == nil {
			a.TLS = own.Dial(cfg.Node) // the node's key stands in for a token
		} else if pool, err := tlsfiles.Pool(cfg.TLS.CA); err == nil && a.TLS == nil {
			a.TLS = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
		}
	}
	a.Addrs = []string{address}

	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return nil, err
	}
	defer cancel()
	h, err := gatherHealth(ctx, a, c)
	if err != nil {
		return nil, err
	}
	return &h, nil
}

// diagnosis says what the agent of a node knows about itself and the deployment.
// If the agent has answered with an error, agentErr is that error and h is nil.
func diagnosis(node string, h *health, agentErr error) []doctor.Finding {
	if answer, ok := errors.AsType[*client.Error](agentErr); ok && answer.Status >= http.StatusInternalServerError {
		return []doctor.Finding{{Check: "agent", Result: doctor.Broken, Message: "it is up, but fails: " + agentErr.Error() + " Its log has the cause."}}
	}
	if agentErr != nil {
		return []doctor.Finding{{Check: "agent", Result: doctor.Warning, Message: "it is up, but refuses this user: " + agentErr.Error()}}
	}

	var notReadyErr error
	if !h.Ready {
		notReadyErr = fmt.Errorf("it is not ready: %s", cmp.Or(h.NotStarted, notReady(*h)))
	}
	all := []doctor.Finding{doctor.Found("agent", notReadyErr, doctor.Broken, "it is ready, version "+h.Version)}

	switch {
	case h.NotCurrent != "":
		all = append(all, doctor.Finding{Check: "leader", Result: doctor.Broken, Message: h.NotCurrent + ": 'lockstep status' says what to do"})
	case h.FailureTolerance == 0 && len(h.Peers) > 1:
		all = append(all, doctor.Finding{Check: "leader", Result: doctor.Warning, Message: h.Leader + " leads, but the loss of one more voter would stop all changes"})
	default:
		all = append(all, doctor.Finding{Check: "leader", Result: doctor.Sound, Message: h.Leader + " leads"})
	}

	for _, p := range h.Peers {
		if p.Error != "" {
			all = append(all, doctor.Finding{Check: "node", Result: doctor.Warning, Message: p.ID + ": " + p.Error})
		}
	}
	if slow := advice.QuorumOf(h.Status, h.Peers).Slow(); slow != nil {
		all = append(all, doctor.Finding{Check: "disk", Result: doctor.Warning, Message: slow[0].Problem() + ": " + slow[0].Action})
	}

	all = slices.Concat(
		all,
		warnings("policies", advice.Policies(h.Peers)),
		warnings("notifications", advice.Notifications(h.Notifications, time.Now())),
		warnings("jobs", advice.Jobs(h.StalledJobs)),
		warnings("backup stores", advice.BackupStores(h.UnavailableStores)),
		warnings("retention", advice.Retention(h.Retention)),
		warnings("default type", advice.DefaultType(h.UnreplicatedDefaultType)),
		warnings("restore", advice.Unconfirmed(h.UnconfirmedVolumes)),
		warnings("transfers", advice.Untransferred(h.UntransferredVolumes)),
	)
	all = append(all, keystoneFindings(node, h.Peers)...)
	all = append(all, servicesOn(node, h.Membership)...)

	if h.Move != "" { // no driver measures the sites
		return append(all, doctor.Finding{Check: "move", Result: doctor.Warning, Message: "the deployment is " + h.Move + ", so users cannot write: 'lockstep status' has the next step"})
	}

	for _, cl := range h.Membership {
		hasLocalMember := slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.Node == node })
		if hasLocalMember {
			all = append(all, siteFindings(cl)...)
			all = append(all, warnings("replication", advice.ReplicationFaults(cl))...)
		}
	}
	return all
}

// keystoneFindings returns what a node's own agent reports about Keystone and emergency access.
func keystoneFindings(node string, peers []client.Peer) []doctor.Finding {
	own := slices.DeleteFunc(slices.Clone(peers), func(p client.Peer) bool { return p.ID != node })
	steps := advice.Access(own)
	findings := warnings("keystone", steps)
	for i, step := range steps {
		findings[i].Result = resultOf(step.Level)
	}
	return findings
}

// catalogFindings says whether the volume endpoints in Keystone's catalog lead to this deployment.
// h is nil if the agent has not answered.
func catalogFindings(cfg config.Config, h *health) (all []doctor.Finding) {
	if cfg.Auth.Mode != config.ModeKeystone || !cfg.OpenStack.CheckCatalog {
		return nil
	}
	if h != nil {
		for _, endpoint := range advice.QuorumOf(h.Status, h.Peers).VolumeEndpoints() {
			all = append(all, doctor.Finding{Check: "catalog", Result: resultOf(endpoint.Level), Message: term.WithReason(endpoint.Text, endpoint.More)})
		}
	}
	if len(all) == 0 {
		return []doctor.Finding{{Check: "catalog", Result: doctor.Warning, Message: "not checked, since no agent has reported on it: start or restart the agent"}}
	}
	return all
}

// warnings turns each piece of advice into a warning of the given check.
func warnings(check string, steps []advice.Step) (all []doctor.Finding) {
	for _, s := range steps {
		all = append(all, doctor.Finding{Check: check, Result: doctor.Warning, Message: s.Problem() + ": " + s.String()})
	}
	return all
}

// resultOf returns the result of a check that has a level.
func resultOf(level advice.Level) doctor.Result {
	results := map[advice.Level]doctor.Result{advice.Good: doctor.Sound, advice.Bad: doctor.Broken}
	return cmp.Or(results[level], doctor.Warning)
}

// siteFindings returns a finding for each site of a cluster. A target with a problem is only a
// warning, because the node works without it.
func siteFindings(cl client.Cluster) (all []doctor.Finding) {
	for _, s := range advice.Strays(cl) {
		all = append(all, doctor.Finding{Check: "site", Result: doctor.Broken, Message: s.Problem() + "; type: " + s.Command()})
	}
	for _, s := range advice.Sites(cl) {
		f := doctor.Finding{Check: "site", Result: doctor.Sound, Message: term.WithReason(fmt.Sprintf("%s of %s is %s", s.InProse(), cl.Name, s.State), s.Error)}
		if s.Level != advice.Good {
			f.Result = doctor.Warning
			f.Message += ": see 'lockstep cluster show " + cl.Name + "'"
		}
		if s.InUse && s.Level == advice.Bad {
			f.Result = doctor.Broken
		}
		all = append(all, f)
	}
	return all
}

// servicesOn returns a finding for each volume service on a node.
func servicesOn(node string, clusters []client.Cluster) []doctor.Finding {
	var all []doctor.Finding
	for _, cl := range clusters {
		for _, m := range cl.Members {
			if m.Node != node {
				continue
			}

			f := doctor.Finding{Check: "service", Result: doctor.Sound, Message: fmt.Sprintf("%s is %s", m.Host, m.State)}
			switch m.State {
			case client.StateCurrent, client.StateStandby:
				// The service is healthy.
			case client.StateUnknown:
				f.Result = doctor.Broken
				f.Message += ", because no leader answers"
			case client.StateError:
				f.Result = doctor.Broken
				f.Message = m.Host + " cannot work: " + m.Error
			default:
				f.Result = doctor.Broken
				f.Message += ": " + cmp.Or(m.Error, "see its driver's log")
			}
			if cl.Held {
				f.Result = doctor.Broken
				f.Message = fmt.Sprintf("%s does not serve, because %s is held: 'lockstep status' says what to do", m.Host, cl.Name)
			}

			all = append(all, f)
		}
	}
	return all
}

// writeBundle writes an archive that an operator can send to support.
func writeBundle(name, file, release string, findings []doctor.Finding, agentHealth *health) (err error) {
	out, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("--bundle: %w", err)
	}
	zipped := gzip.NewWriter(out)
	archive := tar.NewWriter(zipped)
	defer func() { err = errors.Join(err, archive.Close(), zipped.Close(), out.Close()) }()

	addFile := func(name string, content []byte) error {
		head := &tar.Header{Name: path.Join("lockstep", name), Mode: 0o600, Size: int64(len(content)), ModTime: time.Now()}
		if err := archive.WriteHeader(head); err != nil {
			return fmt.Errorf("--bundle: %w", err)
		}
		_, err := archive.Write(content)
		return err
	}

	// The first finding is that of the configuration. An invalid file is left out, because it may hold a secret anywhere.
	isConfigValid := findings[0].Result == doctor.Sound
	if isConfigValid {
		text, err := userfile.Read(file, userfile.MaxText)
		if err != nil {
			return err
		}
		redacted, err := doctor.Redacted(text)
		if err != nil {
			return err
		}
		if err := addFile("config.yaml", redacted); err != nil {
			return err
		}
	}

	documents := map[string]any{"version.json": release, "findings.json": findings, "status.json": agentHealth}
	for name, document := range documents {
		content, err := json.MarshalIndent(document, "", "  ")
		if err != nil {
			return err
		}
		if err := addFile(name, content); err != nil {
			return err
		}
	}
	return nil
}
