package postmortem

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/text/visible"
)

// WriteMarkdown writes the report as a Markdown page.
func (r Report) WriteMarkdown(w io.Writer) error {
	var page strings.Builder
	section := func(title string) { fmt.Fprintf(&page, "\n## %s\n\n", title) }
	fmt.Fprintf(&page, "# %s\n\n%s\n", plain(r.Title), plain(strings.Join(r.Summary, " ")))

	section("Timeline")
	fmt.Fprintf(&page, "The request came at %s. The times are those of the leader's clock.\n\n", record{r.Failover}.began().UTC().Format(time.RFC3339Nano))
	page.WriteString("| ms | event |\n|---:|---|\n")
	for _, e := range r.Timeline {
		fmt.Fprintf(&page, "| %d | %s |\n", e.OffsetMS, plain(e.Event))
	}

	section("Members")
	r.members(&page)
	section("Volumes")
	r.volumes(&page)
	for _, run := range r.Failover.Runs {
		section("Run " + plain(run.ID))
		writeRun(&page, run)
	}
	if len(r.Servers) > 0 {
		section("Instances")
		r.writeServers(&page)
	}

	writeList(&page, "What was lost", r.Lost)
	fmt.Fprintf(&page, "\nFailover `%s`, epoch %d.\n", r.Failover.ID, r.Failover.Epoch)
	blocks := []string{block(fence, r.Failover.Record)}
	for _, run := range r.Failover.Runs {
		blocks = append(blocks, block(runFence, run.Record))
	}
	writeRecords(&page, strings.Join(blocks, ""))
	_, err := io.WriteString(w, page.String())
	return err
}

// block returns a record as a page holds it, or nothing for one that is missing.
func block(mark string, record []byte) string {
	if len(record) == 0 {
		return ""
	}
	return fmt.Sprintf("%s%s\n```\n", mark, visible.JSON(record))
}

func writeRecords(page *strings.Builder, blocks string) {
	if blocks != "" {
		page.WriteString("\n## Record\n\n`lockstep security audit verify DIR --export FILE` compares these facts with the audit files of a node.\n" + blocks)
	}
}

func (r Report) members(page *strings.Builder) {
	if len(r.Failover.Members) == 0 {
		page.WriteString("No member took part.\n")
		return
	}

	state := "state"
	if r.Failover.Finished() {
		state = "state at the end"
	}
	fmt.Fprintf(page, "| member | %s | since, ms | since then |\n|---|---|---:|---|\n", state)

	for _, m := range r.Failover.Members {
		since, later := "", ""
		if n := len(m.Reports); n > 0 {
			since = fmt.Sprint(record{r.Failover}.offset(m.Reports[n-1].At).Milliseconds())
		}
		if m.State == client.MemberSwitched && stateOf(m) != m.State {
			later = "switched at " + m.At.UTC().Format(time.DateTime+" UTC")
		}

		state := stateOf(m)
		if len(m.Reports) == 0 && r.Failover.Finished() {
			state = "did not answer"
		}
		fmt.Fprintf(page, "| %s | %s | %s | %s |\n", plain(m.Host), state, since, later)
	}
}

func (r Report) volumes(page *strings.Builder) {
	results := r.Failover.Results
	switch {
	case r.Failover.SwitchedAt.IsZero():
		page.WriteString("No volume has changed its site.\n")
		return
	case results.Failed == 0:
		page.WriteString("Every replicated volume failed over.\n")
		return
	}
	page.WriteString("| volume that did not follow | reason |\n|---|---|\n")
	for _, v := range results.Volumes {
		fmt.Fprintf(page, "| %s | %s |\n", plain(v.ID), plain(v.Reason))
	}
	if named := uint64(len(results.Volumes)); results.Failed > named {
		fmt.Fprintf(page, "| and %d more | |\n", results.Failed-named)
	}
}

// plain escapes a text, so that the words of users and drivers stay in their cell and
// contain no markup.
func plain(text string) string {
	var escaped strings.Builder
	for _, r := range visible.Text(strings.Join(strings.Fields(text), " ")) {
		if strings.ContainsRune("\\`*_|<>[]#", r) {
			escaped.WriteByte('\\')
		}
		escaped.WriteRune(r)
	}
	return escaped.String()
}
