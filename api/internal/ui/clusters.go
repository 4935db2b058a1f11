package ui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// card is a cluster as a page shows it.
type card struct {
	client.Cluster

	Say      sentence
	Active   place   // the committed site
	Others   []place // where it could go
	Failover *story  // the unfinished one

	Lags []lagChart // only on the cluster's own page
}

// place is a site of a cluster, with the members that last reported it.
type place struct {
	Name    string
	Level   string
	State   string
	Details []string
	Ready   *sentence // whether the cluster could fail over to it; nil if that is not the question
	Link    string    // how the site follows the one in use
	Members []chip
}

// chip is a member on a site.
type chip struct {
	Node, Host, State string
	Says              string // the state in words
}

func (l *look) card(cl client.Cluster) card {
	c := card{Cluster: cl, Say: sayCluster(cl)}
	f, running := l.running[cl.Name]
	if running {
		c.Say = sayRunning(f)
		c.Failover = new(tell(f, l.at))
	}
	if !l.led() {
		c.Say = sentence{Level: levelWarn, Text: fmt.Sprintf("%s was on %s.", cl.Name, cl.ActiveBackendID)}
	}
	for _, name := range sitesOf(cl) {
		p := placeOf(cl, name)
		if running {
			p.during(f)
		}
		if !l.led() {
			p.inThePast()
		}
		if name == cl.ActiveBackendID {
			c.Active = p
		} else {
			c.Others = append(c.Others, p)
		}
	}
	return c
}

// sitesOf returns the backend ids of all storage of a cluster, the primary first.
func sitesOf(cl client.Cluster) []string {
	all := []string{"default"}
	for _, name := range append(slices.Clone(cl.Targets), cl.ActiveBackendID) {
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// unmeasured is the state of a site of which this node knows no measurement.
const unmeasured = "not measured"

func placeOf(cl client.Cluster, name string) place {
	p := place{Name: name, Level: "", State: unmeasured}
	for _, m := range cl.Members {
		if cmp.Or(m.Reported.ActiveBackendID, cl.ActiveBackendID) == name {
			p.Members = append(p.Members, chipOf(m))
		}
	}
	if name == "default" {
		p.Details = append(p.Details, "primary site")
	}
	if name == cl.ActiveBackendID {
		p.Level, p.State = levelGood, "in use"
		if cl.Held {
			p.Level, p.State = levelBad, "closed"
		}
		p.Details = append(p.Details, fmt.Sprintf("epoch %d", cl.Epoch), count(int(cl.Volumes-min(cl.OutOfReach, cl.Volumes)), "volume")) //nolint:gosec // at most a few million
		return p
	}
	p.follows(cl)
	for _, old := range cl.OldSites {
		if old.BackendID == name {
			p.Level, p.State, p.Link = levelWarn, old.State, ""
			if old.State == client.OldSiteOpen {
				p.Level = levelBad
			}
		}
	}
	p.Ready = &sentence{Level: levelWarn, Text: "not ready"}
	if p.Level == levelGood && !slices.Contains(cl.NotReady, name) {
		p.Ready = &sentence{Level: levelGood, Text: "ready"}
	}
	p.Link = cmp.Or(p.Link, "lag unknown")
	return p
}

// follows says how a site follows the one in use, as a member has measured.
func (p *place) follows(cl client.Cluster) {
	for _, r := range cl.Replication {
		if r.BackendID != p.Name {
			continue
		}
		switch {
		case !r.Reachable:
			p.Level, p.State = levelBad, "unreachable"
		case r.Untold:
			p.Level, p.State = levelWarn, "may follow"
		case !r.Healthy:
			p.Level, p.State = levelWarn, "does not follow"
		default:
			p.Level, p.State = levelGood, "follows"
		}
		if lag, err := time.ParseDuration(r.Lag); err == nil {
			p.Link = rounded(lag) + " behind"
		}
		if r.Error != "" {
			p.Details = append(p.Details, r.Error)
		}
		p.Details = append(p.Details, fmt.Sprintf("measured %s by %s", ago(r.Age), r.SeenBy))
	}
}

// during shows the part that a site has in a running failover. Until the switch, no member
// serves it, and measurements of the target say nothing.
func (p *place) during(f client.Failover) {
	p.Ready = nil
	for i := range p.Members {
		if m := &p.Members[i]; f.Phase != client.PhaseSwitching && m.State == client.StateCurrent {
			m.State, m.Says = "paused", "serves nothing until the switch"
		}
	}
	if p.Name == f.Target && f.Phase != client.PhaseSwitching {
		p.Link, p.Details = "switching", nil
	}
	switch {
	case p.Name == f.From && f.Phase != client.PhaseSwitching:
		p.Level, p.State = levelWarn, "closed for the switch"
	case p.Name == f.Target && f.Phase == client.PhaseDraining:
		p.Level, p.State = levelBusy, "next"
	case p.Name == f.Target && f.Phase == client.PhasePromoting:
		p.Level, p.State = levelBusy, "becoming writable"
	}
}

// inThePast shows that it is unknown whether a site is still as this node remembers it.
func (p *place) inThePast() {
	p.Ready = nil
	if p.State != unmeasured {
		p.Level, p.State = "", "was: "+p.State
	}
	for i := range p.Members {
		if m := &p.Members[i]; m.State != client.StateError && m.State != client.StateStuck {
			m.State, m.Says = client.StateUnknown, "unknown without a leader"
		}
	}
}

func chipOf(m client.ClusterMember) chip {
	node, _, _ := strings.Cut(m.Host, "@")
	c := chip{Node: node, Host: m.Host, State: m.State, Says: m.State}
	switch m.State {
	case client.StateCurrent:
		c.Says = "works"
	case client.StateBehind:
		c.Says = "has not followed yet"
	}
	return c
}

// memberLevel returns how bad the state of a member is.
func memberLevel(state string) string {
	switch state {
	case client.StateCurrent:
		return levelGood
	case client.StateBehind:
		return levelBusy
	case client.StateDown:
		return levelWarn
	case client.StateUnknown:
		return ""
	}
	return levelBad
}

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
	for n < min(len(o.Cards), mostPictures) && o.Cards[n].Say.Level != levelGood {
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
	s := sheet{Title: "Clusters", Here: root, Say: l.summary(o.Cards), Next: l.next(o.Cards)}
	o.divide()
	s.Body = o
	return s, nil
}

// urgency sorts the clusters that need somebody first.
func urgency(level string) int {
	return slices.Index([]string{levelBad, levelBusy, levelWarn, levelGood}, level)
}

func showCluster(x *web.Exchange, l *look) (sheet, error) {
	cl, err := l.cluster(x.Param("name"))
	if err != nil {
		return sheet{}, err
	}
	c := l.card(cl)
	detailed, err := l.api.Cluster(x.Context(), cl.Name)
	if err != nil {
		return sheet{}, faultOf(err)
	}
	c.Lags = chartsOf(detailed)
	say := c.Say
	if !l.led() {
		say = l.withoutLeader()
	}
	return sheet{Title: cl.Name, Here: root, Say: say, Next: l.next([]card{c}), Body: c}, nil
}
