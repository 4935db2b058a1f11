package evidence_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
)

func TestSlownessMayFailNoTask(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		doctor func(*evidence.Evidence)
		want   string // part of the first violation; empty: none
	}{
		"good":                      {func(*evidence.Evidence) {}, ""},
		"no leader":                 {func(e *evidence.Evidence) { e.Tasks[0].Error = "no leader" }, "could not find a leader"},
		"a volume in error":         {func(e *evidence.Evidence) { e.Tasks[1].Error = "it is in error" }, "could not create a volume"},
		"a failed failover":         {func(e *evidence.Evidence) { e.Tasks[3].Error = "it has failed" }, "could not fail over"},
		"a failover that is late":   {func(e *evidence.Evidence) { e.Tasks[3].End += int64(evidence.TaskWithin) }, "want at most"},
		"a round without a task":    {func(e *evidence.Evidence) { e.Tasks = e.Tasks[:3] }, "round 1 did not try to fail over"},
		"a round that did not run":  {func(e *evidence.Evidence) { e.Run.Slow = 2 }, "round 2 did not try"},
		"a task after the faults":   {func(e *evidence.Evidence) { e.Faults[0].End = 7250 }, "no disk was slow"},
		"a fault without an effect": {func(e *evidence.Evidence) { e.Faults[0].Note = "no sync was delayed" }, "no disk was slow"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := good()
			e.Run.Slow, e.Faults = 1, []evidence.Fault{{Kind: evidence.SlowDisk, Begin: 7000, End: 8000}}
			for i, kind := range []evidence.TaskKind{evidence.FindLeader, evidence.CreateVolume, evidence.CreateSnapshot, evidence.FailOver} {
				e.Tasks = append(e.Tasks, evidence.Task{Round: 1, Kind: kind, Begin: int64(7010 + 100*i), End: int64(7100 + 100*i)})
			}
			c.doctor(e)
			found := e.Check().Violations
			if (len(found) == 0) != (c.want == "") || len(found) > 0 && (found[0].Check != "progress" || !strings.Contains(found[0].Says, c.want)) {
				t.Errorf("got violations %+v, want %q", found, c.want)
			}
		})
	}
}
