package keep_test

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// toldMoment finds the time from which a message says that a volume is.
var toldMoment = regexp.MustCompile(`recovery point is (\S+):`)

// disaster is the loss of a data centre, with what was promised just before.
type disaster struct {
	centre    string
	lostAt    time.Time
	backends  []backend // that were active there
	volumes   []*cloudVolume
	protected map[string]bool
	backedUp  map[string]bool // off-site
}

// loseCentre destroys a data centre with its store, and follows the runbook.
func (h *cloudHistory) loseCentre() bool {
	if h.lostCentre != "" {
		return false
	}
	lost := oneOf(h, h.cloud.backends...)
	var gift *cloudVolume
	if h.chance(20) {
		gift = h.createVolume(oneOf(h, tenants()...), "mirrored-"+lost.name)
	}
	var inGap time.Time
	if h.chance(15) {
		inGap = h.leaveGap(lost)
	}
	h.writeAll()
	h.pass(oneOf(h, 0, 2*interval, 4*interval))
	if lost == h.withImages && h.chance(30) {
		h.rebuildUnreplicated(lost)
	}
	if gift != nil {
		h.transferVolume(gift) // its replica still has the data of the former owner
	}
	h.look()
	d := h.beginDisaster(lost.primary)
	h.checkPlanShowsBothLosses(d)

	for _, v := range d.volumes {
		v.expectChange()
	}
	// A volume that a restore of the state has closed also fails over, and may be usable from its replica.
	for _, v := range h.volumes {
		if v.Status == "error" && v.isMirrored() && slices.Contains(d.backends, h.backendOf(v.cluster())) {
			v.expectChange()
		}
	}
	earlier := h.failOver(d, inGap)
	h.followSwitch()
	h.lookAtVolumes()
	h.checkLostSaves()
	for _, b := range d.backends {
		h.forgetBackupsOf(b)
		h.release(func(p *toldPoint, _ string) bool {
			return p.cluster == b.cluster() && !slices.Contains(p.Sites, b.target)
		})
	}
	for id := range h.retained {
		if v := h.volumes[id]; v != nil {
			v.expectChange()
		}
	}

	h.checkSurvivors(d)
	h.noteBlocked(d)
	if !earlier.IsZero() {
		for _, g := range h.guests {
			h.checkWentBack(slices.DeleteFunc(h.disksOf(g), func(v *cloudVolume) bool { return !slices.Contains(d.volumes, v) }), earlier)
		}
	}
	h.rescue(d)
	h.copyRetainedDisks()
	return true
}

// leaveGap lets the guests write for hours in which no member takes a point. It returns a time near the end of those.
func (h *cloudHistory) leaveGap(b backend) time.Time {
	if h.chance(50) {
		h.setHold(b.cluster(), true)
	}
	span := oneOf(h, 8*time.Hour, day+8*time.Hour)
	h.tell("%s pass without members", span)
	h.cloud.pause(span, h.writeAll)
	h.pass(2 * interval)
	return time.Now().Add(-30 * time.Minute).UTC().Truncate(time.Second)
}

// rebuildUnreplicated has Nova replace a disk while the target is away, so its points stay without a replica.
func (h *cloudHistory) rebuildUnreplicated(b backend) {
	if !h.disks.lost[h.standbyOf(b)] {
		h.toggle(h.standbyOf(b))
	}
	h.rebuildInstance()
}

func (h *cloudHistory) beginDisaster(centre string) *disaster {
	d := &disaster{centre: centre, lostAt: time.Now(), protected: map[string]bool{}, backedUp: map[string]bool{}}
	for _, b := range h.cloud.backends {
		if h.centreInUse(b) == centre {
			d.backends = append(d.backends, b)
		}
	}
	d.volumes = h.usableVolumes(func(v *cloudVolume) bool { return slices.Contains(d.backends, h.backendOf(v.cluster())) })
	for _, v := range d.volumes {
		var report client.DiskReport
		isKnown := h.call(operator, "GET /v1/protection/volumes/"+v.ID, &report)
		if !isKnown && v.instance == "" { // a new disk of Nova may have no record yet
			h.fail("refused: volume %s has no protection report", v.ID)
		}
		d.protected[v.ID] = report.Verdict == client.Protected
		d.backedUp[v.ID] = !v.isMirrored() && len(h.lookAtBackups(v)) > 0
	}

	// What the other data centre has is in reach again.
	for _, dir := range h.disks.away() {
		h.must(h.disks.find(dir))
	}
	h.must(h.disks.lose(storeAt(centre)))
	for _, b := range h.cloud.backends {
		h.must(h.disks.lose(b.storageAt(centre)))
	}
	h.lostCentre = centre
	h.tell("%s is lost", centre)
	h.pass(2 * interval)
	return d
}

// checkPlanShowsBothLosses requires that the plan for a site offers each choice that the plan for a cluster offers.
func (h *cloudHistory) checkPlanShowsBothLosses(d *disaster) {
	const choice = "--recovery newest"
	b := d.backends[0]
	ofCluster := h.lockstep("failover %s %s --dry-run", b.cluster(), b.target)
	ofSite := h.lockstep("failover --site %s --dry-run", d.centre)
	offers := func(r commandResult) bool { return strings.Contains(strings.Join(strings.Fields(r.text), " "), choice) }
	if offers(ofCluster) && !offers(ofSite) {
		h.fail("untold: the plan for %s hides %s", d.centre, choice)
	}
}

// failOver leaves the lost site, and asks for an earlier time if it is given one. It returns the time to which all
// instances have gone back by the exit code, or zero.
func (h *cloudHistory) failOver(d *disaster, earlier time.Time) time.Time {
	if _, disks := h.someGuest(); earlier.IsZero() && len(disks) > 0 && h.chance(30) {
		earlier = h.someEarlierTime(disks)
	}
	choice := oneOf(h, "", "", "--recovery newest")
	if !earlier.IsZero() {
		choice = "--point " + earlier.Format(time.RFC3339)
	}
	result := h.lockstep("failover --site %s --enable --yes --wait %s", d.centre, choice)
	h.lookAtClusters()

	for _, b := range d.backends {
		if h.centreInUse(b) != d.centre {
			continue
		}
		if result.code == 0 {
			h.fail("left out: %s is still at %s", b.cluster(), d.centre)
		}
		if !h.lockstep("failover %s %s --enable --yes --wait", b.cluster(), b.target).isDone() {
			h.fail("stuck: %s does not fail over", b.cluster())
		}
	}
	if result.code != 0 {
		return time.Time{}
	}
	return earlier
}

// checkSurvivors requires that each protected volume is usable, and is from the moment that its owner is told.
func (h *cloudHistory) checkSurvivors(d *disaster) {
	for _, v := range d.volumes {
		if !v.isUsable() {
			if d.protected[v.ID] {
				h.fail("unprotected: volume %s was called protected, and is %s", v.ID, v.Status)
			}
			continue
		}

		found := toldMoment.FindStringSubmatch(strings.Join(h.messagesAbout(v), "\n"))
		if found == nil || !d.protected[v.ID] {
			continue
		}
		told, err := time.Parse(time.RFC3339, found[1])
		h.must(err)
		h.seen.note("an owner is told her moment")

		// The volume has all writes from before that moment, and none that the measurements could have ruled out.
		before := cloudVolume{contents: slices.DeleteFunc(slices.Clone(v.contents), func(c version) bool { return c.since.After(d.lostAt) })}
		if wanted := before.numbersBetween(told, told.Add(3*interval)); !slices.Contains(wanted, v.number()) {
			h.fail("wrong moment: volume %s is said to be from %s, and has write %d, want one of %v", v.ID, told, v.number(), wanted)
		}
	}
}

// noteBlocked remembers the volumes whose replica was not usable. Only the lost site has them intact.
func (h *cloudHistory) noteBlocked(d *disaster) {
	for _, v := range d.volumes {
		var block client.VolumeBlock
		isBlocked := v.Status == "error" && h.call(operator, "GET /v1/volumes/"+v.ID+"/block", &block)
		v.isIntactAtLostSite = isBlocked && !slices.Contains(block.Causes, "rollback") && !slices.Contains(block.Causes, "superseded")
	}
}

// checkIntactCopiesStayed follows a failback, which overwrites the former site. Each blocked volume needs a consent first.
func (h *cloudHistory) checkIntactCopiesStayed(b backend) {
	for _, v := range h.volumes {
		if v.cluster() != b.cluster() {
			continue
		}

		// A replica that was only unconfirmed has the last write, so the former site had nothing more.
		number, err := readNumber(h.pathOf(v))
		lacksWrite := err != nil || number != v.number()
		if v.isIntactAtLostSite && lacksWrite && v.Status == "error" && h.call(operator, "GET /v1/volumes/"+v.ID+"/block", nil) {
			h.fail("discarded: the failback has taken the only intact copy of the blocked volume %s", v.ID)
		}
		v.isIntactAtLostSite = false
	}
}

// rescue requires that each volume with an off-site backup comes back from it.
func (h *cloudHistory) rescue(d *disaster) {
	known := h.usableVolumes(anyVolume)
	for _, b := range d.backends {
		h.lockstep("volume backup rescue %s --wait", b.cluster())
	}
	h.lookAtVolumes()

	for _, v := range d.volumes {
		isItsRescue := func(rescued *cloudVolume) bool {
			hasItsData := slices.Contains(v.numbersBetween(h.began, d.lostAt), rescued.number())
			return !slices.Contains(known, rescued) && rescued.Project == v.Project && hasItsData
		}
		// A volume that an earlier failover has left at the target needs no rescue.
		if now := h.volumes[v.ID]; !d.backedUp[v.ID] || (now != nil && now.isUsable()) {
			continue
		}
		if len(h.usableVolumes(isItsRescue)) == 0 {
			h.fail("unrestored: volume %s had an off-site backup, and no rescue has its data", v.ID)
		}
		h.seen.note("a volume is rescued from its backup")
	}
}

// repairAndFailBack brings the lost data centre back, with its data or with new storage.
func (h *cloudHistory) repairAndFailBack() bool {
	if h.lostCentre == "" {
		return false
	}
	centre := h.lostCentre
	for _, dir := range h.disks.away() {
		h.must(h.disks.find(dir))
	}
	h.lostCentre = ""

	isRebuilt := h.chance(50)
	moved := slices.DeleteFunc(slices.Clone(h.cloud.backends), func(b backend) bool { return b.primary != centre })
	if isRebuilt {
		h.rebuild(moved)
	}
	h.pass(2 * interval)
	for _, b := range moved {
		h.failBack(b)
	}
	return true
}

// rebuild replaces the primary storage of some clusters by empty one. Their unreplicated volumes are gone with it.
func (h *cloudHistory) rebuild(backends []backend) {
	h.seen.note("a site is rebuilt")
	for _, v := range h.volumes {
		v.isIntactAtLostSite = false
	}
	for _, b := range backends {
		dir := h.disks.path(b.storageAt(b.primary))
		h.cloud.pause(0, func() {
			h.must(os.RemoveAll(dir))
			h.must(os.Mkdir(dir, 0o700))
		})
		h.pass(interval)
		h.mustRun("cluster site forget %s default --yes", b.cluster())
	}
	h.cloud.pause(0, func() {})
}

// failBack loses no write of a volume that is in use. The volumes that had stayed behind return with their own.
func (h *cloudHistory) failBack(b backend) {
	for range 2 {
		// As the command advises, each volume that only the secondary site has gets a replica first.
		for _, v := range h.usableVolumes(func(v *cloudVolume) bool { return v.cluster() == b.cluster() && !v.isMirrored() }) {
			h.call(operator, fmt.Sprintf(`POST /v3/volumes/%s/action {"os-retype":{"new_type":"mirrored-%s"}}`, v.ID, b.name), nil)
		}
		if h.lockstep("failback %s --guided --yes --allow-attached --discard-unreplicated", b.cluster()).isDone() {
			h.forgetBackupsOf(b)
			h.followSwitch()
			h.awaitChecks()
			h.look()
			h.checkIntactCopiesStayed(b)
			h.copySomePoint()
			return
		}

		// The drill after the switch fails if it begins before the first round of replication, which is a minute here.
		h.lookAtClusters()
		if h.centreInUse(b) == b.primary {
			h.followSwitch()
			h.awaitChecks()
		}
		h.deleteUnfilled(b)
		h.acceptBlocked()
		h.look()
	}
	h.fail("stuck: %s does not fail back", b.cluster())
}

// deleteUnfilled follows the advice for unreplicated volumes that never got their data, as from a backup in a lost store.
func (h *cloudHistory) deleteUnfilled(b backend) {
	for _, id := range slices.Sorted(maps.Keys(h.volumes)) {
		v := h.volumes[id]
		if len(v.contents) == 0 && v.Status != "deleted" && v.cluster() == b.cluster() && !v.isMirrored() {
			h.tell("volume %s is %s", id, v.Status)
			h.call(operator, "DELETE /v3/volumes/"+id, nil)
		}
	}
}
