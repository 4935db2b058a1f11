package preflight

import (
	"fmt"
	"strconv"
)

// Attachments tells what a failover does to the servers that are connected to volumes.
type Attachments struct {
	Reconnect int // they must connect again
	Cut       int // their volumes stay behind
	Hosts     int // those of Reconnect that name no instance, so that Nova cannot reconnect them

	Writers uint64 // the clients that a planned failover does not mean to stop, see [fsm.Writers]

	Nova   bool // a member can move Nova's servers
	Follow bool // the request asks for that
}

// warns leaves instances to the plan of the servers, which names those that Nova does not know.
func (a Attachments) warns() bool {
	if a.Follow && a.Nova {
		return a.Hosts+a.Cut > 0 || a.Writers > 0
	}
	return a.Reconnect+a.Cut > 0
}

func (a Attachments) fingerprint() string {
	if a.Reconnect+a.Cut == 0 {
		return ""
	}
	if a.Writers > 0 {
		return fmt.Sprint(a.Cut, a.Writers)
	}
	return strconv.Itoa(a.Cut)
}

func (s subject) checkAttachments() Finding {
	found := Attachments{Nova: s.state.HasNova(s.Cluster) && s.Group == "", Follow: s.Run != nil && s.Run.Servers}
	found.Writers = s.state.Writers(s.RequestFailover, s.MeansToStop).Count
	for v := range s.state.PromotedVolumes(s.Cluster, s.Group) {
		if !s.missed(&v) {
			all, hosts := s.connections(v.ID)
			found.Reconnect += all
			found.Hosts += hosts
		}
		if v.MayBeWrittenAt(v.Site) && !s.missed(&v) { // a disk of Nova has no attachment
			found.Reconnect++
		}
	}
	for v := range s.leftBehind() {
		all, _ := s.connections(v.ID)
		found.Cut += all
	}
	return found
}

// connections returns how many servers are connected to a volume, and how many of them name no instance.
func (s subject) connections(volume string) (all, hosts int) {
	for _, a := range s.state.Attachments(volume) {
		if a.Site == "" {
			continue
		}
		all++
		if a.Instance == "" {
			hosts++
		}
	}
	return all, hosts
}
