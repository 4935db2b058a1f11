package ui

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// lagChart shows how far the targets of a cluster were behind, against the RPO target. Its scale is logarithmic.
// Paths have one unit for each step, and [chartHeight] units from top to bottom. Other places are in percent.
type lagChart struct {
	period

	Lines   []lagLine
	Over    string // path around the steps that exceed the RPO target of their time
	Bands   []band
	Grid    []gridLine
	Target  string // the present RPO target; empty without one
	Targets string // path along the RPO target of each step
	Marks   []mark
	Kinds   []mark // the first mark of each kind, for the legend
}

// lagLine is the lag of one site.
type lagLine struct {
	Site, Path string
	Says       string // the line in words
}

// band covers the steps in which a lag tells too little. It has the full height.
type band struct{ State, Words, Path string }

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

	end time.Time     // of the last step
	top time.Duration // the lag at the top
}

func chartOf(h client.LagHistory, p period) lagChart {
	if len(h.Sites) > 0 && h.Sites[0].BackendID == fsm.DefaultBackendID { // last, so that the targets keep their colours
		h.Sites = slices.Concat(h.Sites[1:], h.Sites[:1])
	}
	series := make([][]lagStep, len(h.Sites))
	for i, site := range h.Sites {
		series[i] = p.stepsOf(site)
	}

	// The scale must hold every lag and every RPO target.
	targets := make([]time.Duration, p.Steps)
	targets[p.Steps-1], _ = time.ParseDuration(h.MaxLoss)
	highest := 5 * time.Second
	for _, steps := range series {
		for i, step := range steps {
			targets[i] = cmp.Or(targets[i], step.target)
			highest = max(highest, step.lag, targets[i])
		}
	}
	plot := lagPlot{period: p, end: h.Until.Add(p.step), top: 3 * min(highest, math.MaxInt64/3)}

	c := lagChart{
		period: p, Grid: plot.grid(), Marks: plot.marks(h.Events), Bands: plot.bands(series),
		Target: h.MaxLoss, Targets: plot.line(targets),
	}
	for i, steps := range series {
		all := plot.area(steps, func(lagStep) bool { return true })
		c.Lines = append(c.Lines, lagLine{Site: h.SiteName(h.Sites[i].BackendID), Path: all, Says: plot.words(steps)})
		c.Over += plot.area(steps, func(s lagStep) bool { return s.state == client.LagStateOver })
	}
	for _, m := range c.Marks {
		if !slices.ContainsFunc(c.Kinds, func(known mark) bool { return known.Kind == m.Kind }) {
			c.Kinds = append(c.Kinds, m)
		}
	}
	return c
}

// lagStep is a minute or an hour of one site.
type lagStep struct {
	state  string        // empty before the history begins
	lag    time.Duration // negative without a measurement
	target time.Duration // the RPO target of that time; 0 without one
}

// stepsOf returns each step of the period.
func (p period) stepsOf(site client.SiteLag) []lagStep {
	steps := slices.Repeat([]lagStep{{lag: -1}}, p.Steps)
	for age := range min(len(site.Seconds), p.Steps) {
		i := len(site.Seconds) - 1 - age
		step := &steps[p.Steps-1-age]
		step.state = site.States[i]
		step.target = fromSeconds(site.MaxLossSeconds[i])
		if site.Seconds[i] != nil {
			step.lag = fromSeconds(*site.Seconds[i])
		}
	}
	return steps
}

func fromSeconds(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds*1000)) * time.Millisecond
}

// depth returns how far a lag is from the top, from 0 to 1. The shortest lags stay visible.
func (p lagPlot) depth(lag time.Duration) float64 {
	return 1 - math.Log(float64(max(lag, 2*chartFloor))/float64(chartFloor))/math.Log(float64(p.top)/float64(chartFloor))
}

// area returns the path around the lags of some steps.
func (p lagPlot) area(steps []lagStep, includes func(lagStep) bool) string {
	var path []byte
	draw := func(command byte, to int) { path = strconv.AppendInt(append(path, command), int64(to), 10) }

	// Trace the outline from left to right in SVG commands. The extra step without a lag returns it to the baseline.
	depth := chartHeight
	for step, s := range append(slices.Clip(steps), lagStep{lag: -1}) {
		next := chartHeight
		if s.lag >= 0 && includes(s) {
			next = int(math.Round(chartHeight * p.depth(s.lag)))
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

// line returns a path along the durations of the steps. It leaves out those of 0.
func (p lagPlot) line(durations []time.Duration) (path string) {
	eachRun(durations, func(d time.Duration, from, to int) {
		if d > 0 {
			path += fmt.Sprintf("M%d,%.1fH%d", from, chartHeight*p.depth(d), to)
		}
	})
	return path
}

// bands returns a band for each state without a lag that any site had.
func (p lagPlot) bands(series [][]lagStep) (all []band) {
	for _, b := range []band{
		{State: client.LagStateUnmeasured, Words: "not measured"},
		{State: client.LagStateInterrupted, Words: "replication interrupted"},
		{State: client.LagStateSourceDown, Words: "active site down"},
	} {
		covered := make([]bool, p.Steps)
		for i := range covered {
			covered[i] = slices.ContainsFunc(series, func(steps []lagStep) bool { return steps[i].state == b.State })
		}
		eachRun(covered, func(isCovered bool, from, to int) {
			if isCovered {
				b.Path += fmt.Sprintf("M%d,0H%dV%dH%[1]dZ", from, to, chartHeight)
			}
		})
		if b.Path != "" {
			all = append(all, b)
		}
	}
	return all
}

// eachRun calls do for each run of equal values. The index to is that after the run.
func eachRun[T comparable](values []T, do func(value T, from, to int)) {
	from := 0
	for to := 1; to <= len(values); to++ {
		if to == len(values) || values[to] != values[from] {
			do(values[from], from, to)
			from = to
		}
	}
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

	// Later marks cover earlier ones, and a passed drill must cover none.
	order := []string{client.LagDrillPassed, client.LagSwitchover, client.LagFailover, client.LagDrillFailed}
	slices.SortStableFunc(marks, func(a, b mark) int { return slices.Index(order, a.Kind) - slices.Index(order, b.Kind) })
	return marks
}

const minuteLayout = "2006-01-02 15:04 UTC"
