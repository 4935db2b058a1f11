package fsm_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm"
)

// drillsVolumes runs a drill of some volumes, which all have the same problem, and returns its id.
func (l *log) drillsVolumes(n int, problem string) string {
	l.tb.Helper()
	id := fmt.Sprintf("%036d", l.now)
	l.do(askDrill(id, fsm.DrillOptions{}))
	report := fsm.ReportDrill{Task: l.claimStep("copy"), Chosen: n}
	for i := range n {
		volume := fmt.Sprintf("%036d", i)
		report.Volumes = append(report.Volumes, fsm.DrilledVolume{ID: volume, Name: "database", Location: "volumes/drill-" + volume, Age: time.Duration(i), Problem: problem})
	}
	l.do(report, fsm.EndStep{Task: report.Task})
	l.runsStep("forecast")
	l.runsStep("clean")
	return id
}

type drillCount struct{ reports, drills int }

// onRecord counts the reports, and the drills that they stand for.
func (l *log) onRecord() (count drillCount) {
	for r := range l.s.DrillsOnRecord("") {
		count.reports++
		count.drills += 1 + r.Drill.Alike
	}
	return count
}

func TestDrillsOfTwoYearsStayInBoundedSpace(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		day            []string // the problem of each drill
		reports, bytes int
	}{
		"daily": {day: []string{""}, reports: 766, bytes: 350_000},
		"more often, and half failed": {
			day: []string{"", "its copy differs from it", "", "its copy differs from it"}, reports: 1704, bytes: 1_500_000,
		},
	} {
		if testing.Short() && len(c.day) > 1 {
			continue
		}
		l := drillable(t)
		size := func() (n int) { // without the events, which have their own bound
			for r := range l.s.DrillsOnRecord("") {
				record, _ := cbor.Marshal(r)
				n += len(record)
			}
			return n
		}
		for range 770 {
			for _, problem := range c.day {
				l.drillsVolumes(20, problem)
			}
			l.now += 24 * hour
		}
		l.s = restored(t, l.s)
		got := l.onRecord()
		t.Logf("%s: %d reports of %d drills take %d bytes", name, got.reports, got.drills, size())
		if got.reports > c.reports || got.drills != 16+750*len(c.day) || size() > c.bytes {
			t.Errorf("%s: want all drills of 750 days, in at most %d reports and %d bytes", name, c.reports, c.bytes)
		}
	}
}

func TestManySmallDrillsDisplaceNoLargeOrFailedOne(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	small := l.drillsVolumes(1, "")
	large := l.drillsVolumes(50, "")
	l.drillsVolumes(9, "damaged")
	failed := l.drillsVolumes(8, "damaged")
	whole, _ := l.s.Run(failed)
	file := backup(t, l.s)
	for range 400 {
		l.drillsVolumes(1, "")
	}
	l.do(l.upload(file), askDrill(large, fsm.DrillOptions{})) // neither adds a drill
	equal(t, "on record", l.onRecord(), drillCount{reports: 269, drills: 404})
	_, kept := l.s.RunOnRecord(small)
	equal(t, "the small one is kept", kept, false)
	r, _ := l.s.RunOnRecord(large)
	equal(t, "the large one has passed", r.Passed(), true)
	equal(t, "its totals", r.Drill.Totals(), fsm.DrillTotals{Tested: 50, Failed: 0, Oldest: 49 * time.Nanosecond})
	equal(t, "volumes that it lists", len(r.Drill.Volumes), 0)
	r, _ = restored(t, l.s).RunOnRecord(failed)
	equal(t, "the failed one has passed", r.Passed(), false)
	equal(t, "its totals", r.Drill.Totals(), fsm.DrillTotals{Tested: 8, Failed: 8, Oldest: 7 * time.Nanosecond})
	equal(t, "volumes that it lists", len(r.Drill.Volumes), 5)
	atItsEnd, _ := json.Marshal(whole.Abridged())
	now, _ := json.Marshal(r.Abridged())
	equal(t, "its record", string(now), string(atItsEnd))
}

func TestRestoreOnNewNodesBringsTheDrillsBack(t *testing.T) {
	t.Parallel()
	old := drillable(t)
	l := drillable(t)
	var want, got []string
	l.now += 24 * hour
	for _, of := range []*log{old, l} { // at the same log indexes
		for range 20 {
			want = append(want, of.drillsVolumes(1, ""))
		}
	}
	l.do(l.upload(backup(t, old.s)))
	before := ""
	for range len(want) + 1 { // in pages of one
		for r := range l.s.DrillsOnRecord(before) {
			got = slices.Insert(got, 0, r.ID)
			before = r.Position()
			break
		}
	}
	equalList(t, "drills", got, want...)
}

func TestFormat3ArchivesNoDrill(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 3)
	l.tell()
	l.do(canDrill(n1))
	l.drillsVolumes(1, "")
	file := backup(t, l.s)
	for range 20 {
		l.drillsVolumes(1, "")
	}
	l.do(l.upload(file))
	equal(t, "on record", l.onRecord(), drillCount{reports: 16, drills: 16})
}
