package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/seal"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/raftnode"
)

func restoreCommand(a *term.App) *cobra.Command {
	var f recoverFlags
	cmd := &cobra.Command{
		Use: "restore FILE [CONFIG]", Short: "Restore the deployment from a state backup", Args: term.Arguments("FILE", "[CONFIG]"),
		Long: `Restore a state backup into the running deployment, on all nodes at once. Requires the admin
role. The command first shows what has changed since the backup. Volume records are restored,
but volume data is not. Newer volumes, owners and attachments stay, and so do read-only flags
and revoked access to types. A failed restore changes nothing, and is safe to retry.

If all data directories are lost, pass CONFIG to bootstrap the deployment again on that
node. Its agent must be stopped, and its data directory must be empty. The other nodes
rejoin with empty data directories; the restore is refused if one is running and still has
data. FILE may then be a directory of scheduled backups, from which the newest backup that
contains volumes is used. Each node saves its own backups, so compare them first. Volumes
then stay closed until the storage and Nova have confirmed their owners and attachments, or
you do: see 'lockstep state confirm'.

If a cluster has failed over since the backup, or its storage cannot rule that out, it stays
out of service until you confirm its active site: see 'lockstep cluster adopt'.

Use - as FILE to read standard input, together with --yes or --confirm.`,
		Example: `  lockstep state restore east.backup --reason 'a script deleted all volumes'
  lockstep state restore /var/lib/lockstep-backups /etc/lockstep/lockstep.yaml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return restoreRunning(a, cmd, args[0], f)
			}
			return restoreStopped(cmd.Context(), a, args[0], args[1], f)
		},
	}
	f.register(cmd)
	return cmd
}

// restoreStopped bootstraps the deployment again from a backup, on a node without data.
func restoreStopped(ctx context.Context, a *term.App, path, config string, f recoverFlags) error {
	cfg, err := loadStopped(config)
	if err != nil {
		return err
	}
	about, s, err := readNewest(a, path, cfg.Deployment)
	if err != nil {
		return err
	}
	if cfg.Deployment != about.Deployment {
		return term.Exit(term.ExitRefused, fmt.Errorf("the backup is of deployment %q, and %s configures %q: "+
			"two deployments must not work on the same storage", about.Deployment, config, cfg.Deployment))
	}

	c, err := openCopy(ctx, a, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // a failure to close changes nothing that was written
	if err := restorable(c.SurvivorsOf(ctx, s)); err != nil {
		return term.Exit(term.ExitRefused, err)
	}

	printBackup(a.Err, about, s)
	stored, _ := seal.Stored(cfg.DataDir) // a key that cannot be read is missing
	first, _ := seal.ReadFirst(cfg.TLS.Key)
	warnOfKeys(a.Err, s, append(stored, first.IDs()...), seal.Dir(cfg.DataDir))

	warning := "This founds the deployment again. Changes since then are lost. Nodes that still have data of it can return only with"
	if err := a.Confirm(f.consent, cfg.Deployment, "restoring a backup", "", warning, "empty data directories."); err != nil {
		return err
	}

	recovery := f.recovery()
	recovery.Final = snapshotfile.IsFinal(path, about, s) && time.Since(about.At.Time()).Abs() < finalFor
	did, err := c.Restore(s, recovery)
	if err != nil {
		return term.Exit(term.ExitRefused, err)
	}

	if recovery.Final { // the deployment continues, perhaps with another directory for its backups
		_ = os.Remove(snapshotfile.FinalMark(path, about.Deployment, about.Node)) // a copy may be read-only
	} else {
		a.Err.Say("The backup may lack transfers, attachments and failovers. Once the agent runs, 'lockstep status' shows what you must confirm.")
	}
	return showRecovery(a, did, "restored "+cfg.Deployment)
}

// finalFor is how long a final backup counts as complete. A copy of its directory keeps the mark after the node has started again.
const finalFor = 15 * time.Minute

// restorable returns why the backup must not be restored on this node, or nil. Another node that runs with its data
// would continue as a second deployment on the same storage.
func restorable(others []raftnode.Survivor) error {
	for _, o := range others {
		if o.Leads {
			return fmt.Errorf("node %s leads: the deployment works, and takes this node in when its agent starts; "+
				"to return it to the backup, leave out CONFIG", o.Node)
		}
	}
	for _, o := range others {
		if o.End.Index > 0 {
			return fmt.Errorf("node %s has data of the deployment, up to entry %d: continue with them, see 'lockstep state recover --help', "+
				"or stop its agent to give them up", o.Node, o.End.Index)
		}
	}
	return nil
}

// restoreRunning restores a backup into the running deployment.
func restoreRunning(a *term.App, cmd *cobra.Command, path string, f recoverFlags) error {
	file, err := readBytes(a, path) // once, so that the nodes get what the operator has seen
	if err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	about, then, err := snapshotfile.Decode(nameOf(path), bytes.NewReader(file))
	if err != nil {
		return err
	}

	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()

	// Download the present state, to compare the backup with it.
	var present bytes.Buffer
	if err := c.SaveSnapshot(ctx, &present); err != nil {
		return err
	}
	current, now, err := fsm.ReadBackup(&present)
	if err != nil {
		return fmt.Errorf("read the present state: %w", err)
	}

	if current.Deployment != about.Deployment {
		return term.Exit(term.ExitRefused, fmt.Errorf("the backup is of deployment %q, and this is %q: "+
			"two deployments must not work on the same storage", about.Deployment, current.Deployment))
	}
	if err := fsm.CheckRestore(then, now); err != nil {
		return term.Exit(term.ExitRefused, errors.New(explain.Error(err)))
	}
	if some := volumesOnlyIn(now, then); some != "" && !now.RestoreKeepsNewer() {
		return term.Exit(term.ExitRefused, fmt.Errorf("until the upgrade is finalized, a restore would forget %s: "+
			"first type 'lockstep upgrade finalize'", some))
	}

	outdated := compareStates(a.Err, about, then, current, now)
	if err := warnOfKeysAt(ctx, a.Err, c, then); err != nil {
		return err
	}
	warning := "This restores the records of the backup on all nodes. Save it first, if you may need it: lockstep state save FILE."
	if err := a.Confirm(f.consent, about.Deployment, "restoring a backup", "", warning); err != nil {
		return err
	}

	if err := c.RestoreSnapshot(ctx, bytes.NewReader(file), about.Deployment, f.reason); err != nil {
		return err
	}

	done := []string{fmt.Sprintf("restored %s to %s", about.Deployment, term.Clock(about.At.Time()))}
	for _, name := range outdated {
		done = append(done, "next: lockstep cluster adopt "+name)
	}
	return a.Report(done...)
}

// compareStates shows what a backup has and what the deployment has now. It returns the
// clusters whose storage an operator must adopt after the restore.
func compareStates(w *term.Screen, about fsm.Backup, then *fsm.State, current fsm.Backup, now *fsm.State) (outdated []string) {
	age := max(current.At.Sub(about.At), 0).Round(time.Second)
	t := term.Table{Header: []string{"", "BACKUP", "NOW"}}
	t.Add("saved", fmt.Sprintf("%s, %v ago", term.Clock(about.At.Time()), age), "-")
	t.Add("log entry", fmt.Sprint(about.Index), fmt.Sprint(current.Index))
	t.Add("holds", contents(then), contents(now))

	for cl := range now.Clusters() {
		was, known := then.Cluster(cl.Name)
		if !known {
			was.ActiveBackendID = "-"
		}
		naming := client.Naming{PrimaryName: now.PrimaryName(cl.Name)}
		is := naming.SiteLabel(cl.ActiveBackendID)
		if then.Origin() == now.Origin() {
			is += ", " + explain.Count(failoversSince(now, cl.Name, about.Index), "failover") + " since"
		}
		t.Add("site of "+cl.Name, naming.SiteLabel(was.ActiveBackendID), is)
		if fsm.SwitchedSince(then, now, cl.Name) {
			outdated = append(outdated, cl.Name)
		}
	}
	w.Table(t)

	var notes []string
	if then.Origin() != now.Origin() {
		notes = append(notes, "The backup is of an earlier deployment with this name. Its volumes come back, and are in error if the driver does not find their data.")
	} else if some := volumesOnlyIn(then, now); some != "" {
		notes = append(notes, fmt.Sprintf("Deleted or forgotten since: %s. A restore brings back their records, and not their data: those whose data is gone will be in error.", some))
	}
	if some := volumesOnlyIn(now, then); some != "" {
		notes = append(notes, fmt.Sprintf("Created since: %s. They stay, with their snapshots and attachments.", some))
	}
	if some := volumesClosedSince(then, now); some != "" && now.RestoreKeepsRestrictions() {
		notes = append(notes, fmt.Sprintf("Read-only since: %s. They stay so.", some))
	}
	for _, name := range outdated {
		notes = append(notes, fmt.Sprintf("%s has switched sites since. It will serve nothing before you type: lockstep cluster adopt %s", name, name))
	}

	if len(notes) > 0 {
		w.Blank()
		w.Line(notes...)
	}
	return outdated
}

// failoversSince counts the failovers of a cluster that were requested after a log index.
func failoversSince(s *fsm.State, cluster string, index uint64) (n int) {
	for f := range s.Failovers(0) {
		if f.Cluster == cluster && f.RequestedIn > index {
			n++
		}
	}
	return n
}

// volumesOnlyIn describes the volumes of one state that the other one does not have. It is
// empty if each is in both.
func volumesOnlyIn(one, other *fsm.State) string {
	return describeVolumes(one, func(v *fsm.Volume) bool {
		_, isInOther := other.Volume(v.ID)
		return !isInOther
	})
}

// volumesClosedSince describes the volumes that have become read-only since a backup.
func volumesClosedSince(then, now *fsm.State) string {
	return describeVolumes(now, func(v *fsm.Volume) bool {
		saved, isSaved := then.Volume(v.ID)
		return isSaved && v.ReadOnly() && !saved.ReadOnly()
	})
}

// describeVolumes counts the volumes that pass a test, and names some. It is empty if none does.
func describeVolumes(s *fsm.State, passes func(*fsm.Volume) bool) string {
	const shown = 10
	n := 0
	var names []string
	for v := range s.Volumes(0) {
		if !passes(&v) {
			continue
		}
		n++
		if n <= shown {
			names = append(names, cmp.Or(v.Name, v.ID))
		}
	}
	switch {
	case n == 0:
		return ""
	case n > shown:
		names = append(names, fmt.Sprintf("and %d more", n-shown))
	}
	return explain.Count(n, "volume") + " (" + strings.Join(names, ", ") + ")"
}
