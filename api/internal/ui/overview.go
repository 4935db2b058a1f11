package ui

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/api/client/departure"
	"github.com/lockstep-storage/lockstep/api/internal/web"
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
	for n < min(len(o.Cards), mostPictures) && o.Cards[n].Say.Level != advice.Good {
		n++
	}
	o.Cards, o.Rows = o.Cards[:n], o.Cards[n:]
}

func showOverview(_ *web.Exchange, l *look) (sheet, error) {
	var o overview
	for _, cl := range l.clusters {
		o.Cards = append(o.Cards, l.card(cl))
	}
	slices.SortStableFunc(o.Cards, func(a, b card) int { return cmp.Compare(urgency(a.Say.Level), urgency(b.Say.Level)) })
	s := sheet{Title: "Clusters", Here: root, Say: l.summary(o.Cards), Next: l.next(l.clusters...)}
	for _, site := range departure.Sites(l.clusters) {
		if len(l.clustersAt(site)) > 1 && len(l.running) == 0 {
			s.offer(l.leaveButton(site))
		}
	}
	o.divide()
	s.Body = o
	return s, nil
}

// urgency sorts the clusters that need somebody first.
func urgency(level advice.Level) int {
	return slices.Index([]advice.Level{advice.Bad, advice.Busy, advice.Warn, advice.Unknown, advice.Good}, level)
}

// summary says how all clusters are. The most urgent card must be the first.
func (l *look) summary(cards []card) advice.Sentence {
	if !l.led {
		return l.withoutLeader()
	}
	var troubled, running []card
	for _, c := range cards {
		if c.Say.Level != advice.Good {
			troubled = append(troubled, c)
		}
		if c.Failover != nil {
			running = append(running, c)
		}
	}
	switch {
	case len(cards) == 0:
		return advice.Sentence{Level: advice.Warn, Text: "There are no clusters yet.", More: "A cluster appears when a node starts with a backend in its configuration."}
	case len(troubled) == 1:
		return troubled[0].Say
	case len(running) == 1:
		s, others := running[0].Say, len(troubled)-1
		s.More = fmt.Sprintf("%s of %d %s a look, too.", explain.Count(others, "other cluster"), len(cards), verb(others, "needs", "need"))
		return s
	case len(troubled) > 1:
		return cmp.Or(advice.LostSite(l.clusters), advice.Sentence{Level: troubled[0].Say.Level, Text: fmt.Sprintf("%d of %d clusters need a look.", len(troubled), len(cards))})
	case len(cards) == 1:
		return cards[0].Say
	}
	return advice.Sentence{Level: advice.Good, Text: fmt.Sprintf("All %d clusters work.", len(cards))}
}
