package postmortem

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// DrillReport tells what a drill has shown, and what it has not.
type DrillReport struct {
	Title     string     `json:"title"`
	Summary   []string   `json:"summary"`
	NotProved []string   `json:"not_proved"`
	Drill     client.Run `json:"drill"`
}

// NewDrill returns the report of a run that is a drill.
func NewDrill(r client.Run) DrillReport {
	asked := fmt.Sprintf("%s asked for it at %s, for %s", requester(r), r.RequestedAt.UTC().Format(time.DateTime+" UTC"), advice.DrillScope(r.Drill.Asked))
	return DrillReport{
		Title: fmt.Sprintf("Drill of %s at %s on %s", r.Cluster, r.SiteName(r.Target), r.RequestedAt.UTC().Format(time.DateOnly)),
		Summary: slices.DeleteFunc([]string{
			sentence(advice.Run(r)), strings.TrimRight(because(asked, r.Reason), ".") + ".",
			oldest(r.Drill), advice.Booted(r), forecast(r), sentence(advice.Leftovers(r)), abridgement(r.Drill),
		}, func(s string) bool { return s == "" }),
		NotProved: advice.NotProvedBy(r), Drill: r,
	}
}

func requester(r client.Run) string {
	switch {
	case r.Drill.Scheduled:
		return "The drill schedule"
	case r.Drill.Operator != "":
		return fmt.Sprintf("Operator %s (%s)", r.Drill.Operator, r.RequestedBy)
	}
	return strings.TrimSpace("Operator " + r.RequestedBy)
}

func abridgement(d *client.Drill) string {
	if !d.Abridged {
		return ""
	}
	return "This report is abridged: it lists no volume that has passed, and at most five findings of each kind."
}

// sentence joins a statement with its details. Those may be the words of a driver or a hook, with a full stop.
func sentence(s advice.Sentence) string {
	return because(s.Clause(), strings.TrimSuffix(s.More, ".")) + "."
}

// oldest says how far the replicas were behind, if the driver knows that of any.
func oldest(d *client.Drill) string {
	most, err := time.ParseDuration(d.Oldest)
	if err != nil { // the drill has no known age
		most = -1
	}
	for _, v := range d.Volumes {
		if age, err := time.ParseDuration(v.Age); err == nil {
			most = max(most, age)
		}
	}
	if most < 0 {
		return ""
	}
	lag := advice.ShownLag(most.String())
	if d.MaxLoss != "" {
		return fmt.Sprintf("The replicas were at most %s behind, and the RPO target is %s.", lag, d.MaxLoss)
	}
	return fmt.Sprintf("The replicas were at most %s behind.", lag)
}

func forecast(r client.Run) string {
	switch staying := advice.Staying(r.Drill); {
	case !advice.HasStep(r, client.StageForecast, client.StepDone):
		return "It has not found out what would stay behind."
	case staying != "":
		return "A forced failover would leave " + staying + " behind."
	case advice.Caveat(r.Drill) != "":
		return "It cannot tell that a forced failover would bring everything back."
	}
	return "It has found nothing that a forced failover would leave behind."
}

// WriteMarkdown writes the report as a Markdown page.
func (r DrillReport) WriteMarkdown(w io.Writer) error {
	var page strings.Builder
	d := r.Drill.Drill
	fmt.Fprintf(&page, "# %s\n\n%s\n", plain(r.Title), plain(strings.Join(r.Summary, " ")))
	writeList(&page, "Warnings", d.Warnings)

	page.WriteString("\n## Steps\n\n| step | state | took | details |\n|---|---|---:|---|\n")
	for _, s := range r.Drill.Steps {
		writeRow(&page, s.Name, s.State, advice.Took(s), advice.RunStep(s).More)
	}
	writeTwins(&page, d.Twins)

	if len(d.Volumes) > 0 {
		page.WriteString("\n## Volumes\n\n| volume | name | follows | copied | writable | equal | bytes compared | age | problem |\n|---|---|---|---|---|---|---:|---:|---|\n")
	}
	for _, v := range d.Volumes {
		if !d.Asked.Point.IsZero() {
			v.Age = advice.CopiedMoment(v)
		}
		writeRow(&page, v.ID, v.Name, yesOrNo(v.Follows), yesOrNo(v.Copied), yesOrNo(v.Writable), yesOrNo(v.Equal),
			fmt.Sprint(v.Compared), v.Age, v.Problem)
	}

	writeStragglers(&page, "Volumes that would stay behind", d.StayingVolumes)
	writeStragglers(&page, "Instances that would stay behind", d.StayingServers)
	writeStragglers(&page, "Instances whose readiness is unknown", d.UnknownServers)
	writeList(&page, "What a drill does not prove", r.NotProved)
	fmt.Fprintf(&page, "\nDrill `%s`.\n", r.Drill.ID)
	writeRecords(&page, block(runFence, r.Drill.Record))

	_, err := io.WriteString(w, page.String())
	return err
}

func writeList(page *strings.Builder, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(page, "\n## %s\n\n", title)
	}
	for _, line := range lines {
		fmt.Fprintf(page, "- %s\n", plain(line))
	}
}

func writeTwins(page *strings.Builder, all []client.Twin) {
	if len(all) > 0 {
		page.WriteString("\n## Test instances\n\n| of server | name | test instance | host | state | started after | console matched after | problem |\n|---|---|---|---|---|---:|---:|---|\n")
	}
	for _, t := range all {
		writeRow(page, t.Server, t.Name, t.ID, t.Host, t.State, t.StartedAfter, t.ReadyAfter, t.Problem)
	}
}

func writeStragglers(page *strings.Builder, title string, all client.Stragglers) {
	if all.Count == 0 {
		return
	}
	fmt.Fprintf(page, "\n## %s\n\n| id | name | why |\n|---|---|---|\n", title)
	for _, s := range all.Named {
		writeRow(page, s.ID, s.Name, s.Why)
	}
	if more := all.Count - len(all.Named); more > 0 {
		writeRow(page, fmt.Sprintf("and %d more", more), "", "")
	}
}

func yesOrNo(value bool) string { //nolint:revive // a value to print, not a control flag
	if value {
		return "yes"
	}
	return "no"
}
