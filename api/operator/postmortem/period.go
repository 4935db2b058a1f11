package postmortem

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// PeriodReport tells what the drills of a period have shown.
type PeriodReport struct {
	client.DrillQuery

	Title     string       `json:"title"`
	Summary   []string     `json:"summary"` // a sentence for each site of each cluster
	NotProved []string     `json:"not_proved"`
	Drills    []client.Run `json:"drills"` // the oldest first
}

// NewPeriod returns the report of the drills that a query has found.
func NewPeriod(q client.DrillQuery, drills []client.Run) PeriodReport {
	p := PeriodReport{DrillQuery: q, Title: "Drills", NotProved: advice.NotProved(), Drills: slices.Clone(drills)}
	if q.Cluster != "" {
		p.Title += " of " + q.Cluster
	}
	if !q.Since.IsZero() {
		p.Title += " from " + date(q.Since)
	}
	if !q.Before.IsZero() {
		p.Title += " until " + date(q.Before.Add(-time.Nanosecond))
	}

	slices.SortStableFunc(p.Drills, func(a, b client.Run) int { return a.RequestedAt.Compare(b.RequestedAt) })
	sites := map[string][]client.Run{}
	for _, r := range p.Drills {
		site := r.Cluster + " at " + r.SiteName(r.Target)
		sites[site] = append(sites[site], r)
	}

	for _, site := range slices.Sorted(maps.Keys(sites)) {
		p.Summary = append(p.Summary, site+" had "+tally(sites[site]))
	}
	if len(drills) == 0 {
		p.Summary = []string{"No drill of this period is on record."}
	}
	return p
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// tally counts the drills of one site, which come oldest first.
func tally(drills []client.Run) string {
	all, results, good := 0, map[string]int{}, map[string]bool{}
	for _, r := range drills {
		all += 1 + r.Drill.Alike
		results[advice.DrillResult(r)] += 1 + r.Drill.Alike
		if r.Drill.Passed {
			good[date(r.RequestedAt)] = true
		}
	}
	var parts []string
	for _, result := range slices.Sorted(maps.Keys(results)) {
		parts = append(parts, fmt.Sprint(results[result], " ", result))
	}
	return fmt.Sprintf("%s from %s to %s: %s. A drill passed on %s.", explain.Count(all, "drill"),
		date(drills[0].RequestedAt), date(drills[len(drills)-1].RequestedAt), strings.Join(parts, ", "), explain.Count(len(good), "day"))
}

// WriteMarkdown writes the report as a Markdown page.
func (p PeriodReport) WriteMarkdown(w io.Writer) error {
	var page, blocks strings.Builder
	fmt.Fprintf(&page, "# %s\n", plain(p.Title))
	writeList(&page, "Summary", p.Summary)
	if len(p.Drills) > 0 {
		page.WriteString("\n## Drills\n\n| requested, UTC | cluster | site | result | volumes | behind | promised | asked by | why | drill |\n|---|---|---|---|---:|---:|---:|---|---|---|\n")
	}
	for _, r := range p.Drills {
		said := advice.DrillVerdict(r)
		writeRow(&page, r.RequestedAt.UTC().Format(time.DateTime), r.Cluster, r.SiteLabel(r.Target), said.Text, advice.DrillCoverageCell(r.Drill),
			r.Drill.Oldest, r.Drill.MaxLoss, requester(r), said.More, r.ID)
		blocks.WriteString(block(runFence, r.Record))
	}
	writeList(&page, "What a drill does not prove", p.NotProved)
	writeRecords(&page, blocks.String())
	_, err := io.WriteString(w, page.String())
	return err
}
