package ui

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// lagChart shows how far a site was behind in each minute of the last hour.
type lagChart struct {
	Name      string
	Says      string
	Top, Half string // labels of the scale
	Bars      []minute
}

// minute is a bar of a chart, with its place and size in percent.
type minute struct {
	Kind          string
	At, Top, High string
}

// hour is how many minutes a chart shows.
const hour = 60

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

// chartsOf returns a chart for each target whose past is known.
func chartsOf(cl client.Cluster) (all []lagChart) {
	for _, r := range cl.Replication {
		if len(r.Past) > 0 {
			all = append(all, chartOf(r.BackendID, r.Past[max(len(r.Past)-hour, 0):]))
		}
	}
	return all
}

func chartOf(name string, past []string) lagChart {
	most, unknown, lags := time.Duration(0), 0, make([]time.Duration, len(past))
	for i, text := range past {
		lag, err := time.ParseDuration(text)
		if err != nil {
			lag = -1
			unknown++
		}
		lags[i], most = lag, max(most, lag)
	}
	top := topOf(most)
	c := lagChart{Name: name, Top: rounded(top), Half: rounded(top / 2)}
	c.Says = fmt.Sprintf("at most %s behind in the last %s", rounded(most), explain.Count(len(past), "minute"))
	if unknown == len(past) {
		c.Says = "lag unknown in the last " + explain.Count(len(past), "minute")
	} else if unknown > 0 {
		c.Says += fmt.Sprintf(", and unknown in %d of them", unknown)
	}
	for i, lag := range lags {
		bar := minute{Kind: "lag", At: percent(float64(hour-len(lags)+i) / hour)}
		high := max(float64(lag)/float64(top), 0.03)
		if lag < 0 {
			bar.Kind, high = "unknown", 1
		}
		bar.Top, bar.High = percent(1-high), percent(high)
		c.Bars = append(c.Bars, bar)
	}
	return c
}
