package fsm

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A planned failover copies the last writes and demotes the active site. A client that keeps running loses
// what it writes after that, and some storage even acknowledges those writes. So the operator must consent
// to every such client, and the record of the failover counts them.

// Writers describes the clients that may write to the volumes of a planned failover while it runs.
type Writers struct {
	Count    uint64 // an instance or a host with several volumes counts once
	VolumeID string // of the first of them
}

// Refusal returns why a request without consent is refused, or nil if there are no writers.
func (w Writers) Refusal() error {
	if w.Count == 0 {
		return nil
	}
	return refuseField(ErrConflict, ClientsAttached, "allow_attached_volume", "false", w.Count, w.VolumeID)
}

// Writers returns the clients of the volumes that a request would move, except the instances for which
// isStopped holds. It looks at every attachment, and at every disk of Nova.
func (s *State) Writers(c RequestFailover, isStopped func(instance string) bool) Writers {
	var found Writers
	if c.Mode != Planned {
		return found
	}

	target := c.targetSite(s)
	counted := map[string]bool{}
	count := func(volume, instance, otherwise string) {
		instance = strings.ToLower(instance)
		client := cmp.Or(instance, otherwise)
		if counted[client] || !s.wouldPromote(volume, c.Cluster, c.Group, target) || (instance != "" && isStopped(instance)) {
			return
		}
		counted[client] = true
		found.Count++
		found.VolumeID = cmp.Or(found.VolumeID, volume)
	}

	for a := range tree.Values(s.attachments) {
		if a.Mode != ModeReadOnly && s.mayReachVolume(&a) {
			count(a.VolumeID, a.Instance, cmp.Or(a.HostName, a.ID))
		}
	}
	for v := range s.Disks() {
		if v.hasDiskWriter() && !s.IsDiskStale(&v) {
			count(v.ID, v.Disk.Owner.ID, v.ID)
		}
	}
	return found
}

// mayReachVolume reports whether the client of an attachment may be connected to the site where the volume is.
// Even a stale connection to that site may work, as after a retype or a failback. A client of another site
// reconnects before it updates its attachment, so it counts as soon as it can have read the new connection.
func (s *State) mayReachVolume(a *Attachment) bool {
	site, _ := s.Stale(a)
	_, hasNewConnection := s.Exported(a)
	return a.Site != "" && (a.Site == site || hasNewConnection)
}

// checkWriters rejects a planned failover with running clients, unless the request allows them.
func (c RequestFailover) checkWriters(s *State, isStopped func(instance string) bool) error {
	if c.Attached { //mutant:writers-need-no-consent
		return nil
	}
	return s.Writers(c, isStopped).Refusal()
}

// countWriters returns how many clients may have written during a failover that is about to switch.
func (s *State) countWriters(f *Failover) uint64 {
	if !s.has(asksAboutWriters) {
		return 0
	}
	request := RequestFailover{Cluster: f.Cluster, Group: f.Group, Target: f.Target, Mode: f.Mode}
	return s.Writers(request, s.stoppedFor(f)).Count
}
