package ui

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// siteMap is the picture of a cluster. Each site keeps its position through a failover, and each node is
// drawn where it stands.
type siteMap struct {
	Primary   place
	Targets   []place
	Elsewhere []outpost
}

func (m siteMap) places() []place { return append([]place{m.Primary}, m.Targets...) }

// Active returns the committed site.
func (m siteMap) Active() place {
	all := m.places()
	return all[slices.IndexFunc(all, func(p place) bool { return p.InUse })]
}

// Others returns the sites that are not in use.
func (m siteMap) Others() []place {
	return slices.DeleteFunc(m.places(), func(p place) bool { return p.InUse })
}

// place is a site of a cluster's storage, with the nodes there.
type place struct {
	advice.Site

	Title   string // its name, or else that of its physical site
	Details []string
	Faults  []advice.Fault // only at the active site
	Nodes   []chip
	Past    bool // State may be out of date

	Lag   string // label of the replication to this site
	Arrow arrow  // between the primary and this target
}

// arrow shows a replication.
type arrow struct {
	Label    string
	Level    advice.Level
	Reversed bool // it leads to the primary
	Broken   bool
}

// outpost is a physical site that has nodes, and none of a cluster's storage.
type outpost struct {
	Title, Role string
	Nodes       []chip
}

// chip is a member or a node in a picture.
type chip struct {
	advice.Sentence

	Name     string
	IsMember bool // of the cluster in the picture
}

func (l *look) mapOf(cl client.Cluster) siteMap {
	nodes := l.nodesBySite(cl)
	var places []place
	for _, s := range advice.Sites(cl) {
		p := placeOf(cl, s)
		if location := advice.OutlookOf(cl, s.Name).Location; location != "" {
			p.Title = titleOf(s, location)
			p.Nodes = nodes[location]
			delete(nodes, location)
		}

		if p.Title != p.Label() && p.Title != unnamedTitle {
			p.Details = slices.Insert(p.Details, 0, "backend "+p.Label())
		}
		if p.Name == fsm.DefaultBackendID && p.Title != unnamedTitle {
			p.Details = slices.Insert(p.Details, 0, "primary site")
		}

		if f, running := l.running[cl.Name]; running {
			p.during(f)
		}
		if !l.led {
			p.inThePast()
		}
		places = append(places, p)
	}

	m := siteMap{Primary: places[0], Targets: places[1:]}
	for i := range m.Targets {
		m.Targets[i].Arrow = arrowBetween(m.Primary, m.Targets[i], m.Active())
	}
	for _, site := range slices.Sorted(maps.Keys(nodes)) {
		m.Elsewhere = append(m.Elsewhere, l.outpostAt(site, nodes[site]))
	}
	return m
}

// unnamedTitle heads a primary site without a name.
const unnamedTitle = "Primary site"

// titleOf prefers the name that an operator has given a site to that of its physical site.
func titleOf(s advice.Site, location string) string {
	if s.Label() != s.Name {
		return s.Label()
	}
	if location == fsm.DefaultBackendID {
		return unnamedTitle
	}
	return location
}

// nodesBySite returns the members of a cluster, and the voters that are not members. A node without a site has the key "".
func (l *look) nodesBySite(cl client.Cluster) map[string][]chip {
	sites := map[string]string{}
	for _, p := range l.peers {
		sites[p.ID] = p.Site
	}
	isLost := advice.IsActiveSiteLost(cl)
	nodes := map[string][]chip{}
	for _, m := range cl.Members {
		node := chip{Name: m.Node, Sentence: advice.Member(m), IsMember: true}
		if isLost && m.State == client.StateError { // the node itself is well
			node.Sentence = advice.Sentence{Level: advice.Warn, Text: "cannot reach " + cl.SiteName(cl.ActiveBackendID)}
		}
		nodes[sites[m.Node]] = append(nodes[sites[m.Node]], node)
	}
	for _, p := range l.peers {
		if p.Suffrage == "voter" && !hasMemberOn(cl, p.ID) {
			nodes[p.Site] = append(nodes[p.Site], chip{Name: p.ID, Sentence: l.quorum.Node(p)})
		}
	}
	return nodes
}

func hasMemberOn(cl client.Cluster, node string) bool {
	return slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.Node == node })
}

func (l *look) outpostAt(site string, nodes []chip) outpost {
	if site == "" {
		return outpost{Title: "Nodes", Role: "without a configured site", Nodes: nodes}
	}
	title := site
	for _, p := range l.peers {
		if p.Site == site {
			title = p.SiteLabel(site)
		}
	}
	servesStorage := func(node chip) bool {
		return slices.ContainsFunc(l.clusters, func(cl client.Cluster) bool { return hasMemberOn(cl, node.Name) })
	}
	if slices.ContainsFunc(nodes, servesStorage) {
		return outpost{Title: title, Role: "nodes", Nodes: nodes}
	}
	return outpost{Title: title, Role: "witness", Nodes: nodes}
}

// arrowBetween describes the replication to a target, or from it to the primary while the target is active.
func arrowBetween(primary, target, active place) arrow {
	to := target
	if target.InUse {
		to = primary
	}
	a := arrow{Label: to.Lag, Level: to.Level, Reversed: target.InUse, Broken: active.Lost || to.Level == advice.Warn || to.Level == advice.Bad}
	if !primary.InUse && !target.InUse {
		a.Label = "from " + active.InProse() + ": " + a.Label
	}
	return a
}

func placeOf(cl client.Cluster, s advice.Site) place {
	p := place{Site: s, Title: titleOf(s, s.Name), Lag: "lag unknown"}
	if lag, err := time.ParseDuration(advice.ShownLag(s.Lag)); err == nil {
		p.Lag = rounded(lag) + " behind"
		if s.State == client.SiteStandby {
			p.Lag = "was " + p.Lag
		}
	}
	if s.InUse {
		p.Faults = advice.Faults(cl)
		here := advice.VolumesAndDisks(cl.Volumes-min(cl.OutOfReach, cl.Volumes), cl.Disks-min(cl.DisksOutOfReach, cl.Disks), "")
		p.Details = append(p.Details, fmt.Sprintf("epoch %d", cl.Epoch), here)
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
	for i, m := range p.Nodes {
		if m.IsMember && m.Level == advice.Good {
			p.Nodes[i].Sentence = advice.Sentence{Level: advice.Busy, Text: "waits"}
		}
	}
	if p.Name == f.Target {
		p.Lag = "switching"
		p.Details = nil
		p.Error = ""
	}
}

// inThePast shows that good news may be out of date: the other nodes may have failed over.
func (p *place) inThePast() {
	p.Ready, p.WhyNot = advice.Sentence{}, ""
	if p.Level == advice.Good {
		p.Level, p.Past = advice.Unknown, true
	}
}
