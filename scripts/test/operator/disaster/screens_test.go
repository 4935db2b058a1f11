//go:build disaster

package disaster_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// fact is something that more than one screen shows.
type fact string

const (
	leader       fact = "leader"
	led          fact = "a leader is known, and is this node" // metrics do not name the leader
	votes        fact = "voters that can vote"
	spare        fact = "sites without which all continues"
	siteInUse    fact = "site in use"
	lostSite     fact = "lost site"
	way          fact = "failover that can work"
	held         fact = "held"
	membersDown  fact = "members down"
	memberStates fact = "states of the members" // metrics do not name the members
	failingOver  fact = "failover under way"
	nextSteps    fact = "next steps"
)

// facts has a key for each fact that a screen is meant to show, even if it fails to.
type facts map[fact]string

// withLeader adds the leader that a node knows, which may be none.
func (f facts) withLeader(at *devcluster.Agent, name string) facts {
	f[leader], f[led] = name, yes(name != "")+", "+yes(name == at.Name)
	return f
}

// withMembers adds the states of the members, by node.
func (f facts) withMembers(states map[string]string) facts {
	var down, known []string
	for node, state := range states {
		if state == client.StateDown {
			down = append(down, node)
		}
		if state != client.StateUnknown {
			known = append(known, state)
		}
	}
	f[membersDown], f[memberStates] = sorted(down), sorted(known)
	return f
}

// view is one look at a screen. The facts come from its text, as a reader finds them, and not
// from the code that has judged them.
type view struct {
	name, text string
	facts      facts
}

// views reads all screens of a node.
func (d *deployment) views(n *devcluster.Agent) []view {
	return slices.Concat(d.terminalViews(n), d.pageViews(n), []view{d.apiView(n), d.metricsView(n)})
}

const canVote = `(\d+ of \d+) voters? can vote`

func (d *deployment) terminalViews(n *devcluster.Agent) []view {
	typed := func(line string) view {
		_, out := d.Try(n, strings.Fields(line)...) // without a leader it fails, after it has shown what it knows
		return view{name: "lockstep " + line, text: out}
	}
	status := typed("status --verbose")
	quorum := typed("node quorum show")
	show := typed("cluster show " + cluster)
	sites := typed("cluster site list")
	status.facts = facts{
		votes: status.find(canVote), siteInUse: siteID(status.find(`^` + cluster + ` at (.+), epoch`)),
		held: yes(status.has(`, epoch .*, held$`)), failingOver: yes(status.has(`^failovers +1 unfinished`)),
	}.withLeader(n, status.find(`^leader +(node\d)`))
	show.facts = facts{
		siteInUse: show.find(`^site +(\S+) \(epoch`), held: show.find(`^held +(\w+)`), failingOver: yes(!show.has(`^failover +none`)),
	}
	for _, v := range []view{status, show} {
		v.facts.withMembers(v.pairs(`^(node\d)@files  +\S+ +(\w+)`))
		ready := v.find(`^(?:default|site-\w)  +(yes|after a sync|after a repair|forced only)  `)
		v.facts[lostSite] = v.find(`^(\S+)  +-  +lost `)
		v.facts[way] = wayOf(ready)
		// The page puts the purpose of a command before the command.
		v.text = regexp.MustCompile(`next: (lockstep .*?), (.*)`).ReplaceAllString(v.text, "next: $2: $1")
		v.facts[nextSteps] = plain(v.all(`^next: (.*)`)...)
	}
	quorum.facts = facts{votes: quorum.find(canVote), spare: quorum.find(`^(\S+) .* all continues$`)}
	sites.facts = facts{lostSite: sites.find(`^\S+ +(\S+) .*  lost `), way: wayOf(sites.find(`  (ready|at risk|not confirmed|forced only)$`))}
	return []view{status, quorum, show, sites}
}

func (d *deployment) pageViews(n *devcluster.Agent) []view {
	overview, detail, nodes := d.page(n, "/ui"), d.page(n, "/ui/clusters/"+cluster), d.page(n, "/ui/nodes")
	for _, v := range []*view{&overview, &detail} {
		// The terminal has this advice beside the count of volumes, and not among its next steps.
		v.text = regexp.MustCompile(`step: See why, and what protects them.*\ncommand: .*\n`).ReplaceAllString(v.text, "")
		v.facts = facts{
			votes:     v.find(canVote),
			siteInUse: v.find(`^active: (\S+)$`),
			lostSite:  v.find(`^site (\S+): lost$`), way: wayOf(v.find(`^ready \S+: (ready|at risk|not confirmed|forced only)$`)),
			held: yes(v.has(` is held: `)), failingOver: yes(v.has(`^phase: `)), nextSteps: plain(v.all(`^(?:step|command): (.*)`)...),
		}
	}
	detail.facts.withMembers(detail.pairs(`^member (node\d)@files: (.*)`))
	nodes.facts = facts{
		votes: nodes.find(canVote), spare: nodes.find(`^without (\S+): all continues$`),
	}.withLeader(n, nodes.find(`^node (\S+): leads$`))
	return []view{overview, detail, nodes}
}

var marked = regexp.MustCompile(`data-fact="([^"]+)">([^<]*)<`)

// page returns the visible text of each element that a web page marks as a fact, one to a line.
func (d *deployment) page(n *devcluster.Agent, path string) view {
	whole := d.get(n, path)
	var lines []string
	for _, m := range marked.FindAllStringSubmatch(whole, -1) {
		lines = append(lines, html.UnescapeString(m[1]+": "+m[2]))
	}
	text := strings.NewReplacer("\u2060", "", "\u00a0", " ").Replace(strings.Join(lines, "\n")) // they only prevent line breaks
	return view{name: path, text: cmp.Or(text, whole)}
}

func (d *deployment) apiView(n *devcluster.Agent) view {
	c := d.Client(client.Options{Patience: -1}, n)
	status, statusErr := c.Status(d.Context())
	if status.Leader == "" {
		c = c.Stale()
	}
	cl, clusterErr := c.Cluster(d.Context(), cluster)
	f := facts{
		votes: fmt.Sprintf("%d of %d", status.Quorum.Able, status.Quorum.Voters), siteInUse: cl.ActiveBackendID,
		lostSite: "", way: "", held: yes(cl.Held), failingOver: yes(cl.Failover != ""),
	}
	for _, site := range cl.Outlook {
		if site.State == client.SiteLost {
			f[lostSite] += site.BackendID
		}
		if !site.InUse {
			f[way] += ways[modes{site.Planned.Possible, site.Forced.Possible}]
		}
	}
	members := map[string]string{}
	for _, m := range cl.Members {
		members[m.Node] = m.State
	}
	text, err := json.Marshal([]any{status, cl})
	d.Must(err)
	return view{"/v1", fmt.Sprintf("%s\nerror: %v", text, errors.Join(statusErr, clusterErr)), f.withLeader(n, status.Leader).withMembers(members)}
}

// modes says in which modes a failover to the other site can work.
type modes struct{ planned, forced bool }

var ways = map[modes]string{{true, true}: "ready", {false, true}: "forced only", {true, false}: "planned only"}

// wayOf turns each word of a screen for a failover that can start in both modes into that of [ways].
func wayOf(words string) string {
	return regexp.MustCompile(`yes|after a sync|after a repair|at risk|not confirmed`).ReplaceAllString(words, "ready")
}

func (d *deployment) metricsView(n *devcluster.Agent) view {
	v := view{name: "/metrics", text: d.get(n, "/metrics")}
	v.text = cmp.Or(strings.Join(v.all(`^lockstep_((?:raft_|cluster_|site_|failovers).*)`), "\n"), v.text)
	var states []string
	for state, value := range v.pairs(`^cluster_members{.*state="(\w+)"} (\d+)`) {
		count, err := strconv.Atoi(value)
		d.Must(err)
		states = append(states, slices.Repeat([]string{state}, count)...)
	}
	site := v.find(`^cluster_replication_status{active_backend_id="([^"]+)"`)
	possible := func(mode string) bool {
		targets := v.all(`^site_failover_possible{backend_id="([^"]+)".*mode="` + mode + `"} 1`)
		return slices.ContainsFunc(targets, func(target string) bool { return target != site })
	}
	v.facts = facts{
		led:          yes(v.has(`^raft_leader_known 1`)) + ", " + yes(v.has(`^raft_leading 1`)),
		votes:        v.find(`^raft_voters_able (\d+)`) + " of " + v.find(`^raft_voters (\d+)`),
		siteInUse:    site,
		lostSite:     v.find(`^site_state{backend_id="([^"]+)".*state="lost"} 1`),
		way:          ways[modes{possible(client.Planned), possible(client.Forced)}],
		held:         yes(v.has(`^cluster_held{.*} 1`)),
		memberStates: sorted(states),
		failingOver:  yes(v.has(`^failovers{phase="(draining|promoting|switching)"} 1`)),
	}
	return v
}

// get returns what a browser would show: the answer of a node, or an error.
func (d *deployment) get(n *devcluster.Agent, path string) string {
	req, err := http.NewRequestWithContext(d.Context(), http.MethodGet, "http://"+n.API+path, http.NoBody)
	d.Must(err)
	response, err := (&http.Client{Timeout: devcluster.Patience}).Do(req)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	return string(body)
}

func (v view) matches(pattern string) [][]string {
	return regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(v.text, -1)
}

func (v view) has(pattern string) bool { return len(v.matches(pattern)) > 0 }

// all returns the group of each match.
func (v view) all(pattern string) (found []string) {
	for _, m := range v.matches(pattern) {
		found = append(found, m[1])
	}
	return found
}

// find returns each different result of all once, so a screen cannot contradict itself unnoticed.
func (v view) find(pattern string) string {
	return sorted(slices.Compact(v.all(pattern)))
}

// pairs returns the second group of each match by the first.
func (v view) pairs(pattern string) map[string]string {
	found := map[string]string{}
	for _, m := range v.matches(pattern) {
		found[m[1]] = m[2]
	}
	return found
}

func sorted(words []string) string { return strings.Join(slices.Sorted(slices.Values(words)), " ") }

func yes(b bool) string { return map[bool]string{true: "yes", false: "no"}[b] }

// plain joins sentences without the capitals and punctuation that depend on the layout.
func plain(sentences ...string) string {
	return strings.NewReplacer(":", "", ".", "").Replace(strings.ToLower(strings.Join(sentences, " ")))
}

// siteID returns the ID of a site, given its name in a sentence.
func siteID(name string) string {
	if name == (client.Naming{}).SiteName("default") {
		return "default"
	}
	return name
}
