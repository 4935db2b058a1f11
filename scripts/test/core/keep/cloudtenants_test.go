package keep_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

func tenants() []string { return []string{"shop", "farm"} }

func otherTenant(project string) string { return tenants()[1-slices.Index(tenants(), project)] }

// secretOf is in every name that a project gives, and instancePrefix begins the ID of each of its instances.
func secretOf(project string) string { return "secret-of-" + project }

func instancePrefix(project string) string {
	return strings.Repeat(string(rune('a'+slices.Index(tenants(), project))), 8) + "-"
}

// guest is an instance of Nova. It stays known after its deletion.
type guest struct {
	id, project string
	backend     backend
	root        *cloudVolume // nil if it boots from a volume
	isShelved   bool

	promisesNothingUntil time.Time // the operator has given up its history
}

// disksOf returns the usable volumes that a guest has attached.
func (h *cloudHistory) disksOf(g *guest) []*cloudVolume {
	return h.usableVolumes(func(v *cloudVolume) bool { return len(v.Attachments) > 0 && v.Attachments[0].Server == g.id })
}

// someGuest returns one that has disks, or nil.
func (h *cloudHistory) someGuest() (*guest, []*cloudVolume) {
	g := oneOf(h, slices.DeleteFunc(slices.Clone(h.guests), func(g *guest) bool { return len(h.disksOf(g)) == 0 })...)
	if g == nil {
		return nil, nil
	}
	return g, h.disksOf(g)
}

// createVolume returns nil unless the volume has become usable.
func (h *cloudHistory) createVolume(project, volumeType string) *cloudVolume {
	var answer struct{ Volume volumeRow }
	h.call(project, fmt.Sprintf(`POST /v3/volumes {"volume":{"size":1,"name":%q,"volume_type":%q}}`, secretOf(project), volumeType), &answer)
	h.pass(0)
	h.lookAtVolumes()
	if v := h.volumes[answer.Volume.ID]; v != nil && v.isUsable() {
		return v
	}
	return nil
}

// attach connects a volume as Nova does.
func (h *cloudHistory) attach(g *guest, v *cloudVolume) bool {
	if v == nil {
		return false
	}
	var answer struct{ Attachment struct{ ID string } }
	if !h.call(g.project, fmt.Sprintf(`POST /v3/attachments {"attachment":{"volume_uuid":%q,"instance_uuid":%q}}`, v.ID, g.id), &answer) {
		return false
	}
	path := "/v3/attachments/" + answer.Attachment.ID
	h.call(g.project, "PUT "+path+` {"attachment":{"connector":{"host":"compute1"}}}`, nil)
	h.call(g.project, "POST "+path+`/action {"os-complete":null}`, nil)
	h.lookAtVolumes()
	return true
}

func (h *cloudHistory) detach(v *cloudVolume) {
	for _, a := range v.Attachments {
		h.call(operator, "DELETE /v3/attachments/"+a.ID, nil)
	}
	h.lookAtVolumes()
}

func (h *cloudHistory) boot(project string, b backend, disks int) {
	g := &guest{id: fmt.Sprintf("%s0000-4000-8000-%012d", instancePrefix(project), len(h.guests)), project: project, backend: b}
	h.guests = append(h.guests, g)
	if b == h.withImages {
		h.addRoot(g)
		disks -= h.rng.IntN(2)
	}
	for range disks {
		h.attach(g, h.createVolume(project, "mirrored-"+b.name))
	}
}

// writeAll gives most volumes a new number. The disks of a guest get the same one.
func (h *cloudHistory) writeAll() {
	h.pass(3 * time.Second) // a point that is being taken has ended
	numbers := map[string]int{}
	for _, v := range h.usableVolumes(anyVolume) {
		writer := v.ID
		if len(v.Attachments) > 0 {
			writer = v.Attachments[0].Server
		}
		if _, isDecided := numbers[writer]; !isDecided && h.chance(80) {
			h.writes++
			h.authors[h.writes] = v.Project
			numbers[writer] = h.writes
		} else if !isDecided {
			numbers[writer] = 0
		}

		// A real write needs a connection, which the log would hold against a replica from before a transfer.
		lacksConnection := len(v.Attachments) == 0 && v.wasGiven
		if numbers[writer] != 0 && !lacksConnection {
			h.write(v, numbers[writer])
		}
	}
	h.tell("writes: %v", numbers)
	h.pass(0)
}

// work lets the guests write, for long enough that each gets a point.
func (h *cloudHistory) work() bool {
	h.writeAll()
	began := time.Now()
	h.pass(pointInterval + 2*interval)
	h.look()
	h.checkHistoryContinues(began)
	return true
}

// attachAnother gives a guest a further disk, which is mostly of its own kind.
func (h *cloudHistory) attachAnother() bool {
	g, disks := h.someGuest()
	if g == nil || len(disks) > 2 {
		return false
	}
	v := oneOf(h, h.usableVolumes(func(v *cloudVolume) bool { return isDetached(v) && v.Project == g.project })...)
	if v == nil || h.chance(50) {
		v = h.createVolume(g.project, oneOf(h, "mirrored-", "mirrored-", "plain-")+g.backend.name)
	}
	return h.attach(g, v) && h.work()
}

// borrowDisk gives a guest a disk for a few minutes. The guest then works until those points are thinned.
func (h *cloudHistory) borrowDisk() bool {
	g, _ := h.someGuest()
	if g == nil || !h.keepsHistory || h.chance(60) { // it is expensive
		return false
	}
	v := h.createVolume(g.project, "mirrored-"+g.backend.name)
	if !h.attach(g, v) {
		return false
	}
	h.work()
	h.detach(v)
	for range 16 {
		h.writeAll()
		h.pass(pointInterval)
	}
	return true
}

func (h *cloudHistory) detachOne() bool {
	_, disks := h.someGuest()
	v := oneOf(h, disks...)
	if len(disks) < 2 || v.instance != "" {
		return false
	}
	h.detach(v)
	return true
}

func (h *cloudHistory) deleteVolume() bool {
	v := oneOf(h, h.usableVolumes(isDetached)...)
	return v != nil && h.call(v.Project, "DELETE /v3/volumes/"+v.ID+"?cascade=true", nil)
}

// deleteInstance deletes a guest with its volumes. Another one takes its place.
func (h *cloudHistory) deleteInstance() bool {
	g, disks := h.someGuest()
	if g == nil {
		return false
	}
	if g.root != nil {
		h.removeRoot(g, instances.Deleted, "")
	}
	for _, v := range slices.DeleteFunc(disks, func(v *cloudVolume) bool { return v == g.root }) {
		h.detach(v)
		h.call(g.project, "DELETE /v3/volumes/"+v.ID+"?cascade=true", nil)
	}
	h.boot(g.project, g.backend, 2)
	return true
}

// retypeAndBack ends the replication of a volume for a moment, as a tool does that changes its mind.
func (h *cloudHistory) retypeAndBack() bool {
	v := oneOf(h, h.usableVolumes((*cloudVolume).isMirrored)...)
	if v == nil {
		return false
	}
	backend := h.backendOf(v.cluster()).name
	pause := oneOf(h, 0, interval)
	for _, kind := range []string{"plain-", "mirrored-"} {
		if !h.call(v.Project, fmt.Sprintf(`POST /v3/volumes/%s/action {"os-retype":{"new_type":%q}}`, v.ID, kind+backend), nil) {
			h.seen.note("a retype is refused")
			return true
		}
		h.pass(pause)
	}
	h.lookAtVolumes()
	h.copyPointsOf(v)
	return true
}

func (h *cloudHistory) transfer() bool {
	v := oneOf(h, h.usableVolumes(isDetached)...)
	if v == nil || !h.transferVolume(v) {
		return false
	}
	h.lookAtVolumes()
	h.call(v.Project, fmt.Sprintf(`POST /v3/volumes/%s/action {"os-retype":{"new_type":"plain-%s"}}`, v.ID, h.backendOf(v.cluster()).name), nil)
	return true
}

// transferVolume gives a wiped volume to the other project, which names it.
func (h *cloudHistory) transferVolume(v *cloudVolume) bool {
	var snapshots struct{ Snapshots []struct{} }
	if !h.call(v.Project, "GET /v3/snapshots?volume_id="+v.ID, &snapshots) || len(snapshots.Snapshots) > 0 {
		return false // snapshots are given away with their data
	}
	const rename = `PUT /v3/volumes/%s {"volume":{"name":%q,"description":%[2]q,"metadata":{"note":%[2]q}}}`
	giver := v.Project
	taker := otherTenant(giver)
	h.write(v, 0)
	h.mustCall(giver, fmt.Sprintf(rename, v.ID, "gift"), nil)

	var offer struct {
		Transfer struct {
			ID  string
			Key string `json:"auth_key"`
		}
	}
	route := oneOf(h, "/v3/volume-transfers", "/v3/os-volume-transfer")
	if !h.call(giver, fmt.Sprintf(`POST %s {"transfer":{"volume_id":%q}}`, route, v.ID), &offer) {
		return false
	}
	route += "/" + offer.Transfer.ID
	if h.chance(25) || !h.call(taker, fmt.Sprintf(`POST %s/accept {"accept":{"auth_key":%q}}`, route, offer.Transfer.Key), nil) {
		h.mustCall(giver, "DELETE "+route, nil)
		return true
	}
	v.wasGiven = true
	h.mustCall(taker, fmt.Sprintf(rename, v.ID, secretOf(taker)), nil)
	return true
}
