package fsm_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func oneTwin() *fsm.Boot {
	return &fsm.Boot{Expect: "login:", Within: time.Minute, Twins: []fsm.Twin{{Server: "db", Disks: []fsm.TwinDisk{{ID: "copy", Volume: "v"}}}}}
}

var reserveTwin = fsm.ReserveTwin{Disk: "copy", Instance: "twin"}

// booting opens a drill with a twin, and claims the step that boots it.
func (l *log) booting() fsm.StepTask {
	l.tb.Helper()
	l.do(fsm.AnnounceSteps{Host: n2, Offer: fsm.Offer{Nova: true}}, fsm.RequestDrill{ID: "twins", Cluster: dev, Target: l.s.Standbys(new(l.cluster(dev)))[1], Boot: oneTwin()})
	l.refused(reserveTwin, fsm.ErrConflict)
	task := l.claimStep("copy")
	l.do(fsm.ReportDrill{Task: task, Chosen: 1, Volumes: []fsm.DrilledVolume{{ID: "v", Copied: true}}}, fsm.EndStep{Task: task})
	task = l.claimStep("forecast")
	l.do(fsm.ReportDrill{Task: task, UnknownServers: fsm.Stragglers{Count: 1}, Warnings: []string{"no fence"}}, fsm.EndStep{Task: task})
	return l.claimStep("boot")
}

// bootsTwin runs a drill whose twin starts, and prints nothing.
func (l *log) bootsTwin() {
	task := l.booting()
	l.do(reserveTwin, reserveTwin)
	l.refused(fsm.ReserveTwin{Disk: "copy", Instance: "second"}, fsm.ErrConflict)
	l.do(fsm.ReportDrill{Task: task, Twin: fsm.TwinNews{Server: "db", Host: "c1", Started: true}}, fsm.EndStep{Task: task})
	l.refused(reserveTwin, fsm.ErrConflict)
	l.runsStep("clean")
	l.refused(reserveTwin, fsm.ErrNotFound)
}

func TestG19_ACopyServesOneTwinWhileItsDrillTests(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	l.refused(fsm.RequestDrill{ID: "without-nova", Cluster: dev, Target: "site-b", Boot: oneTwin()}, fsm.ErrConflict)
	l.bootsTwin()
	equal(t, "a drill whose console has not matched", l.lastDrill().State, fsm.RunFailed)
}

func TestG19_TwinsGoAtOnceAfterAFailoverOrARestore(t *testing.T) {
	t.Parallel()
	for _, restores := range []bool{false, true} {
		l := drillable(t)
		earlier := backup(t, l.s)
		task := l.booting()
		l.do(reserveTwin)
		if restores {
			l.do(l.upload(earlier))
		} else {
			l.ask("f", "site-b")
		}
		l.refused(reserveTwin, fsm.ErrConflict)
		l.do(fsm.EndStep{Task: task, Interrupted: true})
		equal(t, "the member that cleans up", l.claimStep("clean").Host, n2)
		equal(t, "the log knows the twin", l.s.IsTwin("twin"), true)
	}
}
