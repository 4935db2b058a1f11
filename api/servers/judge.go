package servers

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/servers/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// priorityKey is the key of a server's metadata that orders the moves.
const priorityKey = "lockstep:priority"

// priority returns 0 and false if the metadata have one that is no number.
func (s *Server) priority() (int64, bool) {
	n, err := strconv.ParseInt(cmp.Or(strings.TrimSpace(s.Metadata[priorityKey]), "0"), 10, 32)
	if err != nil {
		return 0, false
	}
	return n, true
}

// judge decides about servers, for the plan and again before each action.
type judge struct {
	Question
	*Survey
	atlas

	state     *fsm.State
	forecast  bool                  // nothing will be done
	early     bool                  // requests for the clusters in With may still arrive
	dead      hostSet               // LostHosts, and those of the site if they count
	left      []string              // Leave, as ids
	ledger    *room.Ledger          // nil without a Placer
	twins     []string              // of drills, if a server of the plan has no room
	shelvable map[string]*candidate // the servers of the plan that could be shelved

	keyless, unkeyed map[string][]Note // by server: a key is out of reach, or was not checked
}

// candidate is a server while it is judged.
type candidate struct {
	Verdict
	disks

	server   *Server
	record   fsm.RunServer // zero unless a run has listed it
	way      Action
	borrowed bool // it uses only other clusters of the question
	anyZone  bool // its own zone has no place for it; only if the sites have no hosts
	crosses  bool // it goes to another zone
}

func (j *judge) lost(host string) bool { return j.dead[host] }

func (j *judge) down(host string) bool {
	return host != "" && !j.lost(host) && !j.hosts.byName[host].Up
}

// doubted reports whether a host that is named as lost has neither missed a heartbeat nor sent one.
func (j *judge) doubted(host string) bool {
	return j.lost(host) && !j.assumes() && j.hosts.byName[host].Name != "" && !j.hosts.missed[host] && !j.hosts.alive[host]
}

// examine judges a server by itself. If it may follow, [judge.conclude] must still find it a host.
func (j *judge) examine(s *Server, record fsm.RunServer) *candidate {
	c := &candidate{server: s, record: record, disks: j.disks(s, &record)}
	touched := record.Sent != ""
	c.Verdict = Verdict{
		ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host, Status: s.Status,
		Volumes: c.ids, Running: record.Running || !touched && s.running(), Outlook: Follows,
	}
	c.Priority, _ = s.priority()
	switch {
	case !touched && s.State == Offloaded:
		c.Outlook, c.Losses = Current, j.onTheShelf(c)
	case !touched && j.works(c):
		c.Outlook = Current
	case slices.Contains(j.left, s.ID):
		c.Outlook = Left
		c.Losses = []Note{{"left", "it keeps its connection to the old site, and may lose writes"}}
	default:
		c.way = j.way(c)
		c.Obstacles = slices.Concat(c.obstacles, serverObstacles(c), j.hostObstacles(c), j.keyless[s.ID])
	}
	return c
}

// works reports whether a server needs neither a new connection, nor a host at the target.
func (j *judge) works(c *candidate) bool {
	state := c.server.State
	return state != unknown && !c.outdated && (state != Broken || !c.incomplete) && (!j.lost(c.Host) || !c.route.away[c.Host])
}

// arrived reports whether a run has given a server its new connections, on a host that lives.
func (j *judge) arrived(c *candidate) bool {
	return c.record.Sent != "" && c.fresh() && j.hosts.byName[c.Host].Up && !j.lost(c.Host)
}

// conclude completes a verdict. The servers get their room in the order of the first calls.
func (j *judge) conclude(c *candidate) {
	if c.Outlook != Follows {
		return
	}
	if len(c.Obstacles) == 0 && j.ledger != nil && !j.arrived(c) {
		j.direct(c)
	}
	if len(c.Obstacles) > 0 {
		c.Outlook = Blocked
		return
	}
	c.Doubts = slices.Concat(c.Doubts, c.doubts, j.unheard(c), j.unkeyed[c.ID])
	if j.blind && j.zoned {
		c.Doubts = append(c.Doubts, unsited())
	}
	if len(c.Doubts) > 0 { //mutant:doubt-counts-as-following
		c.Outlook = Unknown
	}
	c.Way, c.Losses = string(c.way), j.losses(c)
}

func (j *judge) way(c *candidate) Action {
	switch s := c.server; {
	case s.State == Offloaded:
		return Shelve
	case j.lost(s.Host):
		return Evacuate
	case c.record.Sent != "" && c.record.Way == fsm.WayShelve && s.shelves(): // see [trip.pinned]
		return Shelve
	case c.local(s) || !c.Running: // shelving drops ephemeral disks, and unshelving boots
		return Migrate
	}
	return Shelve
}
