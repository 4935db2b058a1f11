package instances

import (
	"context"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// This file finds the servers that only one of Nova and the log knows as users of a cluster. See planner_log.go.

// indexAttachments notes the attachments of each server, because the state finds them only by volume.
func (p *planner) indexAttachments() {
	p.attachmentsByServer = attachmentsByServer(p.state)
	p.indexedState = p.state
}

func attachmentsByServer(state *fsm.State) map[string][]fsm.Attachment {
	all := map[string][]fsm.Attachment{}
	for a := range state.EveryAttachment(0) {
		id := strings.ToLower(a.Instance)
		all[id] = append(all[id], a)
	}
	return all
}

// collectUnattachedServers adds the servers of lost hosts that use a cluster only according to Nova.
// For own, see [planner.collectServers].
func (p *planner) collectUnattachedServers(own map[string]bool) {
	if !p.mayHaveLostChanges() {
		return
	}
	for id, s := range p.servers {
		if _, collected := own[id]; collected || !p.hostLost(s.Host) {
			continue
		}
		for _, volume := range s.Volumes {
			v, exists := p.state.Volume(volume)
			if !exists && p.hostLostWithSite(s.Host, p.routes[p.Cluster]) {
				own[id] = true // nothing tells in which cluster the volume was
			} else if exists && p.routes[v.ClusterName()] != nil {
				own[id] = own[id] || v.ClusterName() == p.Cluster
			}
		}
	}
}

// forgottenServer has run on a lost host according to the log, and Nova has never heard of it.
type forgottenServer struct {
	record  fsm.RunServer
	problem string
}

// findForgottenServers returns those of the servers that Nova does not show that were created after the copy of
// its database. Nova keeps the actions of a server that it has deleted.
func (p *planner) findForgottenServers(ctx context.Context, deleted []*Server) map[string]forgottenServer {
	forgotten := map[string]forgottenServer{}
	lister, ok := p.nova.(ActionLister)
	if !ok || !p.mayHaveLostChanges() {
		return forgotten
	}
	for _, s := range deleted {
		found, wasRunning := p.describeForgotten(s.ID)
		if !wasRunning {
			continue
		}
		if actions, _ := lister.Actions(ctx, s.ID); len(actions) == 0 { // after an error, naming it is the safe choice
			forgotten[s.ID] = found
		}
	}
	return forgotten
}

// describeForgotten returns what the log knows of a server, and whether that server has run on a lost host.
func (p *planner) describeForgotten(id string) (found forgottenServer, wasRunning bool) {
	found.record.ID = id
	var remains []string

	// The volumes stay attached, so that no tenant takes them for unused.
	attachments := slices.DeleteFunc(slices.Clone(p.attachmentsByServer[id]), func(a fsm.Attachment) bool { return !p.wasOnLostHost(a) })
	const most = 4 // a longer message would be cut; a retry names the rest
	for _, a := range attachments[:min(len(attachments), most)] {
		found.record.Project = a.ProjectID
		found.record.Host = a.HostName
		remains = append(remains, "to release volume "+a.VolumeID+", "+deleteAttachmentsAdvice(a))
	}
	if disks := p.replicatedDisks(id); len(disks) > 0 && p.hostLost(disks[0].Disk.Owner.Host) {
		owner := &disks[0].Disk.Owner
		found.record.Name = owner.Name
		found.record.Project = owner.Project
		found.record.Host = owner.Host
		remains = append(remains, "save its disk "+disks[0].Name+" from Nova's pool with `rbd export`")
	}

	found.problem = "Nova does not know the instance, so it was created after the copy of its database, or deleted long ago: " +
		strings.Join(remains, "; ") + "; then retry, and tell its owner"
	return found, len(remains) > 0
}
