package ui

import (
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// location is a site of nodes, and what its loss would mean.
type location struct {
	advice.Loss

	Chips []chip
}

// nodes is the content of the page with all nodes.
type nodes struct {
	Locations []location
	Peers     []client.Peer
	Quorum    advice.Quorum
}

func showNodes(_ *web.Exchange, l *look) (sheet, error) {
	body := nodes{Peers: l.peers, Quorum: l.quorum}
	var fatal []string
	for _, loss := range l.quorum.Losses(l.clusters) {
		at := location{Loss: loss}
		for _, p := range l.peers {
			if advice.SiteOf(p) == loss.Site {
				at.Chips = append(at.Chips, chip{Name: p.ID, Sentence: l.quorum.Node(p)})
			}
		}
		body.Locations = append(body.Locations, at)
		if !loss.Survives {
			fatal = append(fatal, loss.SiteName(loss.Site))
		}
	}

	say := advice.Sentence{Level: advice.Good, Text: "The deployment survives the loss of any one site."}
	if len(fatal) > 0 {
		say = advice.Sentence{Level: advice.Warn, Text: fmt.Sprintf("Not everything survives the loss of %s.", strings.Join(fatal, " or "))}
	}
	say.More = fmt.Sprintf("%s leads. A leader needs %d of %s.", l.status.Leader, l.quorum.Needed, explain.Count(l.quorum.Voters, "voter"))
	return sheet{Title: "Nodes", Here: root + "/nodes", Say: l.headline(say), Next: l.next(), Body: body}, nil
}
