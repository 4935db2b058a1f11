package local

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
	"github.com/lockstep-storage/lockstep/fsm/explain"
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
		Example: "  lockstep security audit tail /var/lib/lockstep/audit -n 100",
		RunE:    func(_ *cobra.Command, args []string) error { return auditTail(a, args[0], lines) },
	}
	tail.Flags().IntVarP(&lines, "lines", "n", 20, "number of records to show")
	verify := &cobra.Command{
		Use: "verify DIR", Short: "Find removed, changed and moved records", Args: term.Arguments("DIR"),
		Long: `Verify a node's audit files, and report each removed, changed or moved record. No running
node is needed.

The files alone cannot reveal that the last records are missing, or that all records after
some point were replaced. To detect that, compare the last hash with the one that the node
logs at each start, stop and file rotation.

With --export, also verify the record in a file from 'lockstep history failovers export'
or 'lockstep history drills export' against the node's hash. The command prints the summary
again from that record, because the hash does not cover the file's prose.`,
		Example: "  lockstep security audit verify /var/lib/lockstep/audit --export postmortem.md",
		RunE:    func(_ *cobra.Command, args []string) error { return auditVerify(a, args[0], export) },
	}
	verify.Flags().StringVar(&export, "export", "", "exported failover or drill to check, as Markdown or JSON")
	return term.Parent("audit", "Show and verify the audit log", tail, verify)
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
			request := strings.TrimSpace(r.Method + " " + r.Path + " " + r.Asked.String())
			answer := strings.TrimSpace(fmt.Sprint(r.Status, " ", r.Code))

			// Some records describe an event instead of a request.
			if r.Ended != nil {
				request = "end of failover " + r.Ended.Failover
				answer = string(r.Ended.Phase)
			}
			if r.Unclean() {
				answer = "records may be missing"
			}
			if r.Outcome != nil {
				request = r.Outcome.Subject()
				answer = r.Outcome.State
			}

			t.Add(term.Clock(r.At), r.User, strings.Join(r.Roles, ","), r.From, request, r.Reason, answer)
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
		return fmt.Errorf("%s: the records are not as the node wrote them: %s", dir, explain.Count(len(report.Problems), "problem"))
	}
	if out.Export == nil {
		return nil
	}
	return out.Export.problem
}

func (v verified) print(w *term.Screen) {
	for _, p := range v.Problems {
		w.Line(p.String())
	}

	if v.Dropped > 0 {
		w.Printf("The node could not write %s. Its log has them.\n", explain.Count(v.Dropped, "record"))
	}
	for _, number := range v.Unclean {
		w.Printf("Records may be missing before record %d: the node had stopped without closing its files. Look in its log.\n", number)
	}
	if v.Unclosed {
		w.Line("The last records may be missing: the node has stopped without closing its files. Look in its log.")
	}

	if v.Records == 0 {
		w.Printf("no records in %s\n", explain.Count(v.Files, "file"))
		return
	}
	w.Printf("%s in %s: %d to %d, last hash %s\n", explain.Count(v.Records, "record"), explain.Count(v.Files, "file"), v.First, v.Last, v.LastHash)
	if v.Export != nil && v.Export.Genuine {
		v.Export.print(w)
	}
}
