package keep_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// ownersSteps are what a member does with her own copies.
func ownersSteps() map[string]cloudStep {
	return map[string]cloudStep{
		"owner saves":     {24, (*cloudHistory).savePoint},
		"owner restores":  {16, (*cloudHistory).restoreOwnPoint},
		"owner copies":    {8, (*cloudHistory).copyOwnPoint},
		"owner discards":  {8, (*cloudHistory).discardOwnPoint},
		"owner undeletes": {8, (*cloudHistory).undeleteOwnVolume},
	}
}

func (g *guest) path() string { return "/v1/own/instances/" + g.id }

// askAsOwner makes a request about a guest, and returns its tasks once all are done. The other project tries it first.
func (h *cloudHistory) askAsOwner(g *guest, route, body string) (done []client.OwnTask) {
	request := "POST " + g.path() + route + " " + body
	if h.call(otherTenant(g.project), request, nil) {
		h.fail("intruded: another project has succeeded with %s", request)
	}

	var begun client.OwnTasks
	h.call(g.project, request, &begun)
	for _, task := range begun.Tasks {
		for deadline := time.Now().Add(3 * interval); task.State == client.TaskRunning; {
			if time.Now().After(deadline) {
				h.fail("stuck: %+v", task)
			}
			h.pass(time.Second)
			h.mustCall(g.project, "GET "+g.path()+"/tasks/"+task.ID, &task)
		}
		h.tell("%s: %s", task.State, task.Message)
		if task.State == client.TaskDone {
			done = append(done, task)
		}
	}
	if len(done) < len(begun.Tasks) {
		return nil
	}
	return done
}

func (h *cloudHistory) ownCopiesOf(g *guest) []client.OwnCopy {
	var listed client.OwnCopies
	h.call(g.project, "GET "+g.path()+"/copies", &listed)
	return listed.Copies
}

// savePoint requires that a saved point is listed with all disks, as soon as its task is done.
func (h *cloudHistory) savePoint() bool {
	g, disks := h.someGuest()
	if g == nil {
		return false
	}
	h.mustCall(g.project, "GET "+g.path(), nil)
	h.pass(10 * time.Second)
	name := fmt.Sprint(secretOf(g.project), len(h.story))
	var isSaved bool
	if h.chance(15) {
		result := h.lockstep("points save %s %s", g.id, name)
		h.operatorsOutput = append(h.operatorsOutput, result.out)
		isSaved = result.code == 0
	} else {
		isSaved = h.askAsOwner(g, "/points", fmt.Sprintf(`{"name":%q}`, name)) != nil
	}
	if !isSaved {
		return false
	}

	h.listPoints()
	listed := h.listedPoints()
	at := slices.IndexFunc(listed, func(p *toldPoint) bool { return p.Name == name })
	if at < 0 || slices.ContainsFunc(disks, func(v *cloudVolume) bool { return !listed[at].has(v.ID) }) {
		h.fail("unsaved: %s lacks the point %s, or that lacks a disk", g.id, name)
	}

	// Sometimes the site is lost before the point has replicated.
	h.pass(3 * time.Second)
	h.writeAll()
	if h.chance(10) {
		h.loseCentre()
	}
	return true
}

// someOwnPoint returns a guest, and one of her points. It prefers those that somebody has asked for.
func (h *cloudHistory) someOwnPoint() (*guest, *toldPoint) {
	points := h.listedPoints()
	if requested := slices.DeleteFunc(slices.Clone(points), (*toldPoint).isScheduled); len(requested) > 0 && h.chance(85) {
		points = requested
	}
	p := oneOf(h, points...)
	if p == nil {
		return nil, nil
	}
	return h.guests[slices.IndexFunc(h.guests, func(g *guest) bool { return g.id == p.set })], p
}

// restoreOwnPoint requires that every disk has the bytes of the point after a restore without a consent.
func (h *cloudHistory) restoreOwnPoint() bool {
	g, p := h.someOwnPoint()
	if g == nil {
		return false
	}
	disks := h.disksOf(g)
	wanted := map[string][]int{}
	for _, v := range disks {
		wanted[v.ID] = p.numbersOf(v)
		v.expectChange()
	}

	done := h.askAsOwner(g, "/restore", fmt.Sprintf(`{"point":%q}`, p.nameOrID()))
	h.lookAtVolumes()
	if done == nil {
		return false
	}
	h.keptByOwners[done[0].ID] = true
	for _, v := range disks {
		if !v.isUsable() || !slices.Contains(wanted[v.ID], v.number()) {
			h.fail("wrong bytes: volume %s is %s with write %d after the restore of %s, want one of %v", v.ID, v.Status, v.number(), p.ID, wanted[v.ID])
		}
	}
	return true
}

func (h *cloudHistory) copyOwnPoint() bool {
	g, p := h.someOwnPoint()
	if g == nil || len(p.Disks) == 0 {
		return false
	}
	d := oneOf(h, p.Disks...)
	done := h.askAsOwner(g, "/copies", fmt.Sprintf(`{"point":%q,"disks":[%q]}`, p.nameOrID(), d.VolumeID))
	h.lookAtVolumes()
	if done == nil {
		return false
	}

	copied := h.volumes[done[0].ID]
	if wanted := p.numbersOf(h.volumes[h.original(d.VolumeID)]); !slices.Contains(wanted, copied.number()) {
		h.fail("wrong bytes: the point %s gives write %d of %s, want one of %v", p.ID, copied.number(), d.VolumeID, wanted)
	}
	h.call(g.project, "DELETE /v3/volumes/"+copied.ID, nil)
	return true
}

// discardOwnPoint tries any point. It is a consent only for those that no operator keeps.
func (h *cloudHistory) discardOwnPoint() bool {
	g, p := h.someOwnPoint()
	if g == nil || !h.call(g.project, fmt.Sprintf(`POST %s/discard {"point":%q}`, g.path(), p.nameOrID()), nil) {
		return false
	}
	printed := strconv.Quote(p.Name)
	if p.Kept {
		printed = "discard " + p.set + " " + p.ID[:len("kept-12345678")]
	}
	isOperators := slices.ContainsFunc(h.operatorsOutput, func(output string) bool { return strings.Contains(output, printed) })
	if !p.isScheduled() && !p.isPinned && !isOperators {
		p.promised = nil
	}
	return true
}

// undeleteOwnVolume requires that a volume returns if its owner is told that it can. The next look checks its bytes.
func (h *cloudHistory) undeleteOwnVolume() bool {
	if h.chance(50) {
		h.deleteVolume()
		h.look()
	}
	project := oneOf(h, tenants()...)
	var listed client.OwnCopies
	h.mustCall(project, "GET /v1/own/deleted-volumes", &listed)
	deleted := oneOf(h, listed.Copies...)
	if deleted.Command == "" {
		return false
	}

	request := "POST /v1/own/deleted-volumes/" + deleted.ID + "/restore"
	if h.call(otherTenant(project), request, nil) {
		h.fail("intruded: another project has succeeded with %s", request)
	}
	h.mustCall(project, request, nil)
	return true
}

// checkLostSaves follows a site loss. The owner of a saved point that has gone must find it listed as lost.
func (h *cloudHistory) checkLostSaves() {
	for _, g := range h.guests {
		for _, p := range h.points {
			if p.Name == "" || p.set != g.id || len(p.promised) == 0 {
				continue
			}
			listed := h.ownCopiesOf(g)
			at := slices.IndexFunc(listed, func(c client.OwnCopy) bool { return c.Name == p.Name })
			if len(listed) > 0 && at < 0 {
				h.fail("untold: the saved point %s of %s has vanished", p.Name, g.id)
			}
		}
	}
}

// endWithDeletedDisks ends the promise of an owner's point for each disk that has been deleted.
func (h *cloudHistory) endWithDeletedDisks(p *toldPoint) {
	if p.Name == "" && !h.keptByOwners[p.ID] {
		return
	}
	p.promised = slices.DeleteFunc(p.promised, func(volume string) bool {
		isRetained := slices.ContainsFunc(p.Disks, func(d client.PointDisk) bool { return d.Retained && h.original(d.VolumeID) == volume })
		return isRetained || (h.volumes[volume].instance == "" && h.volumes[volume].Status == "deleted")
	})
}
