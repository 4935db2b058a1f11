package members

import (
	"cmp"
	"math"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	lagMinutes = 24 * 60
	lagHours   = 30 * 24

	// lagPart is the longest time for which one sample speaks. A minute needs a sample in each of its parts.
	lagPart = 10 * time.Second
)

// lagSlot is what is known about one step. Slots of any nodes merge in any order, and any number of times.
type lagSlot struct {
	sampled   uint64 // a bit for each part of the step that has a sample, the first part lowest
	number    uint32 // of the step since 1970
	peakMS    int32  // negative without a known lag
	maxLossMS int32
	state     preflight.LagState
	migrated  bool // some of it is from version 1, which no RPO target has judged
}

func (s lagSlot) isGap() bool { return s.state == preflight.LagUnknown && !s.migrated }

func milliseconds(d time.Duration) int32 {
	if d < 0 {
		return -1
	}
	return int32(min(d.Milliseconds(), math.MaxInt32))
}

func (s lagSlot) merged(other lagSlot) lagSlot {
	s.sampled |= other.sampled
	s.peakMS = max(s.peakMS, other.peakMS)
	s.maxLossMS = min(cmp.Or(s.maxLossMS, other.maxLossMS), cmp.Or(other.maxLossMS, s.maxLossMS))
	s.state = max(s.state, other.state)
	s.migrated = s.migrated || other.migrated
	return s
}

// judged returns the step of a slot, given the parts that need a sample.
func (s lagSlot) judged(due uint64) preflight.LagStep {
	step := preflight.LagStep{
		State: s.state, Peak: time.Duration(s.peakMS) * time.Millisecond, MaxLoss: time.Duration(s.maxLossMS) * time.Millisecond,
	}
	if s.sampled&due != due {
		step.State = max(step.State, preflight.LagUnmeasured)
	}
	if !s.migrated {
		return step
	}

	// Version 1 hides outages, so the step of the upgrade can miss its RPO target, but cannot meet it.
	if step.MaxLoss > 0 && step.Peak > step.MaxLoss {
		step.State = max(step.State, preflight.LagOver)
	}
	if step.State <= preflight.LagOK {
		step.MaxLoss = 0
	}
	return step
}

// lagRing holds the last steps. A slot names its step, so a step without a sample stays a gap, whatever
// the clock does.
type lagRing struct {
	step, part time.Duration
	slots      []lagSlot
}

func (r lagRing) numberOf(t time.Time) uint32 { return uint32(t.Unix() / int64(r.step/time.Second)) }

func (r lagRing) startOf(number uint32) time.Time {
	return time.Unix(int64(number)*int64(r.step/time.Second), 0)
}

// bitOf returns the bit of the part that contains a time.
func (r lagRing) bitOf(t time.Time) uint64 { return 1 << (t.Sub(r.startOf(r.numberOf(t))) / r.part) }

// partsWithin returns the bits of the parts of a step that lie wholly between two times.
func (r lagRing) partsWithin(number uint32, from, until time.Time) uint64 {
	start := r.startOf(number)
	begun := (min(max(from.Sub(start), 0), r.step) + r.part - 1) / r.part
	ended := min(max(until.Sub(start), 0), r.step) / r.part
	return (1<<ended - 1) &^ (1<<begun - 1)
}

// at returns the slot of a step, and whether the ring has that step.
func (r lagRing) at(number uint32) (lagSlot, bool) {
	slot := r.slots[number%uint32(len(r.slots))]
	return slot, slot.number == number && !slot.isGap()
}

// lacks reports whether the ring has a gap where a slot has a sample.
func (r lagRing) lacks(slot lagSlot) bool {
	known, ok := r.at(slot.number)
	return !ok || slot.sampled&^known.sampled != 0
}

// add merges a slot into its step, and returns the result.
func (r lagRing) add(slot lagSlot) lagSlot {
	if known, ok := r.at(slot.number); ok {
		slot = slot.merged(known)
	}
	r.slots[slot.number%uint32(len(r.slots))] = slot
	return slot
}

// oldest returns the first step that the ring holds of a history between two times.
func (r lagRing) oldest(since, now time.Time) uint32 {
	return max(r.numberOf(since), r.numberOf(now)+1-uint32(len(r.slots)))
}

// read judges each step of a history between two times. A step is unmeasured, at best, unless all its parts
// that have ended have a sample. One without any sample keeps the RPO target of the step before it.
func (r lagRing) read(since, now time.Time) (steps []preflight.LagStep) {
	var maxLoss time.Duration
	for number := r.oldest(since, now); number <= r.numberOf(now); number++ {
		step := preflight.LagStep{State: preflight.LagUnmeasured, Peak: -1, MaxLoss: maxLoss}
		slot, known := r.at(number)
		due := r.partsWithin(number, since, now)
		switch {
		case known:
			maxLoss = time.Duration(slot.maxLossMS) * time.Millisecond
			step = slot.judged(due)
		case due == 0 && len(steps) > 0: // it has only just begun, and the last sample still speaks for it
			step.State = steps[len(steps)-1].State
		}
		steps = append(steps, step)
	}
	return steps
}

// siteLags is the history of one site, in 51 KiB. The parts of an hour are its minutes.
type siteLags struct {
	since          time.Time // of the first sample
	sampledAt      time.Time // of this node's last sample
	minutes, hours lagRing
}

func newSiteLags(since time.Time) *siteLags {
	return &siteLags{
		since:   since,
		minutes: lagRing{time.Minute, lagPart, make([]lagSlot, lagMinutes)},
		hours:   lagRing{time.Hour, time.Minute, make([]lagSlot, lagHours)},
	}
}

func (s *siteLags) addSample(at time.Time, sample preflight.LagStep) {
	s.sampledAt = at
	s.addMinute(lagSlot{
		number: s.minutes.numberOf(at), sampled: s.minutes.bitOf(at),
		state: sample.State, peakMS: milliseconds(sample.Peak), maxLossMS: milliseconds(sample.MaxLoss),
	})
}

// addMinute merges a slot into its minute, and that into its hour.
func (s *siteLags) addMinute(slot lagSlot) {
	minute := s.minutes.add(slot)
	start := s.minutes.startOf(minute.number)

	hour := minute
	hour.number = s.hours.numberOf(start)
	hour.sampled = 0
	if minute.sampled == s.minutes.partsWithin(minute.number, start, start.Add(time.Minute)) {
		hour.sampled = s.hours.bitOf(start)
	}
	s.hours.add(hour)
}
