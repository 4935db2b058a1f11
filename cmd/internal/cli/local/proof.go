package local

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/client/postmortem"
	"github.com/lockstep-storage/lockstep/api/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/audit"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// match says whether a record of an export is the one in a node's audit files.
type match struct {
	SHA256  string `json:"sha256"`  // of the record in the export
	Genuine bool   `json:"genuine"` // the files have the same hash
	Node    string `json:"node"`    // that recorded the end; empty if the files lack it
	Number  uint64 `json:"number"`  // of the record in the audit files
}

// proof says whether an export is genuine, which needs all of its records to be.
type proof struct {
	Failover string `json:"failover"` // empty for a drill, and if a run has ended without one
	match

	Summary []string   `json:"summary"` // made from the records, and not from the text around them
	Runs    []runProof `json:"runs,omitempty"`
	Omitted []string   `json:"omitted_runs,omitempty"` // of this failover, which only the audit files have

	problem error
}

type runProof struct {
	Run string `json:"run"`
	match
}

// maxExport bounds the export of a failover, in bytes. It is twice the largest answer that
// the client takes.
const maxExport = 128 << 20

// prove compares the records in an export with the audit files in dir.
func prove(dir, export string) (*proof, error) {
	text, err := userfile.Read(export, maxExport)
	if err != nil {
		return nil, err
	}
	p, err := claimed(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", export, err)
	}
	ends, err := audit.Ends(dir)
	if err != nil {
		return nil, err
	}
	for _, r := range ends {
		if r.Ended.Failover == p.Failover {
			p.compare(r, r.Ended.SHA256)
		}
	}
	if p.SHA256 != "" {
		p.problem = p.doubt(dir, export, "failover", p.Failover)
	}
	if ends, err = audit.RunEnds(dir); err != nil {
		return nil, err
	}
	p.compareRuns(ends)
	for _, run := range p.Runs {
		p.problem = cmp.Or(p.problem, run.doubt(dir, export, "run", run.Run))
	}
	p.Genuine = p.problem == nil
	return p, nil
}

// claimed returns what an export says, with nothing proved yet.
func claimed(text []byte) (*proof, error) {
	runs, err := postmortem.RunRecords(text)
	if err != nil {
		return nil, err
	}
	var f client.Failover
	p := &proof{}
	record, missing := postmortem.Record(text)
	if missing == nil {
		p.match, err = decodeRecord(record, api.RecordedFailover, &f)
	} else if !errors.Is(missing, postmortem.ErrNoRecord) || len(runs) == 0 { // a drill has no failover, and a run may end before its own begins
		err = missing
	}
	if err != nil {
		return nil, err
	}
	for _, record := range runs {
		var run client.Run
		m, err := decodeRecord(record, api.RecordedRun, &run)
		if err != nil {
			return nil, err
		}
		if run.Failover != f.ID || missing != nil && len(runs) > 1 && run.Drill == nil {
			return nil, cmp.Or(missing, fmt.Errorf("run %q is not of failover %q: export the failover again", run.ID, f.ID))
		}
		f.Runs, p.Runs = append(f.Runs, run), append(p.Runs, runProof{run.ID, m})
	}
	slices.SortStableFunc(f.Runs, func(a, b client.Run) int { return a.RequestedAt.Compare(b.RequestedAt) })
	p.Failover, p.Summary = f.ID, p.summaryOf(f)
	return p, nil
}

func (p *proof) summaryOf(f client.Failover) []string {
	switch {
	case p.SHA256 != "":
		return postmortem.New(f).Summary
	case len(f.Runs) > 1:
		return append(postmortem.NewPeriod(client.DrillQuery{}, f.Runs).Summary, "This counts the reports in the export, and does not prove that there were no other drills.")
	case f.Runs[0].Drill != nil:
		return postmortem.NewDrill(f.Runs[0]).Summary
	}
	return []string{advice.Run(f.Runs[0]).Text, "Its failover never began."}
}

func decodeRecord(record []byte, show func([]byte) ([]byte, error), into any) (match, error) {
	shown, err := show(record)
	if err != nil {
		return match{}, err
	}
	return match{SHA256: fmt.Sprintf("%x", sha256.Sum256(record))}, json.Unmarshal(shown, into)
}

func (p *proof) compareRuns(ends []audit.Record) {
	for _, r := range ends {
		exported := false
		for i := range p.Runs {
			if p.Runs[i].Run == r.Outcome.Run {
				exported = true
				p.Runs[i].compare(r, r.Outcome.SHA256)
			}
		}
		if !exported && p.Failover != "" && r.Outcome.Failover == p.Failover {
			p.Omitted = append(p.Omitted, r.Outcome.Run)
		}
	}
}

func (m *match) compare(r audit.Record, hash string) {
	if !m.Genuine {
		m.Node, m.Number, m.Genuine = r.Node, r.Number, hash == m.SHA256 //mutant:export-proved-by-its-name
	}
}

// doubt returns why the record of a failover or a run is not proved, or nil.
func (m *match) doubt(dir, export, kind, id string) error {
	switch {
	case m.Genuine:
		return nil
	case m.Node == "":
		return fmt.Errorf("%s has no end of %s %q: if it has just ended, wait some seconds; else try the audit files of the other nodes", dir, kind, id)
	}
	return fmt.Errorf("%s was changed: %s recorded another end of %s %q, in record %d", export, m.Node, kind, id, m.Number)
}

func (p *proof) print(w *term.Screen) {
	w.Blank()
	for _, run := range p.Runs {
		w.Printf("Run %s is as %s recorded it at its end, in record %d.\n", run.Run, run.Node, run.Number)
	}
	if p.Failover != "" {
		w.Printf("Failover %s is as %s recorded it at its end, in record %d:\n", p.Failover, p.Node, p.Number)
	}
	w.Line(p.Summary...)
	for _, id := range p.Omitted {
		w.Printf("The export lacks the record of run %s, so this summary leaves it out: export the failover again.\n", id)
	}
	w.Line("This comes from the records. The text around them in the export has no hash, and was not checked.")
}
