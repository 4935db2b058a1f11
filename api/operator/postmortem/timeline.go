package postmortem

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// timeline returns the events of the record in the order of their times.
func (r record) timeline() []Event {
	events := []Event{}
	add := func(at time.Time, format string, args ...any) {
		if !at.IsZero() {
			events = append(events, Event{OffsetMS: r.offset(at).Milliseconds(), At: at, Event: fmt.Sprintf(format, args...)})
		}
	}

	add(r.began(), "%s requests the failover", cmp.Or(r.RequestedBy, "a user"))
	for _, m := range r.Members {
		for _, report := range m.Reports {
			add(report.At, "%s", reported(r.SiteName(r.Target), m.Host, report))
		}
	}

	for _, a := range r.Attempts {
		add(a.AssignedAt, "attempt %d: %s is to promote %s", a.Number, a.Executor, r.SiteName(r.Target))
		add(a.ClaimedAt, "attempt %d: %s calls its driver", a.Number, a.Executor)
		if a.End != client.AttemptSwitched {
			add(a.EndedAt, "attempt %d: %s", a.Number, because(endOf(a), a.Error))
		}
	}
	add(r.SwitchedAt, "the switch is committed: %s is in use, with epoch %d", r.SiteName(r.Target), r.Epoch)
	add(r.FinishedAt, "%s", because("the failover is "+r.Phase, r.Error))

	for _, run := range r.Runs {
		if run.Kind == client.KindFollow {
			add(run.RequestedAt, "%s", because(cmp.Or(run.RequestedBy, "a user")+" requests instance recovery", run.Reason))
		}
		adder(add).run(run)
	}

	slices.SortStableFunc(events, func(a, b Event) int { return a.At.Compare(b.At) })
	return events
}

func reported(target, host string, report client.MemberReport) string {
	switch report.State {
	case client.MemberDrained:
		return host + " has ended its calls"
	case client.MemberSwitched:
		return host + " has switched to " + target
	}
	return because(host+" does not switch", report.Error)
}

// endOf says why an attempt has ended without a switch.
func endOf(a client.Attempt) string {
	switch a.End {
	case client.AttemptRefused:
		return "the driver refuses, and has promoted nothing"
	case client.AttemptNotBegun:
		return "the driver has changed nothing, so the next member takes over"
	case client.AttemptUnknown:
		return "the driver's call has ended without a clear result"
	case client.AttemptUnclaimed:
		return a.Executor + " has not begun"
	case client.AttemptLost:
		return a.Executor + " is lost in the middle of the promotion"
	}
	return a.End
}

func because(text, reason string) string {
	if reason == "" {
		return text
	}
	return text + ": " + reason
}
