package instances

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Reports show the plan of a periodic check, which may be minutes old. A command may since have removed a blocker.

// codeNotChecked is the doubt about a server whose storage has changed since the check.
const codeNotChecked = "not_checked"

// noteBases records the storage of each server that has a blocker or a doubt. For any other, a report sees a
// change for the worse by itself.
func (p Plan) noteBases(state *fsm.State) {
	for i := range p.Servers {
		if v := &p.Servers[i]; v.Outlook == Blocked || v.Outlook == Unknown {
			v.basis = basisOf(state, v.ID)
		}
	}
}

// basisOf returns a text, never empty, that changes with what the log says about a server's storage.
func basisOf(state *fsm.State, server string) string {
	var text strings.Builder
	text.WriteString("storage:")
	for a := range state.InstanceAttachments(server, 0) {
		v, _ := state.Volume(a.VolumeID)
		fmt.Fprintln(&text, a.ID, a.Status, v.ID, v.Status, v.ClusterName(), v.Site, v.Replicated, v.Blocked, v.PendingAt)
	}
	for _, v := range state.DisksOf(server) {
		owner := &v.Disk.Owner
		fmt.Fprintln(&text, v.ID, v.Site, v.Replicated, v.Blocked, v.PendingAt, owner.Stage, owner.Generation, owner.Problem)
	}
	return text.String()
}

func (v *Verdict) isOutdated(state *fsm.State) bool {
	return v.basis != "" && v.basis != basisOf(state, v.ID)
}

// IsOutdated reports whether [Plan.Updated] would change a verdict.
func (p Plan) IsOutdated(state *fsm.State) bool {
	return slices.ContainsFunc(p.Servers, func(v Verdict) bool { return v.isOutdated(state) })
}

// Updated returns the plan without the blockers and doubts that may have ended since. Those servers are unknown.
func (p Plan) Updated(state *fsm.State) Plan {
	if !p.IsOutdated(state) {
		return p
	}
	p.Servers = slices.Clone(p.Servers)
	for i := range p.Servers {
		if v := &p.Servers[i]; v.isOutdated(state) {
			v.markUnchecked()
		}
	}
	return p
}

// Completed is [Plan.Updated], and also adds the servers that have begun to use a cluster since, as unknown.
func (p Plan) Completed(state *fsm.State, nova Compute, cluster string) Plan {
	p = p.Updated(state)
	p.Servers = slices.Clone(p.Servers)
	listed := map[string]bool{"": true}
	for _, id := range p.Others {
		listed[id] = true
	}
	for i := range p.Servers {
		listed[p.Servers[i].ID] = true
	}

	add := func(id string) {
		if listed[id] {
			return
		}
		listed[id] = true
		s, _ := RememberedServer(nova, id)
		v := Verdict{ID: id, Name: s.Name, Project: s.Project, Host: s.Host, Status: s.Status, Running: s.running(), Volumes: []string{}}
		v.markUnchecked()
		p.Servers = append(p.Servers, v)
	}
	for a := range state.EveryAttachment(0) {
		if v, _ := state.Volume(a.VolumeID); v.ClusterName() == cluster {
			add(strings.ToLower(a.Instance))
		}
	}
	for v := range state.Disks() {
		if v.ClusterName() == cluster && v.Replicated {
			add(v.Disk.Owner.ID)
		}
	}
	return p
}

func (v *Verdict) markUnchecked() {
	v.Outlook = Unknown
	v.Obstacles = nil
	v.Doubts = []Note{{codeNotChecked, "the instance's disks have changed since this node's periodic check: ask again"}}
	v.basis = ""
}
