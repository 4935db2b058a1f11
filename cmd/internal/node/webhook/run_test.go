package webhook_test

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAFailedStepIsAnErrorThatNamesIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDeployment(t, one(config.Webhook{Events: []string{"run"}}))
		due := fsm.StepTask{Run: "r1", Kind: fsm.StepBefore, Name: "quiesce"}
		task := due
		task.Host, task.Attempt = "n1@aa", 1
		d.do(
			fsm.AnnounceSteps{Host: task.Host, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: task.Name, Kind: task.Kind}}}},
			fsm.RequestFailover{ID: task.Run, Cluster: "c@aa", Target: "b", Mode: fsm.Planned},
			fsm.AssignStep{Task: due, State: fsm.StepDue, Term: 1, To: task.Host},
			fsm.ClaimStep{Task: task}, fsm.EndStep{Task: task, Failed: true, Message: "still busy"},
		)
		want := regexp.MustCompile(`"ERROR","event_type":"lockstep.run.step_failed"[^}]*"id":"r1"[^}]*"step":"quiesce","error":"[^}]*still busy.*"ERROR","event_type":"lockstep.run.stopped"`)
		if got := d.heard(); !want.MatchString(got) {
			t.Errorf("got %s", got)
		}
	})
}

func TestAFailedDrillAndABrokenPromiseAreTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDeployment(t, one(config.Webhook{Events: []string{"drill", "promise"}}))
		due := fsm.StepTask{Run: "d1", Kind: fsm.StepCopy, Name: "copy"}
		task := due
		task.Host, task.Attempt = "n1@aa", 1
		d.do(
			fsm.ReportAbilities{Host: task.Host, Abilities: fsm.Abilities{Drill: true}},
			fsm.RequestDrill{ID: task.Run, Cluster: "c@aa", Target: "b"},
			fsm.AssignStep{Task: due, State: fsm.StepDue, Term: 1, To: task.Host}, fsm.ClaimStep{Task: task},
			fsm.ReportDrill{Task: task, Chosen: 1, Volumes: []fsm.DrilledVolume{{ID: "v", Problem: "damaged"}}}, fsm.EndStep{Task: task},
			fsm.ReportPromise{Host: task.Host, BackendID: "b", Breach: fsm.BreachLoss, Broken: true, Reason: "6m behind"},
		)
		want := regexp.MustCompile(`"ERROR","event_type":"lockstep.drill.step_failed"[^}]*first v: damaged","scheduled":false,"volumes":1,"volumes_failed":1.*` +
			`"WARN","event_type":"lockstep.promise.broken"[^}]*"reason":"6m behind","breach":"loss"`)
		if got := d.heard(); !want.MatchString(got) {
			t.Errorf("got %s", got)
		}
	})
}

// heard returns the bodies that a receiver gets within a minute.
func (d *deployment) heard() string {
	var got strings.Builder
	l := d.elect(func(r *http.Request) (*http.Response, error) {
		_, err := io.Copy(&got, r.Body)
		return answer(http.StatusNoContent, ""), err
	})
	after(time.Minute)
	l.end()
	return got.String()
}
