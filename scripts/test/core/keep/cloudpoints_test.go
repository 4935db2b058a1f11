package keep_test

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// toldPoint is a recovery point that has been listed.
type toldPoint struct {
	client.Point

	cluster, set string
	sources      []string // the original of each disk
	isListed     bool
	isPinned     bool     // by a hold
	promised     []string // the volumes whose history must cover its time
}

// spacingAt returns the time between two points of an age, as the manual gives it.
func spacingAt(age time.Duration) time.Duration {
	switch {
	case age < time.Hour:
		return 5 * time.Minute
	case age < day:
		return time.Hour
	}
	return day
}

// precisionAt returns how much older than some time the point for it may be.
func precisionAt(at time.Time) time.Duration {
	return 2*spacingAt(time.Since(at)+10*time.Minute) + 3*pointInterval
}

func (p *toldPoint) has(volume string) bool { return slices.Contains(p.sources, volume) }

func (p *toldPoint) isScheduled() bool { return !p.Kept && p.Name == "" }

func (p *toldPoint) nameOrID() string { return cmp.Or(p.Name, p.ID) }

// numbersOf returns what the point may have of a volume. Kept writes have all that was written before their time,
// and may have more.
func (p *toldPoint) numbersOf(v *cloudVolume) []int {
	if p.Kept {
		return v.numbersBetween(p.At, time.Now())
	}
	return v.numbersBetween(p.At, p.At.Add(2*time.Second))
}

// isStoredIn reports whether a volume has the data of one of the disks now.
func (p *toldPoint) isStoredIn(volume string) bool {
	return slices.ContainsFunc(p.Disks, func(d client.PointDisk) bool { return d.VolumeID == volume })
}

func (h *cloudHistory) isAtActiveSite(p *toldPoint) bool {
	return p.isListed && slices.Contains(p.Sites, h.clusters[p.cluster].ActiveBackendID)
}

// listedPoints returns those that the active site has, oldest first.
func (h *cloudHistory) listedPoints() []*toldPoint {
	all := slices.SortedFunc(maps.Values(h.points), func(a, b *toldPoint) int { return a.Since().Compare(b.Since()) })
	return slices.DeleteFunc(all, func(p *toldPoint) bool { return !h.isAtActiveSite(p) })
}

// listPoints lists those of every instance that there has been.
func (h *cloudHistory) listPoints() {
	for _, p := range h.points {
		p.isListed = false
	}
	for _, g := range h.guests {
		var found client.PointHistories
		h.call(operator, "GET /v1/points?subject="+g.id, &found)
		for _, history := range found.Histories {
			for _, p := range history.Points {
				h.noteListed(g, history, p)
			}
		}
	}
}

// awaitChecks follows a planned move. The points that have come with its last writes are listed once they are checked.
func (h *cloudHistory) awaitChecks() {
	isUnchecked := func(p *toldPoint) bool { return p.isListed && !h.isAtActiveSite(p) }
	for range 3 {
		h.listPoints()
		if !slices.ContainsFunc(slices.Collect(maps.Values(h.points)), isUnchecked) {
			return
		}
		h.pass(interval)
	}
}

// lookAtPoints requires that no point has gone too early.
func (h *cloudHistory) lookAtPoints() {
	h.listPoints()
	listed := h.listedPoints()
	for id, p := range h.points {
		if !h.checkPromise(p, listed) && !p.isListed {
			delete(h.points, id)
		}
	}
}

func (h *cloudHistory) noteListed(g *guest, history client.PointHistory, listed client.Point) {
	var sources []string
	for _, d := range listed.Disks {
		// The history may be that of another instance, which once had a volume of this guest.
		if h.volumes[d.VolumeID] == nil && d.Retained {
			h.formerRoots[d.VolumeID] = diskID(history.Set + rootSuffix)
		}
		sources = append(sources, h.original(d.VolumeID))
	}

	p := h.points[listed.ID]
	if p == nil {
		p = &toldPoint{cluster: history.Cluster, set: history.Set}
		h.points[listed.ID] = p
		joinsHistory := h.keepsHistory && listed.Since().After(h.promisesNothingUntil) && listed.Since().After(g.promisesNothingUntil)
		if joinsHistory || listed.Kept || listed.Name != "" {
			p.promised = slices.Clone(sources)
		}
	}
	p.sources = sources
	p.Point = listed
	p.isListed = true
	if !listed.TakenAt.IsZero() {
		h.seen.note("a point is renewed")
	}
}

// checkPromise requires that kept and pinned points stay, and that the history still has a point near any other.
// It reports whether the promise lasts.
func (h *cloudHistory) checkPromise(p *toldPoint, listed []*toldPoint) bool {
	// A day's first point stands for the others, and expires before them.
	mustStay := !p.isScheduled() || p.isPinned
	if !mustStay && time.Since(p.At) > historySpan-day-time.Hour {
		p.promised = nil
		return false
	}

	h.endWithDeletedDisks(p)
	for _, volume := range p.promised {
		standsIn := func(other *toldPoint) bool {
			return other.has(volume) && (other == p || (!mustStay && other.standsFor(p)))
		}
		if !slices.ContainsFunc(listed, standsIn) {
			h.fail("history lost: volume %s has lost the point %s of %s (set: %s, kept: %t, pinned: %t, listed: %t, last seen as %+v)",
				volume, p.ID, p.At.UTC(), p.set, p.Kept, p.isPinned, p.isListed, p.Point)
		}
	}
	return len(p.promised) > 0
}

// standsFor reports whether a point is near enough to replace one that thinning has removed.
func (p *toldPoint) standsFor(thinned *toldPoint) bool {
	precision := precisionAt(thinned.At)
	return p.isScheduled() && p.At.After(thinned.At.Add(-precision)) && p.Since().Before(thinned.At.Add(precision))
}

// release ends the promises of some points, after a consent, and of the thinned ones for which they stand.
func (h *cloudHistory) release(isGivenUp func(p *toldPoint, volume string) bool) {
	listed := slices.DeleteFunc(slices.Collect(maps.Values(h.points)), func(p *toldPoint) bool { return !p.isListed })
	for _, p := range h.points {
		p.promised = slices.DeleteFunc(p.promised, func(volume string) bool {
			takesItAlong := func(other *toldPoint) bool {
				return other.has(volume) && other.standsFor(p) && isGivenUp(other, volume)
			}
			return isGivenUp(p, volume) || (!p.isListed && slices.ContainsFunc(listed, takesItAlong))
		})
	}
}

// checkHistoryContinues requires a recent point of every replicated disk that a guest has had for some time.
func (h *cloudHistory) checkHistoryContinues(since time.Time) {
	listed := h.listedPoints()
	for _, g := range h.guests {
		disks := h.disksOf(g)
		for _, v := range disks {
			isRecent := func(p *toldPoint) bool { return p.isScheduled() && p.has(v.ID) && p.At.After(since) }
			if h.keepsHistory && v.isMirrored() && !slices.ContainsFunc(listed, isRecent) {
				h.fail("history stopped: volume %s of %s has no point since %s", v.ID, g.id, since.UTC())
			}
		}
	}
}

func (h *cloudHistory) copySomePoint() bool {
	p := oneOf(h, h.listedPoints()...)
	return p != nil && h.copyPoint(p)
}

// copyRetainedDisks tries the newest point that lists a deleted disk.
func (h *cloudHistory) copyRetainedDisks() {
	h.listPoints()
	for _, p := range slices.Backward(h.listedPoints()) {
		if at := slices.IndexFunc(p.Disks, func(d client.PointDisk) bool { return d.Retained }); at >= 0 {
			h.copyDisk(p, p.Disks[at])
			return
		}
	}
}

// copyPointsOf tries each point that lists a volume.
func (h *cloudHistory) copyPointsOf(v *cloudVolume) {
	h.listPoints()
	for _, p := range h.listedPoints() {
		if at := slices.IndexFunc(p.Disks, func(d client.PointDisk) bool { return d.VolumeID == v.ID }); at >= 0 {
			h.copyDisk(p, p.Disks[at])
		}
	}
}

func (h *cloudHistory) copyPoint(p *toldPoint) bool { return h.copyDisk(p, oneOf(h, p.Disks...)) }

// copyDisk requires that a disk of a listed point gives the bytes of the stated time.
func (h *cloudHistory) copyDisk(p *toldPoint, d client.PointDisk) bool {
	source := h.volumes[h.original(d.VolumeID)]
	isReadable := source != nil && (source.isUsable() || source.Status == "deleted")
	if !isReadable || !serves(h.clusters[p.cluster]) {
		return false
	}

	// A volume that was deleted while it was blocked still needs the consent.
	if source.Status == "deleted" && h.call(operator, "GET /v1/volumes/"+d.VolumeID+"/block", nil) {
		if h.lockstep("volume accept %s --yes", d.VolumeID).code != 0 {
			h.mustRun("volume undelete %s", d.VolumeID)
			h.lookAtVolumes()
			return false
		}
	}

	result := h.lockstep("points copy %s %s --volume %s --wait -o json", p.set, p.ID, d.VolumeID)
	if result.code != 0 {
		h.fail("unusable: the listed point %s gives no copy of %s", p.ID, d.VolumeID)
	}
	var made []volumeRow
	h.must(json.Unmarshal([]byte(result.out), &made))
	h.lookAtVolumes()

	if p.Kept {
		h.seen.note("kept writes are copied")
	}
	if source.ID != d.VolumeID {
		h.seen.note("a point of a former root disk is copied")
	} else if source.Status == "deleted" {
		h.seen.note("a point of a deleted volume is copied")
	}
	copied := h.volumes[made[0].ID]
	if wanted := p.numbersOf(source); !slices.Contains(wanted, copied.number()) {
		h.fail("wrong bytes: the point %s of %s gives write %d of %s, want one of %v", p.ID, p.At.UTC(), copied.number(), d.VolumeID, wanted)
	}
	h.call(copied.Project, "DELETE /v3/volumes/"+copied.ID, nil)
	return true
}

// someEarlierTime returns a time at which a guest has worked, or any other.
func (h *cloudHistory) someEarlierTime(disks []*cloudVolume) time.Time {
	at := time.Now().Add(-oneOf(h, time.Minute, 20*time.Minute, 2*time.Hour, day))
	if h.chance(60) {
		at = oneOf(h, disks[0].contents...).since.Add(pointInterval + 2*interval)
	}
	if at.After(time.Now()) {
		at = time.Now().Add(-time.Second)
	}
	return at.UTC().Truncate(time.Second)
}

// checkWentBack requires that disks have the data of some time, after a command that says so by its exit code.
func (h *cloudHistory) checkWentBack(disks []*cloudVolume, at time.Time) {
	for _, v := range disks {
		earlier := cloudVolume{contents: slices.DeleteFunc(slices.Clone(v.contents), func(c version) bool { return c.earliest.After(at.Add(2 * time.Second)) })}
		if wanted := earlier.numbersBetween(at.Add(-precisionAt(at)), time.Now()); !slices.Contains(wanted, v.number()) {
			h.fail("wrong moment: volume %s was to return to %s, and has write %d, want one of %v", v.ID, at, v.number(), wanted)
		}
	}
}

func (h *cloudHistory) restorePoint() bool {
	g, disks := h.someGuest()
	if g == nil {
		return false
	}
	at := h.someEarlierTime(disks)
	if h.chance(10) || (!h.keepsHistory && h.chance(30)) {
		at = h.leaveGap(g.backend)
		h.look()
	}
	consent := oneOf(h, "", "", "--allow-gap --allow-partial")
	messages := len(h.messagesAbout(disks[0]))
	before := disks[0].number()

	for _, v := range disks {
		v.expectChange()
	}
	result := h.lockstep("points restore %s %s --yes %s", g.id, at.Format(time.RFC3339), consent)
	h.operatorsOutput = append(h.operatorsOutput, result.out)
	h.lookAtVolumes()
	if result.code != 0 {
		h.seen.note("a restore is refused")
		return true
	}

	if consent == "" {
		h.checkWentBack(disks, at)
		h.seen.note("an instance is restored")
	}
	if disks[0].number() != before && len(h.messagesAbout(disks[0])) == messages {
		h.fail("untold: the owner of %s has no message about its restore", disks[0].ID)
	}
	return true
}

// restoreIntoOldGap asks for a time in a gap that is shorter than what thinning leaves a day later.
func (h *cloudHistory) restoreIntoOldGap() bool {
	g, disks := h.someGuest()
	if g == nil || !h.keepsHistory {
		return false
	}
	before := disks[0].number()
	h.tell("40m pass without members, and later a day")
	h.cloud.pause(40*time.Minute, h.writeAll)
	at := time.Now().Add(-10 * time.Minute).UTC().Truncate(time.Second)
	h.pass(2 * interval)
	h.cloud.pause(day, func() {})
	h.pass(2 * interval)

	hasWritten := disks[0].number() != before
	if hasWritten && h.lockstep("points restore %s %s --yes", g.id, at.Format(time.RFC3339)).code == 0 {
		h.fail("untold: %s has returned to a time in a gap, without a consent", g.id)
	}
	return true
}

func (h *cloudHistory) discardKept() bool {
	p := oneOf(h, slices.DeleteFunc(h.listedPoints(), func(p *toldPoint) bool { return !p.Kept })...)
	if p == nil {
		return false
	}
	p.promised = nil
	h.lockstep("points discard %s %s --yes", p.set, p.ID)
	return true
}

func (h *cloudHistory) discardHistory() bool {
	g, _ := h.someGuest()
	if g == nil {
		return false
	}

	// The consent covers each listed history, also that of a former instance whose volume this one has got.
	var listed client.PointHistories
	h.call(operator, "GET /v1/points?subject="+g.id, &listed)
	if h.lockstep("points discard %s --history --yes", g.id).code != 0 {
		return false
	}
	h.release(func(p *toldPoint, _ string) bool {
		isListed := slices.ContainsFunc(listed.Histories, func(history client.PointHistory) bool { return history.Set == p.set })
		return isListed && p.isScheduled() && !p.isPinned
	})
	g.promisesNothingUntil = time.Now().Add(time.Hour + 2*pointInterval)
	return true
}

// toggleHold mostly puts the history on hold, and so also repeats that.
func (h *cloudHistory) toggleHold() bool {
	h.setHold(oneOf(h, h.cloud.backends...).cluster(), h.chance(70))
	return true
}

func (h *cloudHistory) setHold(cluster string, isHeld bool) {
	h.lookAtPoints()
	h.mustRun("points set %s --hold=%t --yes", cluster, isHeld)
	for _, p := range h.points {
		if p.cluster != cluster {
			continue
		}
		p.isPinned = isHeld && p.isListed
	}
}
