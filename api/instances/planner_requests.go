package instances

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// This file applies the table of requests.go, and plans for the requests that it does not cover.

// building is the vm_state of a server that has never run.
const building = "building"

// codeUnplaced is the blocker of a server that Nova may have sent to a lost host, without recording that host.
const codeUnplaced = "unplaced"

// isOnDeclaredLostHost is [planner.hostLost] without the assumption of a dry run, in which hosts finish their tasks.
func (p *planner) isOnDeclaredLostHost(s *Server) bool {
	return p.hostLost(s.Host) && !p.assumesSiteLost()
}

// interruptedTasks returns the tasks that the loss of a server's host has interrupted, as in [fsm.RunServer.Tasks].
// Once a run has acted on the server, only the record tells.
func (p *planner) interruptedTasks(s *Server, record *fsm.RunServer) string {
	if record.Sent != "" {
		return record.Tasks
	}
	if !p.isOnDeclaredLostHost(s) {
		return ""
	}

	task := s.Task
	switch {
	case task == taskPoweringOff && !s.PoweredOn && !s.GuestPaused:
		task = "" // Nova itself stops a server whose guest a fence has killed
	case task == "" && s.State == Shelved:
		task = taskOffloading
	}
	if p.hasUnconnectedVolume(s) {
		return strings.TrimSpace(taskAttaching + " " + task)
	}
	return task
}

// hasUnconnectedVolume reports whether a volume is only reserved for a server that no failed move has left so.
func (p *planner) hasUnconnectedVolume(s *Server) bool {
	return s.State != Broken && s.State != Offloaded && slices.ContainsFunc(s.Volumes, func(volume string) bool {
		attachments := p.attachments(s.ID, volume)
		return len(attachments) == 1 && attachments[0].Status == fsm.AttachReserved
	})
}

// mustFinishDeletion reports whether the owner has deleted a server, and its host will not do that any more.
func (p *planner) mustFinishDeletion(s *Server) bool {
	return s.isBeingDeleted() && p.isOnDeclaredLostHost(s) && !slices.Contains(p.leaveIDs, s.ID)
}

// planOwnersDeletion completes the verdict of a server for which [planner.mustFinishDeletion].
func (p *planner) planOwnersDeletion(c *candidate) {
	c.method = Delete
	if p.hosts.alive[c.Host] {
		c.Outlook = Blocked
		c.Obstacles = []Note{p.hostAliveBlocker(c.Host)}
		return
	}
	c.Outlook = Left
	c.Way = string(Delete)
	c.Losses = []Note{{"deleted", "the instance's owner has deleted it, and the run finishes that"}}
}

// isUnshelvingOnLostHost reports whether an offloaded server can only be evacuated, because its task never ends.
func (p *planner) isUnshelvingOnLostHost(s *Server) bool {
	return s.State == Offloaded && s.Task != "" && p.isOnDeclaredLostHost(s)
}

// requestBlockers returns why no evacuation can follow an interrupted request.
func (p *planner) requestBlockers(c *candidate) []Note {
	s := c.server
	if c.record.Sent != "" || p.assumesSiteLost() || slices.Contains(p.leaveIDs, s.ID) || s.isBeingDeleted() {
		return nil
	}

	// Nova records a server's host only when that host takes the request.
	mayBeQueued := s.Host == "" && p.Forced && len(p.lostHostSet) > 0
	switch {
	case s.State == building && p.hostLost(s.Host):
		return []Note{buildBlocker(s, "state", "the instance's host was lost before its first boot, and Nova cannot evacuate it")}
	case s.State == building && mayBeQueued:
		return []Note{buildBlocker(s, codeUnplaced, "no host has begun to build the instance, so Nova may have chosen a lost one")}
	case s.State == Offloaded && s.Task == "unshelving" && mayBeQueued:
		return []Note{unshelveBlocker(s)}
	}
	return p.liveMigrationBlockers(s)
}

func buildBlocker(s *Server, code, problem string) Note {
	return Note{code, problem + ": run `openstack server delete " + s.ID + "`, have its owner create it again, and retry"}
}

// unshelveBlocker names the database, because Nova's API ends a task only together with the state shelved_offloaded.
func unshelveBlocker(s *Server) Note {
	return Note{codeUnplaced, "no host has begun to unshelve the instance, so Nova may have chosen a lost one: " +
		"empty the queues of each lost host with `" + explain.PurgeQueues("HOST") + "`, " +
		"run `UPDATE instances SET task_state=NULL WHERE uuid='" + s.ID + "'` in Nova's cell database, " +
		"run `openstack server unshelve " + s.ID + "`, and retry"}
}

// liveMigrationBlockers keeps an evacuation from starting a second guest if the destination has survived.
func (p *planner) liveMigrationBlockers(s *Server) []Note {
	if s.Task != taskMigrating || !p.hostLost(s.Host) {
		return nil
	}
	for _, volume := range s.Volumes {
		for _, a := range p.attachments(s.ID, volume) {
			if _, isHost := p.hosts.byName[a.HostName]; isHost && !p.hostLost(a.HostName) {
				return []Note{{"state", "a live migration may have taken the guest to compute host " + a.HostName +
					": remove it there with `virsh destroy` and `virsh undefine`, " +
					"run `openstack server set --state error " + s.ID + "`, and retry"}}
			}
		}
	}
	return nil
}

// volumeStatusBlockers names a volume that takes no attachment until an operator resets its status. A volume that
// is in error because of a failover has a blocker of its own, or returns with this one.
func (p *planner) volumeStatusBlockers(s *Server) []Note {
	lasting := []fsm.VolumeStatus{fsm.StatusMaintenance, fsm.StatusErrorExtending, fsm.StatusError}
	for _, id := range s.Volumes {
		v, _ := p.state.Volume(id)
		_, isLeftBehind := p.state.LostAt(id)
		isStuck := slices.Contains(lasting, v.Status) || (showsOperation(&v) && v.Nominal)
		if isStuck && !isLeftBehind && v.Blocked == 0 {
			return []Note{{"state", fmt.Sprintf("volume %s has the status %s, and takes no attachment: check it with "+
				"`lockstep volume show %[1]s`, run `openstack volume set --state in-use %[1]s`, and retry", id, v.Status)}}
		}
	}
	return nil
}

// showsOperation reports whether the status of an attached volume is that of an operation.
func showsOperation(v *fsm.Volume) bool {
	return slices.Contains([]fsm.VolumeStatus{fsm.StatusExtending, fsm.StatusRetyping, fsm.StatusUploading, fsm.StatusDownloading}, v.Status)
}

// unfinishedDetachments returns the volumes that a server's owner has asked to detach before its move. The status
// of a shared volume does not tell which of its servers is meant.
func (p *planner) unfinishedDetachments(s *Server) (own, shared []string) {
	for _, id := range s.Volumes {
		v, _ := p.state.Volume(id)
		switch {
		case v.Status != fsm.StatusDetaching:
		case len(p.attachments(s.ID, id)) < len(p.state.Attachments(id)):
			shared = append(shared, id)
		default:
			own = append(own, id)
		}
	}
	return own, shared
}

// isSwappingVolume reports whether a server's detaching volume may be the source of a swap, and so still has the data.
// Nova lists the destination only after the copy.
func (p *planner) isSwappingVolume(s *Server) bool {
	return slices.ContainsFunc(p.attachmentsByServer[s.ID], func(listed fsm.Attachment) bool {
		a, exists := p.state.Attachment(listed.ID)
		return exists && !isAttached(a) && a.ProjectID == s.Project && !slices.Contains(s.Volumes, a.VolumeID)
	})
}
