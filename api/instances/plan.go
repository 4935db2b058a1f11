package instances

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// Question describes the failover for which servers are recovered. If a forced one names no lost host,
// the plan assumes that all hosts of the site are lost.
type Question struct {
	Cluster   string
	Target    string // empty: where the volumes are now
	Forced    bool
	LostHosts []string
	Leave     []string // ids, or names that only one of the servers has

	HostsOff bool     // all compute hosts of the former primary are lost
	With     []string // the other clusters that leave the site; their servers need capacity too
	SiteLost bool     // in place of With: all clusters whose site has the same hosts

	OldDisksRemoved bool // see [fsm.RunOptions]
}

// Plan says what would happen to the servers that use a cluster's volumes.
type Plan struct {
	Servers      []Verdict `json:"servers"`                 // in the order in which they move
	DownHosts    []string  `json:"down_hosts,omitempty"`    // down with some of the servers, and not named as lost
	UnknownHosts []string  `json:"unknown_hosts,omitempty"` // named as lost, and unknown to Nova
	UnknownLeave []string  `json:"unknown_leave,omitempty"` // these match no server, or several
	Others       []string  `json:"others,omitempty"`        // consumers that Nova does not know

	From        string   `json:"from,omitempty"`         // the site that the servers leave
	With        []string `json:"with,omitempty"`         // the other clusters that leave it
	AssumedLost []string `json:"assumed_lost,omitempty"` // the hosts of the site, if the question names no lost host
	NoSite      bool     `json:"no_site,omitempty"`      // HostsOff names no host
	Warnings    []Note   `json:"warnings,omitempty"`     // about the whole plan

	// AsOf is when the inventory was updated, or the oldest reused answer was read.
	AsOf time.Time `json:"-"`
}

// notableAge is the age from which a report says how old its plan is.
const notableAge = 5 * time.Minute

// NotableAge returns the age of the plan's data, or 0 if that is too little to matter.
func (p Plan) NotableAge() time.Duration {
	if age := time.Since(p.AsOf); !p.AsOf.IsZero() && age >= notableAge {
		return age.Round(time.Second)
	}
	return 0
}

// The outlooks of a server.
const (
	Follows = "follows"
	Current = "current" // it needs no new connection
	Left    = "left"    // by the operator's wish
	Blocked = "blocked"
	Unknown = "unknown" // a run tries it; Doubts says why that may fail
)

// Verdict says whether a server can be recovered, and how.
type Verdict struct {
	ID        string   `json:"id"`
	Name      string   `json:"name"`
	Project   string   `json:"project"`
	Host      string   `json:"host"`
	Status    string   `json:"status"`
	Priority  int64    `json:"priority"` // the project's highest moves first
	Running   bool     `json:"running"`
	Volumes   []string `json:"volumes"`         // those in the cluster
	Disks     []string `json:"disks,omitempty"` // the names of the disks that Nova keeps, if they are replicated
	Way       string   `json:"way,omitempty"`   // evacuate, shelve, migrate or delete
	Outlook   string   `json:"outlook"`
	Obstacles []Note   `json:"obstacles,omitempty"`
	Losses    []Note   `json:"losses,omitempty"`
	Doubts    []Note   `json:"doubts,omitempty"`
	NewHost   string   `json:"new_host,omitempty"` // empty if Nova's scheduler chooses
	NewZone   string   `json:"new_zone,omitempty"` // of NewHost

	Need room.Flavor `json:"-"` // only with the obstacle no_room

	basis string // see [Plan.Updated]
}

// Note is a blocker, a loss, a doubt or a warning.
type Note struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func hasNote(notes []Note, code string) bool {
	return slices.ContainsFunc(notes, func(n Note) bool { return n.Code == code })
}

// AboutVolume reports whether a blocker says that a volume stays behind.
func (n Note) AboutVolume() bool {
	return n.Code == "volume_lost" || n.Code == "unreplicated" || n.Code == codeRollingBack
}

// AboutNovaDisk reports whether a blocker or a doubt says that a disk which Nova keeps lacks a current replica.
func (n Note) AboutNovaDisk() bool {
	return n.Code == "local_disk" || n.Code == codeDiskMissing || n.Code == codeDiskOutdated || n.Code == codeDiskCopying
}

// Count returns how many servers have an outlook.
func (p Plan) Count(outlook string) (n int) {
	for i := range p.Servers {
		if p.Servers[i].Outlook == outlook {
			n++
		}
	}
	return n
}

// Refusal returns why a planned failover must not begin, or nil.
func (p Plan) Refusal() error {
	if err := p.Mistake(); err != nil {
		return err
	}
	blocked := slices.DeleteFunc(slices.Clone(p.Servers), func(v Verdict) bool { return v.Outlook != Blocked })
	if len(blocked) == 0 {
		return nil
	}
	v := blocked[0]
	return fmt.Errorf("%s cannot be recovered: %s; or leave it behind with --leave %s",
		describeServers(cmp.Or(v.Name, v.ID), len(blocked)), v.Obstacles[0].Message, v.ID)
}

// Mistake returns an error if the question names a host or a server that Nova does not have.
func (p Plan) Mistake() error {
	switch {
	case len(p.UnknownHosts) > 0:
		return fmt.Errorf("--lost-host %q is not a compute host: "+
			"take the name from `openstack compute service list`", p.UnknownHosts[0])
	case p.NoSite:
		return errors.New(hostsOffWarning().Message)
	case len(p.UnknownLeave) > 0:
		return fmt.Errorf("--leave %q matches no instance of the cluster, or several: "+
			"take the id from `lockstep instances list`", p.UnknownLeave[0])
	}
	return nil
}

// describeServers names the first of n servers.
func describeServers(first string, n int) string {
	if n == 1 {
		return fmt.Sprintf("instance %.64q", first)
	}
	return fmt.Sprintf("instance %.64q (and %d more)", first, n-1)
}
