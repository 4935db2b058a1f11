package ui

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// overview is the content of the first page.
type overview struct {
	Cards []card // with a picture, the most urgent first
	Rows  []card // the others, in one line each
}

// Few clusters fit on the first page as pictures. Of many, it shows only those that need a
// look, and of those not more than somebody can look at.
const (
	fewClusters  = 3
	mostPictures = 6
)

// divide moves clusters that need no picture to the rows.
func (o *overview) divide() {
	if len(o.Cards) <= fewClusters {
		return
	}
	n := 0
	for n < min(len(o.Cards), mostPictures) && o.Cards[n].Say.BlamesCluster() {
		n++
	}
	o.Cards, o.Rows = o.Cards[:n], o.Cards[n:]
}

// urgency leaves out a warning that all clusters share.
func (c card) urgency() advice.Level {
	if c.Say.BlamesCluster() {
		return c.Say.Level
	}
	return advice.Good
}

func showOverview(x *web.Exchange, l *look) (sheet, error) {
	var o overview
	for _, cl := range l.clusters {
		o.Cards = append(o.Cards, l.card(cl))
	}
	slices.SortStableFunc(o.Cards, func(a, b card) int { return advice.CompareUrgency(a.urgency(), b.urgency()) })

	s := sheet{Title: "Overview", Here: root, Say: l.summary(o.Cards), Next: l.next(l.clusters...)}
	for _, site := range departure.Sites(l.clusters) {
		if len(l.clustersAt(site)) > 1 && len(l.running) == 0 {
			s.offer(l.leaveButton(site))
		}
	}
	l.offerMoves(&s, l.clusters...)

	o.divide()
	for i := range o.Cards {
		chart, err := l.widestChart(x.Context(), o.Cards[i].Name)
		if err != nil {
			return sheet{}, err
		}
		o.Cards[i].Charts = chart
	}

	s.Body = o
	return l.asSummary(s), nil
}

// summary describes all clusters. A single running failover takes precedence over other problems.
func (l *look) summary(cards []card) advice.Sentence {
	if !l.led {
		return l.withoutLeader()
	}

	var states, running []advice.Sentence
	troubled := 0
	for _, c := range cards {
		states = append(states, c.Say)
		if c.Say.BlamesCluster() {
			troubled++
		}
		if c.Failover != nil {
			running = append(running, c.Say)
		}
	}

	if len(running) != 1 || troubled <= 1 {
		return advice.Summary(l.clusters, states)
	}

	s := running[0]
	others := troubled - 1
	s.More = fmt.Sprintf("%s of %d %s a look, too.", explain.Count(others, "other cluster"), len(cards), verb(others, "needs", "need"))
	return s
}
