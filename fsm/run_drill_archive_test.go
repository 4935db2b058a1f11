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

// onRecord counts the reports, and the drills that they stand for.
func (l *log) onRecord() (reports, drills int) {
	for r := range l.s.DrillsOnRecord("") {
		reports, drills = reports+1, drills+1+r.Drill.Alike
	}
	return reports, drills
}

func TestDrillsOfTwoYearsStayInBoundedSpace(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		day            []string // the problem of each drill
		reports, bytes int
	}{
		"daily":                       {[]string{""}, 766, 350_000},
		"more often, and half failed": {[]string{"", "its copy differs from it", "", "its copy differs from it"}, 1704, 1_500_000},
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
		reports, drills := l.onRecord()
		t.Logf("%s: %d reports of %d drills take %d bytes", name, reports, drills, size())
		if reports > c.reports || drills != 16+750*len(c.day) || size() > c.bytes {
			t.Errorf("%s: want all drills of 750 days, in at most %d reports and %d bytes", name, c.reports, c.bytes)
		}
	}
}

func TestManySmallDrillsDisplaceNoLargeOrFailedOne(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	small, large := l.drillsVolumes(1, ""), l.drillsVolumes(50, "")
	l.drillsVolumes(9, "damaged")
	failed := l.drillsVolumes(8, "damaged")
	whole, _ := l.s.Run(failed)
	file := backup(t, l.s)
	for range 400 {
		l.drillsVolumes(1, "")
	}
	l.do(l.upload(file), askDrill(large, fsm.DrillOptions{})) // neither adds a drill
	equal(t, "reports and drills", fmt.Sprint(l.onRecord()), "269 404")
	_, kept := l.s.RunOnRecord(small)
	equal(t, "the small one is kept", kept, false)
	r, _ := l.s.RunOnRecord(large)
	equal(t, "the large one", fmt.Sprint(r.Passed(), r.Drill.Totals(), len(r.Drill.Volumes)), "true {50 0 49ns} 0")
	r, _ = restored(t, l.s).RunOnRecord(failed)
	equal(t, "the failed one", fmt.Sprint(r.Passed(), r.Drill.Totals(), len(r.Drill.Volumes)), "false {8 8 7ns} 5")
	atItsEnd, _ := json.Marshal(whole.Abridged())
	now, _ := json.Marshal(r.Abridged())
	equal(t, "its record", string(now), string(atItsEnd))
}

func TestRestoreOnNewNodesBringsTheDrillsBack(t *testing.T) {
	t.Parallel()
	old, l := drillable(t), drillable(t)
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
			got, before = slices.Insert(got, 0, r.ID), r.Position()
			break
		}
	}
	equal(t, "drills", fmt.Sprint(got), fmt.Sprint(want))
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
	equal(t, "reports and drills", fmt.Sprint(l.onRecord()), "16 16")
}
