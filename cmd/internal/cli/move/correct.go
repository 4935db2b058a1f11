package move

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

type correctFlags struct {
	dump                     string
	replicated, unreplicated []string
	onlyPlan                 bool
	consent                  term.Consent
}

// correction is a volume whose record is wrong about its replication.
type correction struct {
	VolumeID   string `json:"volume_id"`
	Name       string `json:"name"`
	Replicated bool   `json:"replicated"` // the right value
	Corrected  bool   `json:"corrected"`
	Problem    string `json:"problem,omitempty"`
}

func correctCommand(a *term.App) *cobra.Command {
	var flags correctFlags
	cmd := &cobra.Command{
		Use: "correct", Short: "Correct which volumes count as replicated", Args: term.Arguments(),
		Long: `Releases before 0.5.0 took a volume for replicated only if its type said so. Some arrays
replicate other volumes too, and a failover leaves those in error.

--dump gives each imported volume the replication status that it had in Cinder, unless it
has been retyped or migrated since. Name other volumes by id, after checking them on the
array. The command changes only records, and can be repeated.`,
		Example: "  lockstep import correct --dump cinder.dump --dry-run",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if flags.dump == "" && len(flags.replicated)+len(flags.unreplicated) == 0 {
				return term.Usage("no volumes are named: add --dump, --replicated or --unreplicated")
			}
			return withDeployment(a, cmd, func(ctx context.Context, d *deployment) error { return d.correct(ctx, flags) })
		},
	}
	cmd.Flags().StringVar(&flags.dump, "dump", "", "a dump of the database of the stopped Cinder")
	cmd.Flags().StringSliceVar(&flags.replicated, "replicated", nil, "ids of volumes that the storage replicates")
	cmd.Flags().StringSliceVar(&flags.unreplicated, "unreplicated", nil, "ids of volumes without a replica")
	cmd.Flags().BoolVar(&flags.onlyPlan, "dry-run", false, "only list the corrections")
	flags.consent.Register(cmd)
	return a.TakesReason(cmd)
}

func (d *deployment) correct(ctx context.Context, flags correctFlags) error {
	corrections, err := d.findCorrections(ctx, flags)
	if err != nil {
		return err
	}
	if !flags.onlyPlan && len(corrections) > 0 {
		err = d.app.Confirm(flags.consent, d.status.Deployment, "correcting the replication of volumes",
			fmt.Sprintf("This changes whether a failover promotes %s.", explain.Count(len(corrections), "volume")),
			"The storage is not checked. --dry-run lists the volumes.")
		if err != nil {
			return err
		}
		err = d.applyCorrections(ctx, corrections)
	}
	return errors.Join(d.app.Show(corrections, func(w *term.Screen) { printCorrections(w, corrections) }), err)
}

func (d *deployment) findCorrections(ctx context.Context, flags correctFlags) ([]correction, error) {
	records, err := d.readRecords(ctx)
	if err != nil {
		return nil, err
	}
	volumes := volumesByID(records)

	// The operator's word overrides the dump.
	wanted := map[string]bool{}
	if flags.dump != "" {
		if wanted, err = d.replicationInDump(flags.dump, records); err != nil {
			return nil, err
		}
	}
	for _, id := range flags.replicated {
		wanted[id] = true
	}
	for _, id := range flags.unreplicated {
		if slices.Contains(flags.replicated, id) {
			return nil, term.Usage("volume %q is both --replicated and --unreplicated: choose one", id)
		}
		wanted[id] = false
	}

	corrections := []correction{}
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		v := volumes[id]
		if v == nil {
			return nil, refused("no volume has the id %q, and nothing has changed: see 'lockstep volume list'", id)
		}
		if v.Replicated != wanted[id] {
			corrections = append(corrections, correction{VolumeID: id, Name: v.Name, Replicated: wanted[id]})
		}
	}
	return corrections, nil
}

// replicationInDump returns, by volume ID, whether Cinder counted a volume as replicated. It includes only the
// volumes whose status contradicts their type. For the others, the import was right, or has found their replicas
// missing.
func (d *deployment) replicationInDump(path string, current []fsm.Record) (map[string]bool, error) {
	l, err := load(path, nil)
	switch {
	case err != nil:
		return nil, err
	case l.ID != d.found.Source.Cloud:
		return nil, refused("deployment %s was not imported from the cloud in %s: check the file and --addr", d.status.Deployment, path)
	case fsm.TimeOf(l.At) < fsm.TimeOf(d.found.Source.At):
		return nil, refused("%s is older than the imported dump: read the stopped Cinder's database again", path)
	}

	volumes := volumesByID(current)
	oldTypes := typesByName(l.Records)
	newTypes := typesByName(current)
	replicated := map[string]bool{}
	for id, was := range volumesByID(l.Records) {
		is := volumes[id]
		if is == nil || is.Uncreated {
			continue
		}
		oldType := oldTypes[was.VolumeType]
		unchanged := newTypes[is.VolumeType].ID == oldType.ID && is.Cluster == was.Cluster && is.NameID == was.NameID
		if unchanged && was.Replicated != oldType.Replicated() {
			replicated[id] = was.Replicated
		}
	}
	return replicated, nil
}

func volumesByID(records []fsm.Record) map[string]*fsm.Volume {
	volumes := map[string]*fsm.Volume{}
	for _, r := range records {
		if r.Volume != nil {
			volumes[r.Volume.ID] = r.Volume
		}
	}
	return volumes
}

func typesByName(records []fsm.Record) map[string]fsm.VolumeType {
	types := map[string]fsm.VolumeType{}
	for _, r := range records {
		if r.VolumeType != nil {
			types[r.VolumeType.Name] = *r.VolumeType
		}
	}
	return types
}

// applyCorrections notes the result in each correction. A refused one does not stop the others.
func (d *deployment) applyCorrections(ctx context.Context, corrections []correction) error {
	shown := newProgress(d.app.Err)
	sent := bar{label: "Correcting volumes", total: uint64(len(corrections))}
	refusals := 0

	for i := range corrections {
		c := &corrections[i]
		err := d.CorrectReplication(ctx, client.ReplicationCorrection{VolumeID: c.VolumeID, Replicated: c.Replicated})
		switch {
		case err == nil:
			c.Corrected = true
		case term.ExitCode(err) == term.ExitRefused:
			c.Problem = err.Error()
			refusals++
		default:
			return err
		}
		sent.done++
		shown.update(sent)
	}
	shown.end(sent)

	if refusals > 0 {
		return refused("%s could not be corrected: fix each listed problem, and repeat this command", explain.Count(refusals, "volume"))
	}
	return nil
}

func printCorrections(w *term.Screen, corrections []correction) {
	if len(corrections) == 0 {
		w.Say("No volume needs a correction.")
		return
	}
	t := term.Table{Header: []string{"VOLUME", "NAME", "BECOMES", "RESULT"}}
	for _, c := range corrections {
		becomes := "unreplicated"
		if c.Replicated {
			becomes = "replicated"
		}
		result := "not changed yet"
		if c.Corrected {
			result = "corrected"
		} else if c.Problem != "" {
			result = c.Problem
		}
		t.Add(c.VolumeID, c.Name, becomes, result)
	}
	w.Table(t)
}
