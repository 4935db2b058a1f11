package preflight

import "strconv"

// Attachments tells what a failover does to the servers that are connected to volumes.
type Attachments struct {
	Reconnect int // they must connect again
	Cut       int // their volumes stay behind

	Nova   bool // a member can move Nova's servers
	Follow bool // the request asks for that
}

func (a Attachments) warns() bool { return a.Reconnect+a.Cut > 0 }

func (a Attachments) fingerprint() string {
	if !a.warns() {
		return ""
	}
	return strconv.Itoa(a.Cut)
}

func (s subject) checkAttachments() Finding {
	found := Attachments{Nova: s.state.HasNova(s.Cluster) && s.Group == "", Follow: s.Run != nil && s.Run.Servers}
	for v := range s.state.PromotedVolumes(s.Cluster, s.Group) {
		if !s.missed(&v) {
			found.Reconnect += s.connections(v.ID)
		}
	}
	for v := range s.leftBehind() {
		found.Cut += s.connections(v.ID)
	}
	return found
}

// connections returns how many servers are connected to a volume.
func (s subject) connections(volume string) (n int) {
	for _, a := range s.state.Attachments(volume) {
		if a.Site != "" {
			n++
		}
	}
	return n
}
