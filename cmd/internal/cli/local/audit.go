package local

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/postmortem"
	"github.com/lockstep-storage/lockstep/cmd/internal/audit"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/internal/userfile"
)

func auditCommand(a *term.App) *cobra.Command {
	var (
		lines  int
		export string
	)
	tail := &cobra.Command{
		Use: "tail FILE|DIR", Short: "Show the last requests and who made them", Args: term.Arguments("FILE|DIR"),
		Long: `Show the last records of a node's audit files: who asked for what, and the answer. DIR
is audit.directory of the node, or the directory audit in its data_dir. It works without
a node.`,
		Example: "  lockstep audit tail /var/lib/lockstep/audit -n 100",
		RunE:    func(_ *cobra.Command, args []string) error { return auditTail(a, args[0], lines) },
	}
	tail.Flags().IntVarP(&lines, "lines", "n", 20, "number of records to show")
	verify := &cobra.Command{
		Use: "verify DIR", Short: "Find removed, changed and moved records", Args: term.Arguments("DIR"),
		Long: `Check the audit files of a node, and name each place where a record was removed, changed
or moved. It works without a node.

The files alone do not show that their last records are missing, or that all records
after some point were replaced. So compare the last hash with the one in the node's log,
which names it when the node starts and stops, and with each new file.

With --export, also check that the record in a file of 'lockstep failovers export' is the
one that the node saw when the failover ended. The command then tells the story from the
record, because the sentences of the file have no hash.`,
		Example: "  lockstep audit verify /var/lib/lockstep/audit --export postmortem.md",
		RunE:    func(_ *cobra.Command, args []string) error { return auditVerify(a, args[0], export) },
	}
	verify.Flags().StringVar(&export, "export", "", "file of 'lockstep failovers export' to check, as Markdown or JSON")
	return term.Parent("audit", "Show and check the records of what users asked for", tail, verify)
}

func auditTail(a *term.App, path string, lines int) error {
	if lines < 1 {
		return term.Usage("--lines %d: must be at least 1", lines)
	}
	records, err := audit.Tail(path, lines)
	if err != nil {
		return err
	}
	return a.Show(append([]audit.Record{}, records...), func(w *term.Screen) {
		t := term.Table{Header: []string{"AT", "USER", "ROLES", "FROM", "REQUEST", "REASON", "ANSWER"}}
		for _, r := range records {
			asked, answer := strings.TrimSpace(r.Method+" "+r.Path+" "+r.Asked.String()), strings.TrimSpace(fmt.Sprint(r.Status, " ", r.Code))
			if r.Ended != nil {
				asked, answer = "end of failover "+r.Ended.Failover, string(r.Ended.Phase)
			}
			t.Add(term.Clock(r.At), r.User, strings.Join(r.Roles, ","), r.From, asked, r.Reason, answer)
		}
		w.Table(t)
	})
}

// verified is the output of a check of audit files.
type verified struct {
	audit.Report

	Export *proof `json:"export,omitempty"`
}

func auditVerify(a *term.App, dir, export string) error {
	report, err := audit.Verify(dir)
	if err != nil {
		return err
	}
	out := verified{Report: report}
	if export != "" {
		if out.Export, err = prove(dir, export); err != nil {
			return err
		}
	}
	if err := a.Show(out, out.print); err != nil {
		return err
	}
	if len(report.Problems) > 0 {
		return fmt.Errorf("%s: the records are not as the node wrote them: %s", dir, term.Count(len(report.Problems), "problem"))
	}
	return out.Export.problem(dir, export)
}

func (v verified) print(w *term.Screen) {
	for _, p := range v.Problems {
		w.Line(p.String())
	}
	if v.Dropped > 0 {
		w.Printf("The node could not write %s. Its log has them.\n", term.Count(v.Dropped, "record"))
	}
	if v.Records == 0 {
		w.Printf("no records in %s\n", term.Count(v.Files, "file"))
		return
	}
	w.Printf("%s in %s: %d to %d, last hash %s\n", term.Count(v.Records, "record"), term.Count(v.Files, "file"), v.First, v.Last, v.LastHash)
	if v.Export != nil && v.Export.Genuine {
		w.Printf("\nFailover %s is as %s recorded it at its end, in record %d:\n", v.Export.Failover, v.Export.Node, v.Export.Number)
		for _, sentence := range v.Export.Summary {
			w.Line(sentence)
		}
	}
}

// proof says whether an exported failover is the one in a node's audit files.
type proof struct {
	Failover string   `json:"failover"`
	SHA256   string   `json:"sha256"`  // of the record in the export
	Genuine  bool     `json:"genuine"` // the files have the same hash
	Node     string   `json:"node"`    // that recorded the failover; empty if the files lack it
	Number   uint64   `json:"number"`  // of the record in the audit files
	Summary  []string `json:"summary"` // made from the record, and not from the text around it
}

// maxExport bounds the export of a failover, in bytes. It is twice the largest answer that
// the client takes.
const maxExport = 128 << 20

// prove compares the record in an export with the audit files in dir.
func prove(dir, export string) (*proof, error) {
	text, err := userfile.Read(export, maxExport)
	if err != nil {
		return nil, err
	}
	record, err := postmortem.Record(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", export, err)
	}
	shown, err := api.RecordedFailover(record)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", export, err)
	}
	var f client.Failover
	if err := json.Unmarshal(shown, &f); err != nil {
		return nil, fmt.Errorf("%s: %w", export, err)
	}
	ends, err := audit.Ends(dir)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(record)
	p := &proof{Failover: f.ID, SHA256: hex.EncodeToString(sum[:]), Summary: postmortem.New(f).Summary}
	for _, r := range ends {
		if r.Ended.Failover == f.ID && !p.Genuine {
			p.Node, p.Number, p.Genuine = r.Node, r.Number, r.Ended.SHA256 == p.SHA256 //mutant:export-proved-by-its-name
		}
	}
	return p, nil
}

// problem returns why the export is not proved. A nil proof has no problem.
func (p *proof) problem(dir, export string) error {
	switch {
	case p == nil || p.Genuine:
		return nil
	case p.Node == "":
		return fmt.Errorf("%s has no end of failover %q: try the audit files of the other nodes", dir, p.Failover)
	}
	return fmt.Errorf("%s was changed: %s recorded another end of failover %q, in record %d", export, p.Node, p.Failover, p.Number)
}
