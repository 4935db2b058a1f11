package ui

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// lagChart shows how far a site was behind, against the promise. Places and sizes are in percent.
type lagChart struct {
	Name      string
	Says      string // the chart in words
	Since     string // label of its left end
	Top, Half string // labels of the scale
	Bars      []lagBar

	Promised, PromiseAt string // empty without a promise
}

// lagBar is the longest lag of some minutes, or a gap.
type lagBar struct {
	Kind                string
	At, Wide, Top, High string
}

// period is the time that a chart shows.
type period struct {
	minutes, perBar int
	since           string
}

// topOf returns the top of a scale that holds a lag. Its half is a round time, too. It is at
// least two seconds, so that short lags look short.
func topOf(lag time.Duration) time.Duration {
	for _, top := range []time.Duration{
		2 * time.Second, 4 * time.Second, 10 * time.Second, 30 * time.Second, time.Minute,
		4 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour, 4 * time.Hour, 12 * time.Hour, 24 * time.Hour,
	} {
		if lag <= top {
			return top
		}
	}
	const step = 48 * time.Hour
	return max(lag.Truncate(step)+step, lag) // the sum may overflow
}

// chartsOf returns the last hour of each site, and its last day if more than that hour is known.
func chartsOf(h client.LagHistory) (all []lagChart) {
	hour, day := period{60, 1, "an hour ago"}, period{24 * 60, 15, "a day ago"}
	promise, _ := time.ParseDuration(h.MaxLoss) // 0 without one
	for _, site := range h.Sites {
		s := lagSeries{until: h.Until, promise: promise, lags: slices.Repeat([]time.Duration{-1}, len(site.Seconds))}
		for i, seconds := range site.Seconds {
			if seconds != nil {
				s.lags[i] = time.Duration(*seconds * float64(time.Second))
			}
		}
		if last := len(s.lags) - 1; last > 0 && s.lags[last] < 0 { // that minute has only begun
			s.lags, s.until = s.lags[:last], s.until.Add(-time.Minute)
		}
		if all = append(all, s.chart(site.BackendID, hour)); len(s.lags) > hour.minutes {
			all = append(all, s.chart(site.BackendID, day))
		}
	}
	return all
}

// lagSeries has the longest lag of each minute up to a time. It is negative for a gap.
type lagSeries struct {
	lags    []time.Duration
	until   time.Time
	promise time.Duration
}

func (s lagSeries) breaks(lag time.Duration) bool { return s.promise > 0 && lag > s.promise }

func (s lagSeries) timeOf(i int) time.Time {
	return s.until.Add(time.Duration(i+1-len(s.lags)) * time.Minute).UTC()
}

func (s lagSeries) chart(name string, p period) lagChart {
	s.lags = s.lags[max(len(s.lags)-p.minutes, 0):]
	if len(s.lags) == 0 {
		return lagChart{Name: name, Says: "has no measured lag"}
	}
	top := topOf(max(slices.Max(s.lags), s.promise+s.promise/10))
	c := lagChart{Name: name, Says: s.words(), Since: p.since, Top: rounded(top), Half: rounded(top / 2)}
	if s.promise > 0 {
		c.Promised, c.PromiseAt = explain.Span(s.promise), percent(1-float64(s.promise)/float64(top))
	}
	var to int
	for from := 0; from < len(s.lags); from = to {
		to = s.endOfBar(from, p)
		peak := slices.Max(s.lags[from:to])
		kind, high := "lag", max(float64(peak)/float64(top), 0.02)
		if peak < 0 {
			kind, high = "unknown", 1
		} else if s.breaks(peak) {
			kind = "over"
		}
		c.Bars = append(c.Bars, lagBar{
			Kind: kind, Top: percent(1 - high), High: percent(high),
			At: percent(1 - float64(len(s.lags)-from)/float64(p.minutes)), Wide: percent(float64(to-from) / float64(p.minutes)),
		})
	}
	return c
}

// endOfBar returns the first minute after a bar. No bar covers a gap. Bars end at round times, so they
// keep their shapes as time passes.
func (s lagSeries) endOfBar(from int, p period) int {
	gap, to := s.lags[from] < 0, from+1
	for to < len(s.lags) && (s.lags[to] < 0) == gap && (gap || s.timeOf(to).Minute()%p.perBar != 0) {
		to++
	}
	return to
}

func (s lagSeries) words() string {
	peak, span := slices.Max(s.lags), rounded(time.Duration(len(s.lags))*time.Minute)
	if peak < 0 {
		return "has no measured lag in the last " + span
	}
	gaps, over := 0, 0
	for _, lag := range s.lags {
		if lag < 0 {
			gaps++
		} else if s.breaks(lag) {
			over++
		}
	}
	text := fmt.Sprintf("was up to %s behind in the last %s, at %s UTC", advice.Duration(peak), span, s.timeOf(slices.Index(s.lags, peak)).Format("15:04"))
	if over > 0 {
		text += fmt.Sprintf(". It exceeded the RPO target of %s during %s", explain.Span(s.promise), explain.Count(over, "minute"))
	} else if s.promise > 0 {
		text += ". That is within the RPO target of " + explain.Span(s.promise)
	}
	if gaps > 0 {
		text += ". " + explain.Count(gaps, "minute") + " had no measurement"
	}
	return text
}
