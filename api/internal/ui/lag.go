package ui

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// lagChart shows how far the targets of a cluster were behind, against the RPO target. Its scale is logarithmic.
// Paths have one unit for each step, and [chartHeight] units from top to bottom. Other places are in percent.
type lagChart struct {
	period

	Lines  []lagLine
	Over   string // path around the steps that exceed the RPO target
	Grid   []gridLine
	Target gridLine // zero without an RPO target
	Marks  []mark
	Kinds  []mark // the first mark of each kind, for the legend
}

// lagLine is the lag of one site.
type lagLine struct {
	Site, Path string
	Says       string // the line in words
}

type gridLine struct{ Label, At string }

// mark is a failover or a drill.
type mark struct{ Kind, Words, Time, At string }

// period is the time that a chart shows.
type period struct {
	Title, Start, Middle string
	Steps                int

	step time.Duration
	unit string // the noun for a step
}

func lastHour() period {
	return period{"last hour", "1 h ago", "30 min ago", 60, time.Minute, "minute"}
}

func lastDay() period {
	return period{"last day", "24 h ago", "12 h ago", 24 * 60, time.Minute, "minute"}
}

func lastMonth() period {
	return period{"last 30 days", "30 days ago", "15 days ago", 30 * 24, time.Hour, "hour"}
}

const (
	chartHeight = 100
	chartFloor  = 50 * time.Millisecond // the lag at the bottom
	marksAcross = 120                   // of one kind; closer ones would cover each other
)

// widestChart returns the chart of 30 days. While less than a day is known, it returns one that the known
// lags can fill. It returns none for a cluster without targets.
func (l *look) widestChart(ctx context.Context, cluster string) ([]lagChart, error) {
	hours, err := l.api.HourlyLagHistory(ctx, cluster)
	if err != nil || len(hours.Sites) == 0 {
		return nil, faultOf(err)
	}
	if knownSteps(hours) > 24 {
		return []lagChart{chartOf(hours, lastMonth())}, nil
	}
	minutes, err := l.api.LagHistory(ctx, cluster)
	if knownSteps(minutes) > lastHour().Steps {
		return []lagChart{chartOf(minutes, lastDay())}, faultOf(err)
	}
	return []lagChart{chartOf(minutes, lastHour())}, faultOf(err)
}

// allCharts returns a chart for each period.
func (l *look) allCharts(ctx context.Context, cluster string) ([]lagChart, error) {
	hours, err := l.api.HourlyLagHistory(ctx, cluster)
	if err != nil || len(hours.Sites) == 0 {
		return nil, faultOf(err)
	}
	minutes, err := l.api.LagHistory(ctx, cluster)
	return []lagChart{chartOf(hours, lastMonth()), chartOf(minutes, lastDay()), chartOf(minutes, lastHour())}, faultOf(err)
}

func knownSteps(h client.LagHistory) (steps int) {
	for _, site := range h.Sites {
		steps = max(steps, len(site.Seconds))
	}
	return steps
}

// lagPlot is what the parts of one chart share.
type lagPlot struct {
	period

	end    time.Time     // of the last step
	top    time.Duration // the lag at the top
	target time.Duration // the RPO target; 0 without one
}

func chartOf(h client.LagHistory, p period) lagChart {
	plot := lagPlot{period: p, end: h.Until.Add(p.step)}
	plot.target, _ = time.ParseDuration(h.MaxLoss)
	if len(h.Sites) > 0 && h.Sites[0].BackendID == fsm.DefaultBackendID { // last, so that the targets keep their colours
		h.Sites = slices.Concat(h.Sites[1:], h.Sites[:1])
	}
	series := make([][]time.Duration, len(h.Sites))
	highest := max(plot.target, 5*time.Second)
	for i, site := range h.Sites {
		series[i] = plot.lagsOf(site)
		highest = max(highest, slices.Max(series[i]))
	}
	plot.top = 3 * min(highest, math.MaxInt64/3)

	c := lagChart{period: p, Grid: plot.grid(), Marks: plot.marks(h.Events)}
	if plot.target > 0 {
		c.Target = plot.gridLine(plot.target)
	}
	for i, lags := range series {
		c.Lines = append(c.Lines, lagLine{Site: h.Sites[i].BackendID, Path: plot.area(lags, 0), Says: plot.words(lags)})
		if plot.target > 0 {
			c.Over += plot.area(lags, plot.target+1)
		}
	}
	for _, m := range c.Marks {
		if !slices.ContainsFunc(c.Kinds, func(known mark) bool { return known.Kind == m.Kind }) {
			c.Kinds = append(c.Kinds, m)
		}
	}
	return c
}

// lagsOf returns the lag of each step of the period. It is negative without a measurement.
func (p lagPlot) lagsOf(site client.SiteLag) []time.Duration {
	lags := slices.Repeat([]time.Duration{-1}, p.Steps)
	known := site.Seconds[max(len(site.Seconds)-p.Steps, 0):]
	for i, seconds := range known {
		if seconds != nil {
			lags[p.Steps-len(known)+i] = time.Duration(*seconds * float64(time.Second))
		}
	}
	return lags
}

// depth returns how far a lag is from the top, from 0 to 1. The shortest lags stay visible.
func (p lagPlot) depth(lag time.Duration) float64 {
	return 1 - math.Log(float64(max(lag, 2*chartFloor))/float64(chartFloor))/math.Log(float64(p.top)/float64(chartFloor))
}

// area returns the path around the lags from some length on.
func (p lagPlot) area(lags []time.Duration, least time.Duration) string {
	var path []byte
	draw := func(command byte, to int) { path = strconv.AppendInt(append(path, command), int64(to), 10) }
	depth := chartHeight
	for step, lag := range append(slices.Clip(lags), -1) {
		next := chartHeight
		if lag >= least {
			next = int(math.Round(chartHeight * p.depth(lag)))
		}
		switch {
		case next == depth:
			continue
		case depth == chartHeight:
			draw('M', step)
			draw(',', chartHeight)
		default:
			draw('H', step)
		}
		draw('V', next)
		depth = next
	}
	return string(path)
}

func (p lagPlot) gridLine(lag time.Duration) gridLine {
	return gridLine{Label: explain.Span(lag), At: percent(p.depth(lag))}
}

func (p lagPlot) grid() (lines []gridLine) {
	for _, lag := range []time.Duration{time.Second, 10 * time.Second, time.Minute, 10 * time.Minute, time.Hour, 24 * time.Hour} {
		if lag < p.top {
			lines = append(lines, p.gridLine(lag))
		}
	}
	return lines
}

func (p lagPlot) marks(events []client.LagEvent) (marks []mark) {
	words := map[string]string{
		client.LagFailover: "failover", client.LagSwitchover: "switchover", client.LagDrillPassed: "drill passed", client.LagDrillFailed: "drill failed",
	}
	type spot struct {
		kind   string
		column int
	}
	taken := map[spot]bool{}
	for _, e := range events {
		at := min(1-float64(p.end.Sub(e.At))/float64(time.Duration(p.Steps)*p.step), 1)
		here := spot{e.Kind, int(at * marksAcross)}
		if at >= 0 && !taken[here] {
			taken[here] = true
			marks = append(marks, mark{Kind: e.Kind, Words: words[e.Kind], Time: e.At.UTC().Format(minuteLayout), At: percent(at)})
		}
	}
	return marks
}

const minuteLayout = "2006-01-02 15:04 UTC"

func (p lagPlot) words(lags []time.Duration) string {
	peak := slices.Max(lags)
	if peak < 0 {
		return "has no measured lag"
	}
	peakAt := p.end.Add(time.Duration(slices.Index(lags, peak)-p.Steps) * p.step)
	text := fmt.Sprintf("was up to %s behind, in the %s from %s", advice.Duration(peak), p.unit, peakAt.UTC().Format(minuteLayout))

	measured := 0
	over := 0
	gaps := 0
	sinceLast := 0
	for _, lag := range lags {
		if lag < 0 {
			sinceLast++
			continue
		}
		if measured > 0 {
			gaps += sinceLast
		}
		measured++
		sinceLast = 0
		if lag > p.target {
			over++
		}
	}
	if p.target > 0 {
		text += fmt.Sprintf(". It was within the RPO target of %s in %d of %s", explain.Span(p.target), measured-over, explain.Count(measured, "measured "+p.unit))
	}
	if gaps > 0 {
		text += ". " + explain.Count(gaps, p.unit) + " in between had no measurement"
	}
	return text
}
