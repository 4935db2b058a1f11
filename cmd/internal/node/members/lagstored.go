package members

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// pastLags is a node's history of one cluster. Other nodes and [lagFile] get it as JSON.
type pastLags struct {
	Now   time.Time             `json:"now"`
	Sites map[string]storedLags `json:"sites,omitempty"`

	// Version 1 has only the longest lag of each step, which is negative if it is unknown.
	MinutePeaks map[string][]time.Duration `json:"by_site,omitempty"`
	HourPeaks   map[string][]time.Duration `json:"hours_by_site,omitempty"`
}

// storedLags is the history of one site. The last steps contain [pastLags].Now.
type storedLags struct {
	Since   time.Time    `json:"since"`
	Minutes []storedSlot `json:"minutes"`
	Hours   []storedSlot `json:"hours"`
}

// storedSlot has the state, the peak, the RPO target and the sampled parts of a [lagSlot], and 1 if that is migrated.
// A gap has only zeros.
type storedSlot [5]int64

func (s lagSlot) stored() storedSlot {
	var migrated int64
	if s.migrated {
		migrated = 1
	}
	return storedSlot{int64(s.state), int64(s.peakMS), int64(s.maxLossMS), int64(s.sampled), migrated}
}

func (s *siteLags) stored(now time.Time) storedLags {
	return storedLags{Since: s.since, Minutes: s.minutes.stored(s.since, now), Hours: s.hours.stored(s.since, now)}
}

func (r lagRing) stored(since, now time.Time) (all []storedSlot) {
	for number := r.oldest(since, now); number <= r.numberOf(now); number++ {
		var stored storedSlot
		if slot, known := r.at(number); known {
			stored = slot.stored()
		}
		all = append(all, stored)
	}
	return all
}

// restored is the inverse of stored. It leaves out gaps, and steps that the ring does not hold at the time now.
func (r lagRing) restored(all []storedSlot, until, now time.Time) (slots []lagSlot) {
	for i, stored := range all {
		start := until.Add(-time.Duration(len(all)-1-i) * r.step)
		slot := lagSlot{
			number: r.numberOf(start), state: preflight.LagState(stored[0]),
			peakMS: int32(stored[1]), maxLossMS: int32(stored[2]), sampled: uint64(stored[3]), migrated: stored[4] != 0,
		}
		isHeld := r.numberOf(now)-slot.number < uint32(len(r.slots))
		if isHeld && !slot.isGap() && slot.state <= preflight.LagSourceDown {
			slots = append(slots, slot)
		}
	}
	return slots
}

// restore merges this node's stored history, whose last steps contain the time until.
func (s *siteLags) restore(stored storedLags, until, now time.Time) {
	if stored.Since.Before(s.since) {
		s.since = stored.Since
	}
	for _, slot := range s.hours.restored(stored.Hours, until, now) {
		s.hours.add(slot)
	}
	for _, slot := range s.minutes.restored(stored.Minutes, until, now) {
		s.addMinute(slot)
	}
}

// fillGaps is like restore for another node's history. That node may have seen an outage because of its own
// link, so it changes no step that this one has sampled wholly.
func (s *siteLags) fillGaps(stored storedLags, until, now time.Time) {
	if stored.Since.Before(s.since) {
		s.since = stored.Since
	}

	// The minutes come first, so that an hour takes only those that it lacks.
	for _, slot := range s.minutes.restored(stored.Minutes, until, now) {
		if s.minutes.lacks(slot) {
			s.addMinute(slot)
		}
	}
	for _, slot := range s.hours.restored(stored.Hours, until, now) {
		if s.hours.lacks(slot) {
			s.hours.add(slot)
		}
	}
}

// bySite returns the histories in the current version.
func (p pastLags) bySite() map[string]storedLags {
	if p.Sites != nil {
		return p.Sites
	}
	sites := map[string]storedLags{}
	for _, site := range slices.AppendSeq(slices.Collect(maps.Keys(p.MinutePeaks)), maps.Keys(p.HourPeaks)) {
		hours := p.HourPeaks[site]
		minutes := p.MinutePeaks[site]
		empty := newSiteLags(p.Now)

		// The minutes tell better when the history began, unless the hours go further back.
		since := empty.minutes.firstStart(minutes, p.Now)
		if firstHour := empty.hours.firstStart(hours, p.Now); since.Sub(firstHour) >= time.Hour {
			since = firstHour
		}
		sites[site] = storedLags{Since: since, Minutes: empty.minutes.migrated(minutes, p.Now), Hours: empty.hours.migrated(hours, p.Now)}
	}
	return sites
}

// firstStart returns when the first of some steps began, if the last one contains the time until.
func (r lagRing) firstStart(peaks []time.Duration, until time.Time) time.Time {
	return r.startOf(r.numberOf(until) + 1 - uint32(len(peaks)))
}

// migrated converts the steps of version 1. That has not kept the RPO target of their time, so none judges them.
// It also has no lag while a site was active, so a step without one is unknown, and not a gap.
func (r lagRing) migrated(peaks []time.Duration, until time.Time) []storedSlot {
	all := make([]storedSlot, len(peaks))
	for i, peak := range peaks {
		number := r.numberOf(until) - uint32(len(peaks)-1-i)
		slot := lagSlot{peakMS: milliseconds(peak), sampled: r.partsWithin(number, r.startOf(number), until.Add(r.part)), migrated: true}
		if peak >= 0 {
			slot.state = preflight.LagOK
		}
		all[i] = slot.stored()
	}
	return all
}
