package keep_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// undelete requires that a retained volume returns with its last write.
func (h *cloudHistory) undelete() bool {
	v := oneOf(h, h.retainedVolumes()...)
	if isVolume := h.volumes[v.ID] != nil; !isVolume || v.State != "retained" {
		return false
	}
	if h.lockstep("volume undelete %s", v.ID).code != 0 {
		h.fail("unusable: the retained volume %s does not return", v.ID)
	}
	h.lookAtVolumes()
	if back := h.volumes[v.ID]; !back.isUsable() && !back.isMirrored() { // a failover may have blocked a replicated one
		h.fail("unusable: the retained volume %s has returned with the status %s", v.ID, back.Status)
	}
	return true
}

// purge is the consent to lose a deleted volume with its points. A hold outranks it.
func (h *cloudHistory) purge() bool {
	v := oneOf(h, h.retainedVolumes()...)
	if v.ID == "" {
		return false
	}
	h.lookAtPoints() // they tell which disk a retained one has been
	if h.chance(30) {
		h.setHold(v.Cluster, true)
	}
	if h.lockstep("volume deleted purge %s --yes", v.ID).code == 0 {
		h.release(func(p *toldPoint, volume string) bool {
			return volume == h.original(v.ID) && p.isStoredIn(v.ID) && !p.isPinned
		})
		delete(h.retained, v.ID)
		h.pass(interval)
	}
	return true
}

// drill may pass or fail, but changes no volume.
func (h *cloudHistory) drill() bool {
	h.lockstep("drill %s --yes --wait %s", oneOf(h, h.cloud.backends...).cluster(), oneOf(h, "", "--point 10m"))
	return true
}

// acceptBlocked uses a volume as a failover has left it.
func (h *cloudHistory) acceptBlocked() (accepted bool) {
	for _, v := range h.volumes {
		if v.Status == "error" && v.isMirrored() && h.lockstep("volume accept %s --yes", v.ID).code == 0 {
			v.expectChange()
			accepted = true
		}
	}
	return accepted
}

// saveOrRestoreState saves the state while a volume is writable and a type is open to a project. It then closes
// both, and a later restore must not open them.
func (h *cloudHistory) saveOrRestoreState() bool {
	v := oneOf(h, h.usableVolumes(isDetached)...)
	if v == nil || h.lostCentre != "" {
		return false
	}
	var types struct {
		Types []struct{ ID, Name string } `json:"volume_types"`
	}
	h.mustCall(operator, "GET /v3/types?is_public=false", &types)
	private := "/v3/types/" + types.Types[0].ID
	setAccess := func(action, readOnly string) {
		h.mustCall(operator, fmt.Sprintf(`POST %s/action {%q:{"project":%q}}`, private, action, v.Project), nil)
		h.mustCall(v.Project, fmt.Sprintf(`POST /v3/volumes/%s/action {"os-update_readonly_flag":{"readonly":%s}}`, v.ID, readOnly), nil)
	}

	setAccess("addProjectAccess", "false")
	var backup bytes.Buffer
	h.must(fsm.WriteBackup(&backup, fsm.Backup{Deployment: name}, h.cloud.state()))
	path := filepath.Join(h.disks.dir, "state")
	h.must(os.WriteFile(path, backup.Bytes(), 0o600))
	setAccess("removeProjectAccess", "true")

	between := oneOf(h, h.work, h.deleteVolume, h.toggleHold, h.restorePoint)
	between()
	h.look()
	h.mustRun("state restore %s --yes --reason test", path)
	h.pass(2 * interval)
	h.look()

	if h.call(v.Project, "GET "+private, nil) {
		h.fail("reopened: %s has the private type again", v.Project)
	}
	if !v.isUsable() {
		return true
	}
	if v.Metadata["readonly"] != "True" {
		h.fail("reopened: volume %s is writable again", v.ID)
	}
	h.mustCall(v.Project, fmt.Sprintf(`POST /v3/volumes/%s/action {"os-update_readonly_flag":{"readonly":false}}`, v.ID), nil)
	return true
}

// isWhole reports whether both data centres work, and reach each other.
func (h *cloudHistory) isWhole() bool {
	isCut := func(b backend) bool { return h.disks.lost[h.standbyOf(b)] }
	return h.lostCentre == "" && !slices.ContainsFunc(h.cloud.backends, isCut)
}

// switchOverAndBack loses neither a write nor a point.
func (h *cloudHistory) switchOverAndBack() bool {
	if !h.isWhole() {
		return false
	}
	b := oneOf(h, h.cloud.backends...)
	h.writeAll()
	if h.chance(50) {
		h.pinPointOnItsWay(b)
	} else {
		h.restorePoint() // the writes that it keeps are on their way
	}
	h.listPoints()
	kept := slices.DeleteFunc(h.listedPoints(), func(p *toldPoint) bool { return !p.Kept || h.keptByOwners[p.ID] || p.cluster != b.cluster() })
	if !h.switchOver(b) {
		return false
	}

	// The move has waited for the kept writes, so they need no check afterwards. An owner's travel with the last writes.
	h.lookAtClusters()
	h.listPoints()
	if at := slices.IndexFunc(kept, func(p *toldPoint) bool { return !h.isAtActiveSite(p) }); at >= 0 {
		h.fail("left behind: %s has moved without the kept writes %s", b.cluster(), kept[at].ID)
	}
	h.forgetBackupsOf(b)
	h.followSwitch()
	h.awaitChecks()
	h.look()
	h.copySomePoint()
	h.failBack(b)
	return true
}

// switchOver reports whether a cluster has moved. The command waits for the history by itself, and a script does not.
func (h *cloudHistory) switchOver(b backend) bool {
	const request = `POST /v1/failovers {"cluster":%q,"backend_id":%q,"mode":"planned","allow_attached_volume":true}`
	if h.chance(50) && h.call(operator, fmt.Sprintf(request, b.cluster(), b.target), nil) {
		h.pass(0)
		h.lookAtClusters()
		return h.centreInUse(b) == b.target
	}
	return h.lockstep("switchover %s %s --yes --allow-attached", b.cluster(), b.target).isDone()
}

// pinPointOnItsWay sets a hold as soon as a cluster has a point that its target lacks.
func (h *cloudHistory) pinPointOnItsWay(b backend) {
	const pause = interval / 2
	isOnItsWay := func(p *toldPoint) bool { return p.cluster == b.cluster() && len(p.Sites) == 1 }
	for range pointInterval / pause {
		h.pass(pause)
		h.listPoints()
		if slices.ContainsFunc(h.listedPoints(), isOnItsWay) {
			break
		}
	}
	h.setHold(b.cluster(), true)
}

// forgetBackupsOf follows a switch, after which the other store is the off-site one.
func (h *cloudHistory) forgetBackupsOf(b backend) {
	for _, v := range h.volumes {
		v.hasOffSiteBackup = v.hasOffSiteBackup && v.cluster() != b.cluster()
	}
}

// forceFromWorkingSite is a script's mistake, which --yes must not cover.
func (h *cloudHistory) forceFromWorkingSite() bool {
	if !h.isWhole() {
		return false
	}
	b := oneOf(h, h.cloud.backends...)
	h.pass(interval)
	if h.lockstep("failover %s --yes --wait", oneOf(h, b.cluster()+" "+b.target, "--site "+b.primary)).isDone() {
		h.fail("forced: --yes has left the working site %s", b.primary)
	}
	return true
}
