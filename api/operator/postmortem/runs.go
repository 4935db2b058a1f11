package postmortem

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// servers returns what became of each server in all runs, by name.
func (r record) servers() []client.RunServer {
	last := map[string]client.RunServer{}
	for _, run := range r.Runs {
		for _, s := range run.Servers {
			// A later run lists the servers that work, too. That changes nothing for them.
			if !arrived(last[s.ID]) || s.State != client.ServerCurrent && s.State != client.ServerLeft {
				last[s.ID] = s
			}
		}
	}
	return slices.SortedFunc(maps.Values(last), func(a, b client.RunServer) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
}

func arrived(s client.RunServer) bool {
	return s.State == client.ServerFollowed || s.State == client.ServerCurrent
}

func behind(servers []client.RunServer) int {
	isDone := func(s client.RunServer) bool {
		return arrived(s) || (s.State == client.ServerLeft && s.Way == "delete")
	}
	return len(slices.DeleteFunc(slices.Clone(servers), isDone))
}

// ran returns the sentences of the summary about runs and their servers.
func (r record) ran(servers []client.RunServer) (sentences []string) {
	if n := len(r.Runs); n > 0 {
		if n > 1 {
			sentences = append(sentences, fmt.Sprintf("There were %d runs, and this summary tells of the last.", n))
		}
		sentences = append(sentences, advice.Run(r.Runs[n-1]).Text)
	}
	if len(servers) == 0 {
		return sentences
	}
	sentences = append(sentences, "Instances: "+advice.CountServers(servers)+".")
	unreachable := slices.DeleteFunc(slices.Clone(servers), func(s client.RunServer) bool { return !s.Unreachable })
	if len(unreachable) > 0 {
		sentences = append(sentences, fmt.Sprintf("%d of them ran, but could not be reached.", len(unreachable)))
	}
	return append(sentences, r.downtime(servers)...)
}

// downtime says how long it took until the last server ran, if any has followed.
func (r record) downtime(servers []client.RunServer) []string {
	var last time.Time
	subject := "The last instance"
	for _, s := range servers {
		switch {
		case s.State != client.ServerFollowed: // the record does not know since when it runs, if it does
			subject = "The last of the recovered instances"
		case s.Running && !s.StaysOff && s.EndedAt.After(last):
			last = s.EndedAt
		}
	}
	if last.IsZero() {
		return nil
	}

	since := func(from time.Time) time.Duration { return last.Sub(from).Round(time.Millisecond) }
	text := fmt.Sprintf("%s ran %s after the request", subject, since(r.began()))
	switch {
	case r.Mode == client.Planned:
	case r.Contact.At.IsZero():
		text += fmt.Sprintf("; this record does not know when %s was lost", r.SiteName(r.From))
	default:
		text += fmt.Sprintf(", and %s after the loss of %s, counted from the last contact", since(r.Contact.At), r.SiteName(r.From))
	}
	return []string{text + "."}
}

// began returns the time of the operator's request. A planned run begins before its failover.
func (r record) began() time.Time {
	if len(r.Runs) > 0 && r.Runs[0].RequestedAt.Before(r.RequestedAt) {
		return r.Runs[0].RequestedAt
	}
	return r.RequestedAt
}

// lostByServers returns what the failover has cost the servers.
func (r record) lostByServers(servers []client.RunServer) []string {
	lost := r.downtime(servers)
	if n := behind(servers); n > 0 && !r.SwitchedAt.IsZero() {
		lost = append(lost, fmt.Sprintf("%s could not be recovered so far, and may have lost writes.", explain.Count(n, "instance")))
	}
	return lost
}

// adder adds an event to a timeline, unless its time is zero.
type adder func(at time.Time, format string, args ...any)

func (add adder) run(run client.Run) {
	for _, s := range run.Steps {
		if s.Stage != client.StageFailover { // it has its own events
			add.step(s)
		}
	}
	end := run.State
	if run.CancelledBy != "" {
		end += ", at the word of " + run.CancelledBy
	}
	add(run.FinishedAt, "%s", because("the run is "+end, run.Error))
}

func (add adder) step(s client.RunStep) {
	for _, a := range s.Attempts {
		add(a.ClaimedAt, "step %s, attempt %d: %s begins", s.Name, a.Number, a.Executor)
		add(a.EndedAt, "step %s, attempt %d: %s", s.Name, a.Number, because(a.End+" on "+a.Executor, a.Error))
	}
	if n := len(s.Attempts); n == 0 || s.Attempts[n-1].End != s.State {
		add(s.FinishedAt, "step %s: %s", s.Name, strings.TrimSpace(s.State+" "+advice.RunStep(s).More))
	}
}

func writeRun(page *strings.Builder, run client.Run) {
	sentences := []string{sentence(advice.Run(run))}
	for _, named := range []struct {
		as    string
		names []string
	}{{"Hosts named as lost", advice.LostHosts(run.Asked)}, {"Hosts fenced", run.FencedHosts}, {"Instances to leave", run.Asked.Leave}} {
		if len(named.names) > 0 {
			sentences = append(sentences, fmt.Sprintf("%s: %s.", named.as, strings.Join(named.names, ", ")))
		}
	}

	fmt.Fprintf(page, "%s\n\n| step | stage | state | details |\n|---|---|---|---|\n", plain(strings.Join(sentences, " ")))
	for _, s := range run.Steps {
		writeRow(page, s.Name, s.Stage, s.State, advice.RunStep(s).More)
	}

	if run.Policy != "" {
		page.WriteString("\n| check of the policy | what the leader knew before the fence |\n|---|---|\n")
	}
	for _, c := range run.Evidence {
		writeRow(page, c.Name, c.Message)
	}

	gap := "\n"
	for _, s := range run.Servers {
		if s.State == client.ServerBlocked || s.State == client.ServerFailed || s.Unreachable { // the table of servers has only their last state
			fmt.Fprintf(page, "%s- %s\n", gap, plain(fmt.Sprintf("%s: %s: %s", cmp.Or(s.Name, s.ID), s.State, s.Problem)))
			gap = ""
		}
	}
}

func (r Report) writeServers(page *strings.Builder) {
	page.WriteString("| server | id | was on | way | state | since, ms | details |\n|---|---|---|---|---|---:|---|\n")
	for _, s := range r.Servers {
		since := ""
		if !s.EndedAt.IsZero() {
			since = fmt.Sprint(record{r.Failover}.offset(s.EndedAt).Milliseconds())
		}
		writeRow(page, s.Name, s.ID, s.Host, s.Way, s.State, since, advice.Server(s).More)
	}
}

func writeRow(page *strings.Builder, cells ...string) {
	for _, cell := range cells {
		fmt.Fprintf(page, "| %s ", plain(cell))
	}
	page.WriteString("|\n")
}
