package main

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

func TestScheduleFollowsFromTheSeed(t *testing.T) {
	t.Parallel()
	plan := func(seed int64) []planned { return schedule(newRand(seed, 1), Kinds(), 5, 5*time.Minute) }
	if !reflect.DeepEqual(plan(1), plan(1)) {
		t.Error("two schedules of one seed differ")
	}
	if reflect.DeepEqual(plan(1), plan(2)) {
		t.Error("the schedules of two seeds are the same")
	}
}

// TestScheduleLeavesEnough checks every moment of many schedules. No node has two faults,
// and a majority remains unless a single fault removes it.
func TestScheduleLeavesEnough(t *testing.T) {
	t.Parallel()
	seen := map[Kind]int{}
	several, lost := 0, 0
	for seed := range int64(50) {
		faults := schedule(newRand(seed, 1), Kinds(), 5, 10*time.Minute)
		for at := time.Duration(0); at < 10*time.Minute; at += 250 * time.Millisecond {
			var now []planned
			for _, p := range faults {
				if p.at <= at && at < p.end() {
					now = append(now, p)
				}
			}
			s, l, err := bearable(now)
			if err != nil {
				t.Fatalf("seed %d at %v: %v", seed, at, err)
			}
			several, lost = several+s, lost+l
		}
		for _, p := range faults {
			seen[p.kind]++
		}
	}
	for _, k := range Kinds() {
		if seen[k] == 0 {
			t.Errorf("%s: got none in 50 schedules", k)
		}
	}
	if several == 0 || lost == 0 {
		t.Errorf("moments with several faults: %d, without a quorum: %d; want some of each", several, lost)
	}
}

// bearable returns an error if the concurrent faults violate the rules. It also counts
// moments with several faults, and those without a quorum.
func bearable(now []planned) (several, lost int, err error) {
	broken, away, alone := map[int]bool{}, 0, 0
	for _, p := range now {
		for _, n := range p.nodes {
			if broken[n] {
				return 0, 0, fmt.Errorf("node %d has two faults at once: %+v", n, now)
			}
			broken[n] = true
		}
		if p.kind.takesAway() {
			away += len(p.nodes)
		}
		if p.alone(5) {
			alone++
		}
	}
	if len(now) > 1 {
		several = 1
	}
	switch {
	case away <= 2:
		return several, 0, nil
	case alone == 1:
		return several, 1, nil
	}
	return 0, 0, fmt.Errorf("several faults make %d nodes unavailable: %+v", away, now)
}

func TestParseKinds(t *testing.T) {
	t.Parallel()
	for list, want := range map[string][]Kind{
		"": Kinds(), "all": Kinds(), "kill, loss": {Kill, Loss}, "fire": nil,
	} {
		got, err := ParseKinds(list)
		if !reflect.DeepEqual(got, want) || (err == nil) != (want != nil) {
			t.Errorf("ParseKinds(%q): got %v, %v, want %v", list, got, err, want)
		}
	}
}

func TestParseScenarios(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]int{"all": len(Scenarios()), "none": 0, "": 0, "disk-full,empty-disk": 2, "fire": -1} {
		got, err := ParseScenarios(list)
		if err == nil && len(got) != want || err != nil && want >= 0 {
			t.Errorf("ParseScenarios(%q): got %d, %v, want %d", list, len(got), err, want)
		}
	}
}

func TestSlots(t *testing.T) {
	t.Parallel()
	written := encodeSlot("v", 3, 7)
	for name, c := range map[string]struct {
		content []byte
		number  int
		want    int64
	}{
		"written":               {written, 3, 7},
		"never written":         {make([]byte, slotBytes), 3, 0},
		"write to another slot": {written, 4, -1},
		"half a write":          {append(append([]byte{}, written[:256]...), make([]byte, 256)...), 3, -1},
		"half of another write": {append(append([]byte{}, written[:256]...), encodeSlot("v", 3, 6)[256:]...), 3, -1},
		"another write":         {encodeSlot("v", 3, 6), 3, 6},
	} {
		if got := decodeSlot("v", c.number, c.content); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestSlowRoundsHaveThePromisedRoundTrip(t *testing.T) {
	t.Parallel()
	if longest := 4 * (planned{amount: farthest}).delay(); longest > 300*time.Millisecond || longest < 295*time.Millisecond {
		t.Errorf("the longest round trip takes %v, want just under 300ms", longest)
	}
}
