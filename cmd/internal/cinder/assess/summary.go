package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Answer is one of the four results with which the terminal summary and the page begin.
type Answer struct {
	Topic   string
	Verdict string // one of those on protection; it selects the colour
	Result  string
	Details []string
}

// Answers sums up the report.
func (r *Report) Answers() []Answer {
	instances := countAnswer("Instances", r.ServerCounts)
	if !r.NovaAnswered {
		instances = Answer{Topic: instances.Topic, Verdict: client.ProtectionUnknown, Result: "unknown without Nova"}
		if n := r.ServerCounts.Unprotected; n > 0 {
			instances.Verdict = client.Unprotected
			instances.Details = []string{explain.Count(n, "instance") + " with an unprotected volume"}
		}
	}
	volumes := countAnswer("Volumes", r.VolumeCounts)
	return []Answer{volumes, instances, r.lossAnswer(), r.migrationAnswer()}
}

// Scope says what was assessed.
func (r *Report) Scope() string {
	scope := fmt.Sprintf("Cinder (%s) as of %s UTC, with an RPO target of %s.",
		r.Release, r.DumpedAt.UTC().Format(time.DateTime), formatSeconds(r.MaxLossSeconds))
	if len(r.ComputeHosts) == 0 {
		return scope
	}
	var sites []string
	for _, site := range slices.Sorted(maps.Keys(r.ComputeHosts)) {
		text := listNames(r.ComputeHosts[site]) + " at site " + site
		if slices.ContainsFunc(r.Backends, func(b Backend) bool { return b.Site == site }) {
			text += " (active)"
		}
		sites = append(sites, text)
	}
	return scope + " Assumed compute hosts: " + strings.Join(sites, "; ") + "."
}

func countAnswer(topic string, n client.ProtectionCount) Answer {
	total := n.Protected + n.Unprotected + n.Unknown
	answer := Answer{Topic: topic, Verdict: client.Protected, Result: fmt.Sprintf("%d of %d would come back", n.Protected, total)}
	switch {
	case total == 0:
		answer.Result = "none found"
	case n.Unknown > 0 && n.Protected == 0:
		answer.Result = fmt.Sprintf("unknown for %d of %d", n.Unknown, total)
	case n.Unknown > 0:
		answer.Details = []string{fmt.Sprintf("%d unknown", n.Unknown)}
	}
	if n.Unknown > 0 {
		answer.Verdict = client.ProtectionUnknown
	}
	if n.Unprotected > 0 {
		answer.Verdict = client.Unprotected
		answer.Details = append(answer.Details, fmt.Sprintf("%d would be unavailable or outdated", n.Unprotected))
	}
	return answer
}

// lossAnswer leads with the worst kind of loss.
func (r *Report) lossAnswer() Answer {
	loss := r.Loss
	var parts []string
	if loss.Everything.Volumes > 0 {
		parts = append(parts, "everything on "+loss.Everything.String())
	}
	if loss.WithBackup > 0 {
		parts = append(parts, fmt.Sprintf("a backup exists for %d of those", loss.WithBackup))
	}
	if loss.Unknown.Volumes > 0 {
		parts = append(parts, "unknown for "+loss.Unknown.String())
	}
	if loss.Recent.Volumes > 0 {
		parts = append(parts, fmt.Sprintf("%s of writes on %s", loss.Lag(), explain.Count(loss.Recent.Volumes, "volume")))
	}
	if len(parts) == 0 {
		parts = []string{"none"}
	}
	return Answer{Topic: "Data loss", Verdict: countAnswer("", r.VolumeCounts).Verdict, Result: parts[0], Details: parts[1:]}
}

func (r *Report) migrationAnswer() Answer {
	m := r.Migration
	answer := Answer{Topic: "Migration", Verdict: client.Protected, Result: "no blocker found"}
	if len(m.Unchecked) > 0 {
		answer.Verdict = client.ProtectionUnknown
		answer.Details = []string{"the storage of " + explain.Count(len(m.Unchecked), "backend") + " is not fully checked"}
	}
	if len(m.Blockers) > 0 {
		answer.Verdict = client.Unprotected
		answer.Result = explain.Count(len(m.Blockers), "blocker")
	}
	return answer
}

// String implements [fmt.Stringer].
func (n Amount) String() string {
	return fmt.Sprintf("%s (%d GiB)", explain.Count(n.Volumes, "volume"), n.GiB)
}

// Lag formats the longest lag that was measured. It is empty if no volume could have one.
func (l Loss) Lag() string {
	switch {
	case l.LagSeconds != nil:
		return "up to " + formatSeconds(*l.LagSeconds)
	case l.Unknown.Volumes > 0:
		return "unknown"
	}
	return ""
}

func formatSeconds(seconds float64) string {
	return cmp.Or(explain.Span(time.Duration(seconds*float64(time.Second))), "0s")
}

// Affected counts the volumes and instances that have a cause.
func Affected(c client.SharedCause) string {
	var parts []string
	if c.Volumes > 0 {
		parts = append(parts, explain.Count(c.Volumes, "volume"))
	}
	if c.Servers > 0 {
		parts = append(parts, explain.Count(c.Servers, "instance"))
	}
	text := cmp.Or(strings.Join(parts, " and "), "All instances")
	if c.Cluster != "" {
		text += " of " + c.Cluster
	}
	isFromForecast := c.Remedy == "" || c.Code == causeNoRoom // then the cause is that of one instance
	if isFromForecast && c.Servers > 1 && c.Example != "" {
		text += fmt.Sprintf(", such as %.80s", c.Example)
	}
	return text
}

// Examples names the first volumes and instances that have a cause.
func (r *Report) Examples(shared client.SharedCause) []string {
	var names []string
	add := func(c *client.Cause, kind, id, name string) {
		matches := c.Code == shared.Code && c.Verdict == shared.Verdict && c.Cluster == shared.Cluster && c.Site == shared.Site
		if matches && len(names) < maxExamples {
			names = append(names, strings.TrimSpace(fmt.Sprintf("%s %s %.80s", kind, id, name)))
		}
	}

	for i := range r.Volumes {
		v := &r.Volumes[i]
		add(&v.Cause, "volume", v.ID, v.Name)
	}
	for _, s := range r.Servers {
		for i := range s.Causes {
			add(&s.Causes[i], "instance", s.ID, s.Name)
		}
	}

	if more := shared.Volumes + shared.Servers - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return names
}
