package backup

import (
	"encoding/json"
	"iter"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func inspectCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use: "inspect FILE", Short: "Verify a state backup and show its contents", Args: term.Arguments("FILE"),
		Long: "Verify a state backup and show its contents. No node is needed. With -o json, show every record.\nUse - as FILE to read standard input.",
		RunE: func(_ *cobra.Command, args []string) error { return inspect(a, args[0]) },
	}
}

func inspect(a *term.App, path string) error {
	about, s, err := Read(a, path)
	if err != nil {
		return err
	}
	if a.Output == term.FormatTable {
		return a.Show(about, func(w *term.Screen) { printBackup(w, about, s) })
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

	return a.Show(map[string]any{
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
