package members

import (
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

// storedSlot has the state, the peak, the RPO target and the sampled parts of a [lagSlot]. A gap has the state 0.
type storedSlot [4]int64

func (s *siteLags) stored(now time.Time) storedLags {
	return storedLags{Since: s.since, Minutes: s.minutes.stored(s.since, now), Hours: s.hours.stored(s.since, now)}
}

func (r lagRing) stored(since, now time.Time) (all []storedSlot) {
	for number := r.oldest(since, now); number <= r.numberOf(now); number++ {
		var stored storedSlot
		if slot, known := r.at(number); known {
			stored = storedSlot{int64(slot.state), int64(slot.peakMS), int64(slot.maxLossMS), int64(slot.sampled)}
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
			peakMS: int32(stored[1]), maxLossMS: int32(stored[2]), sampled: uint64(stored[3]),
		}
		isHeld := r.numberOf(now)-slot.number < uint32(len(r.slots))
		if isHeld && slot.state != 0 && slot.state <= preflight.LagSourceDown {
			slots = append(slots, slot)
		}
	}
	return slots
}

// restore merges a stored history whose last steps contain the time until.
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

// bySite returns the histories in the current version.
func (p pastLags) bySite() map[string]storedLags {
	if p.Sites != nil {
		return p.Sites
	}
	sites := map[string]storedLags{}
	for site, hours := range p.HourPeaks {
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
func (r lagRing) migrated(peaks []time.Duration, until time.Time) []storedSlot {
	all := make([]storedSlot, len(peaks))
	for i, peak := range peaks {
		if peak >= 0 {
			number := r.numberOf(until) - uint32(len(peaks)-1-i)
			sampled := r.partsWithin(number, r.startOf(number), until.Add(r.part))
			all[i] = storedSlot{int64(preflight.LagOK), int64(milliseconds(peak)), 0, int64(sampled)}
		}
	}
	return all
}
