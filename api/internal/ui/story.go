package ui

import (
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
)

// story is a failover as a page shows it.
type story struct {
	client.Failover

	Say    advice.Sentence
	Phases []phase
	Lanes  []lane
	Ticks  []tick
	Steps  []postmortem.Event
	Lost   []string // what it has cost, once it has ended
}

// phase is a step of a failover with its time.
type phase struct {
	Name string // also the class of its bars
	Says string
	Took string
	Now  bool
}

// lane is a line of the timeline.
type lane struct {
	Name     string
	Standing advice.Sentence // how it ended, or what the member does now
	Bars     []bar
}

// bar is a part of a lane. Its place is a share of the width, so that a timeline fits every
// screen.
type bar struct {
	Kind     string
	At, Wide string // in percent
}

// tick is a mark on the axis of time.
type tick struct {
	At    string // in percent
	Label string
}

// tell returns the story of a failover up to now, or to its end.
func tell(f client.Failover, now time.Time) story {
	s := scale{from: f.RequestedAt, to: now}
	if f.Finished() {
		s.to = f.FinishedAt
	}
	report := postmortem.New(f)
	t := story{Failover: f, Say: advice.Failover(f), Phases: s.phases(f), Ticks: s.ticks(), Steps: report.Timeline}
	if f.Finished() {
		t.Lost = report.Lost
	}
	for _, m := range f.Members {
		t.Lanes = append(t.Lanes, s.lane(f, m))
	}
	return t
}

// scale maps the time of a failover to the width of the timeline.
type scale struct{ from, to time.Time }

// least is the shortest time that a timeline shows.
const least = 100 * time.Millisecond

func (s scale) whole() time.Duration { return max(s.to.Sub(s.from), least) }

func percent(part float64) string { return strconv.FormatFloat(100*part, 'f', 2, 64) + "%" }

// narrowest is the least width of a bar, as a share of the whole.
const narrowest = 0.006

// bar returns the bar between two times. An end of zero means that it continues.
func (s scale) bar(kind string, from, to time.Time) bar {
	if to.IsZero() || to.After(s.to) {
		to = s.to
	}
	whole := float64(s.whole())
	at := min(float64(max(from.Sub(s.from), 0))/whole, 1-narrowest)
	wide := min(max(float64(to.Sub(from))/whole, narrowest), 1-at)
	return bar{Kind: kind, At: percent(at), Wide: percent(wide)}
}

// ticks returns a few round times on the axis.
func (s scale) ticks() (all []tick) {
	step := s.step()
	for at := time.Duration(0); at <= s.whole(); at += step {
		label := "+" + shorter(at)
		if at == 0 {
			label = "request"
		}
		all = append(all, tick{At: percent(float64(at) / float64(s.whole())), Label: label})
	}
	return all
}

// mostTicks is how many times fit on the axis of a phone.
const mostTicks = 5

// step returns the round time between two ticks.
func (s scale) step() time.Duration {
	for unit := 10 * time.Millisecond; ; unit *= 10 {
		for _, step := range []time.Duration{unit, 2 * unit, 5 * unit} {
			if s.whole()/step < mostTicks {
				return step
			}
		}
	}
}

// shorter formats a time on the axis.
func shorter(d time.Duration) string {
	if d < 2*time.Minute {
		return strconv.FormatFloat(d.Seconds(), 'f', -1, 64) + " s"
	}
	return strconv.FormatFloat(d.Round(time.Minute).Minutes(), 'f', -1, 64) + " min"
}

// phases returns the steps of a failover that have begun.
func (s scale) phases(f client.Failover) (all []phase) {
	if f.Phase == client.PhasePreparing {
		return nil
	}

	begun := []struct {
		name string
		at   time.Time
	}{
		{client.PhaseDraining, f.RequestedAt},
		{client.PhasePromoting, f.PromotingAt},
		{client.PhaseSwitching, f.SwitchedAt},
	}

	for i, b := range begun {
		if b.at.IsZero() {
			continue
		}
		end := s.to
		for _, later := range begun[i+1:] {
			if !later.at.IsZero() && later.at.Before(end) {
				end = later.at
			}
		}
		all = append(all, phase{Name: b.name, Says: advice.Phase(f, b.name), Took: exact(end.Sub(b.at)), Now: f.Phase == b.name})
	}
	return all
}

// lane returns the line of a member: when it drained, promoted, and worked again.
func (s scale) lane(f client.Failover, m client.FailoverMember) lane {
	l := lane{Name: m.Host, Standing: advice.Standing(f, m)}
	for _, r := range m.Reports {
		switch r.State {
		case client.MemberDrained:
			l.Bars = append(l.Bars, s.bar(client.PhaseDraining, f.RequestedAt, r.At))
		case client.MemberSwitched:
			l.Bars = append(l.Bars, s.bar(client.PhaseSwitching, f.SwitchedAt, r.At), s.bar("serving", r.At, time.Time{}))
		case client.MemberError:
			l.Bars = append(l.Bars, s.bar("failed", r.At, time.Time{}))
		}
	}
	if len(l.Bars) == 0 {
		l.Bars = []bar{s.bar("absent", f.RequestedAt, time.Time{})}
	}
	l.Bars = append(l.Bars, s.attempts(f, m.Host)...)
	return l
}

// attempts returns the bars of a member's promotions. One that was in vain looks different.
func (s scale) attempts(f client.Failover, host string) (all []bar) {
	for _, a := range f.Attempts {
		kind := client.PhasePromoting
		if a.End != "" && a.End != client.AttemptSwitched {
			kind = "vain"
		}
		if a.Executor == host && !a.ClaimedAt.IsZero() {
			all = append(all, s.bar(kind, a.ClaimedAt, a.EndedAt))
		}
	}
	return all
}
