package ui

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// place is a site in the picture of a cluster, with the members that last reported it.
type place struct {
	advice.Site

	Details []string
	Link    string // label of the arrow from the site in use
	Members []chip
	Past    bool // State may be out of date
}

// chip is a member or a node in a picture.
type chip struct {
	advice.Sentence

	Name string
}

func placeOf(cl client.Cluster, s advice.Site) place {
	p := place{Site: s, Link: "lag unknown"}
	for _, m := range cl.Members {
		if cmp.Or(m.Reported.ActiveBackendID, cl.ActiveBackendID) == s.Name {
			name, _, _ := strings.Cut(m.Host, "@")
			p.Members = append(p.Members, chip{Name: name, Sentence: advice.Member(m)})
		}
	}
	if lag, err := time.ParseDuration(s.Lag); err == nil {
		p.Link = rounded(lag) + " behind"
	}
	if s.Name == fsm.DefaultBackendID {
		p.Details = append(p.Details, "primary site")
	}
	if s.InUse {
		p.Details = append(p.Details, fmt.Sprintf("epoch %d", cl.Epoch), explain.Count(int(cl.Volumes-min(cl.OutOfReach, cl.Volumes)), "volume")) //nolint:gosec // at most a few million
	} else if r := s.Measured; r != nil {
		p.Details = append(p.Details, fmt.Sprintf("measured %s by %s", ago(r.Age), r.SeenBy))
	}
	return p
}

// during shows the part that a site has in a running failover. Until the switch, no member
// serves it, and measurements of the target say nothing.
func (p *place) during(f client.Failover) {
	p.Site = p.During(f)
	if f.Phase == client.PhaseSwitching {
		return
	}
	for i, m := range p.Members {
		if m.Level == advice.Good {
			p.Members[i].Sentence = advice.Sentence{Level: advice.Busy, Text: "waits"}
		}
	}
	if p.Name == f.Target {
		p.Link, p.Details, p.Error = "switching", nil, ""
	}
}

// inThePast shows that good news may be out of date: the other nodes may have failed over.
func (p *place) inThePast() {
	p.Ready, p.WhyNot = advice.Sentence{}, ""
	if p.Level == advice.Good {
		p.Level, p.Past = advice.Unknown, true
	}
}
