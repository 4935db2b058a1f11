package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/seal"
	"github.com/lockstep-storage/lockstep/cmd/internal/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/raftnode"
)

func (a *app) snapshot() *cobra.Command {
	var f recoverFlags
	restore := &cobra.Command{
		Use: "restore FILE [CONFIG]", Short: "Return to the state of a snapshot", Args: arguments("FILE", "[CONFIG]"),
		Long: `Return the running deployment to the state of a snapshot, on all nodes at once. This needs
the role admin. The command first shows what has changed since. It brings back the records
of volumes, and not their data. If it fails, the old state stays, and you can repeat it.

If all data directories are lost, found the deployment again on the node that CONFIG
configures. Its agent must be stopped, and its data directory must be empty. The other
nodes join with empty data directories. The command refuses if one of them runs and still
has data.

If the storage has seen newer failovers than the snapshot, no member works on it before
you have checked what it says: see 'lockstep cluster adopt'.

The FILE - is standard input. The command then needs --yes or --confirm.`,
		Example: `  lockstep snapshot restore east.snapshot --reason 'a script deleted all volumes'
  lockstep snapshot restore east.snapshot /etc/lockstep/lockstep.yaml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return a.restoreRunning(cmd, args[0], f)
			}
			return a.snapshotRestore(cmd.Context(), args[0], args[1], f)
		},
	}
	f.register(restore)
	all := parent("snapshot", "Save, inspect and restore the state of the deployment",
		a.snapshotSave(),
		&cobra.Command{
			Use: "inspect FILE", Short: "Check a snapshot and show what it holds", Args: arguments("FILE"),
			Long: "Check a snapshot and show what it holds, without a node. With -o json, show every record.\nThe FILE - is standard input.",
			RunE: func(_ *cobra.Command, args []string) error { return a.snapshotInspect(args[0]) },
		},
		restore,
	)
	for _, earlier := range a.volumeSnapshots() { // the release df4a9ef has them here
		earlier.Hidden = true
		all.AddCommand(earlier)
	}
	return all
}

func printSnapshot(w io.Writer, about fsm.Backup, s *fsm.State) error {
	var t table
	t.add("deployment", about.Deployment)
	t.add("saved", fmt.Sprintf("%s by %s", clock(about.At.Time()), about.Node))
	t.add("up to entry", fmt.Sprint(about.Index))
	t.add("holds", contents(s))
	if needed := keyFiles(s, nil); needed != "" {
		t.add("needs", needed+" from keys/ in a node's data directory, which it does not contain")
	}
	return t.print(w)
}

// contents counts the clusters, services and volumes of a state.
func contents(s *fsm.State) string {
	clusters, services := 0, 0
	for range s.Clusters() {
		clusters++
	}
	for range s.Services() {
		services++
	}
	return holds(clusters, services, s.VolumeCount())
}

func (a *app) snapshotInspect(path string) error {
	about, s, err := a.readSnapshot(path)
	if err != nil {
		return err
	}
	if a.output == formatTable {
		return printSnapshot(a.Out, about, s)
	}
	sites, left := []any{}, []any{}
	for cl := range s.Clusters() {
		sites = append(sites, records(s.Sites(cl.Name))...)
		left = append(left, records(s.OldSites(cl.Name))...)
	}
	operations := []any{}
	for svc := range s.Services() {
		operations = append(operations, records(slices.Values(s.Owed(svc.Host, math.MaxInt)))...)
	}
	recoveries := []any{}
	if last, ok := s.Recovered(); ok {
		recoveries = append(recoveries, record[fsm.Recovery]{last})
	}
	return a.show(map[string]any{
		"snapshot": about, "format": s.Format(), "recoveries": recoveries, "operations": operations, "quotas": records(s.Quotas()),
		"nodes": records(s.Nodes()), "clusters": records(s.Clusters()), "services": records(s.Services()),
		"sites": sites, "old_sites": left, "failovers": records(s.Failovers(0)), "volume_types": records(s.VolumeTypes()),
		"volumes": records(s.Volumes(0)), "volume_snapshots": records(s.Snapshots(0)), "attachments": records(s.EveryAttachment(0)),
		"groups": records(s.Groups(0)), "group_types": records(s.GroupTypes()), "events": records(s.Events(0)),
	}, nil)
}

// records returns the records in the form in which they are printed.
func records[V any](all iter.Seq[V]) []any {
	list := []any{}
	for v := range all {
		list = append(list, record[V]{v})
	}
	return list
}

// record is a record of the state whose fields have JSON names like those of the API.
type record[V any] struct{ of V }

// capital matches the start of a word inside a field's name.
var capital = regexp.MustCompile(`([a-z0-9])([A-Z])`)

// MarshalJSON implements [json.Marshaler].
func (r record[V]) MarshalJSON() ([]byte, error) {
	raw, err := json.Marshal(r.of)
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(raw, &fields); err != nil {
		return nil, err
	}
	named := make(map[string]json.RawMessage, len(fields))
	for name, value := range fields {
		named[strings.ToLower(capital.ReplaceAllString(name, "${1}_$2"))] = value
	}
	return json.Marshal(named)
}

func (a *app) snapshotRestore(ctx context.Context, path, config string, f recoverFlags) error {
	about, s, err := a.readSnapshot(path)
	if err != nil {
		return err
	}
	cfg, err := loadStopped(config)
	if err != nil {
		return err
	}
	if cfg.Deployment != about.Deployment {
		return &exitError{code: ExitRefused, err: fmt.Errorf("the snapshot is of deployment %q, and %s configures %q: "+
			"two deployments must not work on the same storage", about.Deployment, config, cfg.Deployment)}
	}
	c, err := a.openCopy(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // a failure to close changes nothing that was written
	if err := restorable(c.SurvivorsOf(ctx, s)); err != nil {
		return &exitError{code: ExitRefused, err: err}
	}
	if err := printSnapshot(a.Err, about, s); err != nil {
		return err
	}
	stored, _ := seal.Stored(cfg.DataDir) // a key that cannot be read is missing
	warnOfKeys(a.Err, s, stored, seal.Dir(cfg.DataDir))
	warning := "\nThis founds the deployment again. Changes since then are lost. Nodes that still have data of it can return only with\nempty data directories."
	if err := a.confirm(f.consent, cfg.Deployment, "restoring a snapshot", warning); err != nil {
		return err
	}
	did, err := c.Restore(s, f.recovery())
	if err != nil {
		return &exitError{code: ExitRefused, err: err}
	}
	return a.showRecovery(did, "restored "+cfg.Deployment)
}

// restorable returns why a backup must not become the deployment. A node that runs with
// data would work on beside it, on the same storage.
func restorable(others []raftnode.Survivor) error {
	for _, o := range others {
		if o.Leads {
			return fmt.Errorf("node %s leads: the deployment works, and takes this node in when its agent starts; "+
				"to return it to the snapshot, leave out CONFIG", o.Node)
		}
	}
	for _, o := range others {
		if o.End.Index > 0 {
			return fmt.Errorf("node %s has data of the deployment, up to entry %d: continue with them, see 'lockstep recover --help', "+
				"or stop its agent to give them up", o.Node, o.End.Index)
		}
	}
	return nil
}

// restoreRunning restores a snapshot into the running deployment.
func (a *app) restoreRunning(cmd *cobra.Command, path string, f recoverFlags) error {
	file, err := a.snapshotBytes(path) // once, so that the nodes get what the operator has seen
	if err != nil {
		return fmt.Errorf("read the snapshot: %w", err)
	}
	about, then, err := snapshotfile.Decode(snapshotName(path), bytes.NewReader(file))
	if err != nil {
		return err
	}
	c, ctx, cancel, err := a.clientFor(cmd, waitTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	var present bytes.Buffer
	if err := c.SaveSnapshot(ctx, &present); err != nil {
		return err
	}
	current, now, err := fsm.ReadBackup(&present)
	if err != nil {
		return fmt.Errorf("read the present state: %w", err)
	}
	if current.Deployment != about.Deployment {
		return &exitError{code: ExitRefused, err: fmt.Errorf("the snapshot is of deployment %q, and this is %q: "+
			"two deployments must not work on the same storage", about.Deployment, current.Deployment)}
	}
	if err := fsm.CheckRestore(then, now); err != nil {
		return &exitError{code: ExitRefused, err: errors.New(explain.Error(err))}
	}
	outdated, err := compareStates(a.Err, about, then, current, now)
	if err = cmp.Or(err, warnOfKeysAt(ctx, a.Err, c, then)); err != nil {
		return err
	}
	warning := "\nThis replaces the present state on all nodes. Save it first, if you may need it: lockstep snapshot save FILE."
	if err := a.confirm(f.consent, about.Deployment, "restoring a snapshot", warning); err != nil {
		return err
	}
	if err := c.RestoreSnapshot(ctx, bytes.NewReader(file), about.Deployment, f.reason); err != nil {
		return err
	}
	done := []string{fmt.Sprintf("restored %s to %s", about.Deployment, clock(about.At.Time()))}
	for _, name := range outdated {
		done = append(done, "next: lockstep cluster adopt "+name)
	}
	return a.done("%s", strings.Join(done, "\n"))
}

// compareStates shows what a snapshot has and what the deployment has now. It returns the
// clusters whose storage an operator must adopt after the restore.
func compareStates(w io.Writer, about fsm.Backup, then *fsm.State, current fsm.Backup, now *fsm.State) (outdated []string, err error) {
	age := max(current.At.Sub(about.At), 0).Round(time.Second)
	t := table{header: []string{"", "SNAPSHOT", "NOW"}}
	t.add("saved", fmt.Sprintf("%s, %v ago", clock(about.At.Time()), age), "-")
	t.add("log entry", fmt.Sprint(about.Index), fmt.Sprint(current.Index))
	t.add("holds", contents(then), contents(now))
	for cl := range now.Clusters() {
		was, known := then.Cluster(cl.Name)
		if !known {
			was.ActiveBackendID = "-"
		}
		is := cl.ActiveBackendID
		if then.Origin() == now.Origin() {
			is += ", " + count(failoversSince(now, cl.Name, about.Index), "failover") + " since"
		}
		t.add("site of "+cl.Name, was.ActiveBackendID, is)
		if fsm.SwitchedSince(then, now, cl.Name) {
			outdated = append(outdated, cl.Name)
		}
	}
	if err := t.print(w); err != nil {
		return nil, err
	}
	var notes []string
	if then.Origin() != now.Origin() {
		notes = append(notes, "The snapshot is of an earlier deployment with this name. Its volumes come back, and are in error if the driver does not find their data.")
	} else if some := volumesOnlyIn(then, now); some != "" {
		notes = append(notes, fmt.Sprintf("Deleted or forgotten since: %s. A restore brings back their records, and not their data: those whose data is gone will be in error.", some))
	}
	if some := volumesOnlyIn(now, then); some != "" {
		notes = append(notes, fmt.Sprintf("Created since: %s. A restore forgets them, and their data stays on the storage.", some))
	}
	for _, name := range outdated {
		notes = append(notes, fmt.Sprintf("%s has switched sites since. It will serve nothing before you type: lockstep cluster adopt %s", name, name))
	}
	if len(notes) > 0 {
		_, err = fmt.Fprintln(w, "\n"+strings.Join(notes, "\n"))
	}
	return outdated, err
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
	const shown = 10
	n, names := 0, []string{}
	for v := range one.Volumes(0) {
		if _, ok := other.Volume(v.ID); ok {
			continue
		}
		if n++; n <= shown {
			names = append(names, cmp.Or(v.Name, v.ID))
		}
	}
	switch {
	case n == 0:
		return ""
	case n > shown:
		names = append(names, fmt.Sprintf("and %d more", n-shown))
	}
	return count(n, "volume") + " (" + strings.Join(names, ", ") + ")"
}
