// Package postmortem tells what happened in a failover, from its record.
package postmortem

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Report is a document to file after a failover.
type Report struct {
	Title    string   `json:"title"`
	Summary  []string `json:"summary"` // one sentence each: the request, its end, who followed, and its runs
	Timeline []Event  `json:"timeline"`
	Lost     []string `json:"lost"` // sentences about data and time

	Servers []client.RunServer `json:"servers,omitempty"` // each as its last run has left it

	Failover client.Failover `json:"failover"`
}

// Event is one line of the timeline.
type Event struct {
	OffsetMS int64     `json:"offset_ms"` // since the request
	At       time.Time `json:"at"`
	Event    string    `json:"event"`
}

// New returns the report of a failover, which may still be under way.
func New(f client.Failover) Report {
	r := record{f}
	servers := r.servers()
	return Report{
		Title:    fmt.Sprintf("Failover of %s to %s on %s", f.Subject(), f.SiteName(f.Target), f.RequestedAt.UTC().Format(time.DateOnly)),
		Summary:  append([]string{r.requested(), r.ended(), r.followed()}, r.ran(servers)...),
		Timeline: r.timeline(),
		Lost:     append(r.lost(servers), r.lostByServers(servers)...),
		Servers:  servers,
		Failover: f,
	}
}

// record is a failover with the sentences about it.
type record struct{ client.Failover }

func (r record) requested() string {
	text := fmt.Sprintf("%s requested a %s failover of %s from %s to %s at %s UTC",
		cmp.Or(r.RequestedBy, "A user without a name"), r.Mode, r.Subject(), r.SiteName(r.From), r.SiteName(r.Target), r.began().UTC().Format(time.DateTime))
	if r.Reason != "" {
		text += fmt.Sprintf(", with the reason %q", r.Reason)
	}
	return text + "."
}

func (r record) ended() string {
	switch {
	case advice.Unneeded(r.Failover):
		return r.Subject() + " was already active at " + r.SiteName(r.Target) + ", so nothing changed."
	case r.Phase == client.PhaseDone:
		return fmt.Sprintf("%s promoted %s in attempt %d, and the failover was done after %s.", r.Executor, r.SiteName(r.Target), r.Attempt, r.after(r.FinishedAt))
	case r.Phase == client.PhaseFailed:
		return fmt.Sprintf("It failed after %s: %s.", r.after(r.FinishedAt), cmp.Or(strings.TrimRight(r.Error, "."), "no reason was given"))
	case r.Phase == client.PhasePreparing:
		return "It waits for the first steps of its run."
	case r.Phase == client.PhaseAborted:
		return fmt.Sprintf("It was aborted after %s, before anything was promoted.", r.after(r.FinishedAt))
	}
	return fmt.Sprintf("It is still %s, in attempt %d.", r.Phase, r.Attempt)
}

func (r record) followed() string {
	switch {
	case advice.Unneeded(r.Failover):
		return "No member had to switch."
	case r.Phase == client.PhaseFailed && r.Unknown:
		return fmt.Sprintf("An attempt may have promoted %s, so no member serves either site until another failover succeeds.", r.SiteName(r.Target))
	case r.Phase == client.PhaseFailed, r.Phase == client.PhaseAborted:
		return fmt.Sprintf("%s stayed at %s.", r.Subject(), r.SiteName(r.From))
	}

	switched := 0
	for _, m := range r.Members {
		if stateOf(m) == client.MemberSwitched {
			switched++
		}
	}

	text := fmt.Sprintf("%d of %s switched", switched, explain.Count(len(r.Members), "member"))
	if r.SwitchedAt.IsZero() {
		return text + " so far."
	}
	if r.Results.Failed > 0 {
		return fmt.Sprintf("%s, and %s did not.", text, r.countLeftBehind(r.Results.Failed))
	}
	return text + ", and so did every replicated volume."
}

// countLeftBehind names n of the volumes and disks that did not follow. The record counts the disks only in total.
func (r record) countLeftBehind(n uint64) string {
	total := r.Results.NotFollowed()
	disks := r.Results.Disks
	switch {
	case n == total, disks == 0, disks == total:
		return advice.VolumesAndDisks(n, disks, "")
	case n == 1:
		return "1 volume or disk"
	}
	return fmt.Sprintf("%d volumes or disks", n)
}

// lost returns what the failover has cost: data, and time without service.
func (r record) lost(servers []client.RunServer) []string {
	var lost []string
	lag, measuredAt := r.UnreplicatedWrites()
	switch {
	case advice.Unneeded(r.Failover):
		return []string{fmt.Sprintf("This request switched no site, so it does not show what an earlier failover to %s has lost. "+
			"To find that failover, type: lockstep history failovers list", r.SiteName(r.Target))}
	case r.Phase == client.PhaseFailed && r.Unknown:
		return []string{fmt.Sprintf("That depends on the next failover: it decides whether the data of %s or that of %s counts.", r.SiteName(r.From), r.SiteName(r.Target))}
	case r.SwitchedAt.IsZero():
		return []string{"No data: no switch was committed."}
	case r.From == r.Target && !r.Completes:
		lost = append(lost, fmt.Sprintf("No data: the cluster was held, and continued with the data of %s.", r.SiteName(r.Target)))
	case r.From == r.Target:
		lost = append(lost, fmt.Sprintf("What the pending volumes had not replicated to %s.", r.SiteName(r.Target)))
	case r.Mode == client.Planned && behind(servers) > 0:
		lost = append(lost, fmt.Sprintf("What instances that stayed behind have written to %s after it was demoted. The storage copied all earlier writes.", r.SiteName(r.From)))
	case r.AttachedClients > 0:
		lost = append(lost, fmt.Sprintf("What attached clients have written to %s during the switch, or since. The storage copied all earlier writes.", r.SiteName(r.From)))
	case r.Mode == client.Planned:
		lost = append(lost, fmt.Sprintf("No data: the storage copied the last writes before it closed %s.", r.SiteName(r.From)))
	case lag != "":
		lost = append(lost, fmt.Sprintf("The writes that %s had not replicated to %s: at the last contact, at %s UTC, those of at most %s.",
			r.SiteName(r.From), r.SiteName(r.Target), measuredAt.UTC().Format(time.DateTime), lag))
	default:
		lost = append(lost, fmt.Sprintf("The writes that %s had not replicated to %s. This record does not know how many: "+
			"the metric lockstep_replication_lag_seconds before the request shows how old they can be.", r.SiteName(r.From), r.SiteName(r.Target)))
	}

	for _, note := range advice.RecoveryNotes(r.Failover) {
		lost = append(lost, advice.Capitalize(note)+".")
	}
	if r.Results.Failed > 0 {
		lost = append(lost, fmt.Sprintf("%s did not fail over, and cannot be used at %s.", r.countLeftBehind(r.Results.Failed), r.SiteName(r.Target)))
	}
	if r.Results.Unreplicated > 0 {
		lost = append(lost, fmt.Sprintf("%s without replication stayed at another site.", r.countLeftBehind(r.Results.Unreplicated)))
	}

	if r.Contact.Down {
		lost = append(lost, fmt.Sprintf("Time: the cluster had been down since %s UTC, for %s before the request.",
			r.Contact.At.UTC().Format(time.DateTime), max(-r.offset(r.Contact.At), 0).Round(time.Second)))
	}
	if first := r.serving(); !first.IsZero() {
		lost = append(lost, fmt.Sprintf("Time: no member took management calls for %s.", first.Sub(r.RequestedAt).Round(time.Millisecond)))
	}
	return lost
}

// serving returns when the first member worked again, or zero if that is not known.
func (r record) serving() (first time.Time) {
	for _, m := range r.Members {
		for _, report := range m.Reports {
			if report.State == client.MemberSwitched && (first.IsZero() || report.At.Before(first)) {
				first = report.At
			}
		}
	}
	return first
}

func (r record) offset(at time.Time) time.Duration { return at.Sub(r.began()) }

// after formats the time from the request to at.
func (r record) after(at time.Time) string { return r.offset(at).Round(time.Millisecond).String() }

// stateOf returns the state of a member when the failover ended, or now if it has not.
func stateOf(m client.FailoverMember) string {
	if len(m.Reports) == 0 {
		return client.MemberWaiting
	}
	return m.Reports[len(m.Reports)-1].State
}
