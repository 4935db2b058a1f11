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
			fsm.FinalizeFormat{Format: 3},
			fsm.AnnounceSteps{Host: task.Host, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: task.Name, Kind: task.Kind}}}},
			fsm.RequestFailover{ID: task.Run, Cluster: "c@aa", Target: "b", Mode: fsm.Planned},
			fsm.AssignStep{Task: due, State: fsm.StepDue, Term: 1, To: task.Host},
			fsm.ClaimStep{Task: task}, fsm.EndStep{Task: task, Failed: true, Message: "still busy"},
		)
		var got strings.Builder
		l := d.elect(func(r *http.Request) (*http.Response, error) {
			_, err := io.Copy(&got, r.Body)
			return answer(http.StatusNoContent, ""), err
		})
		after(time.Minute)
		l.end()
		want := regexp.MustCompile(`"ERROR","event_type":"lockstep.run.step_failed"[^}]*"id":"r1"[^}]*"step":"quiesce","error":"[^}]*still busy.*"ERROR","event_type":"lockstep.run.stopped"`)
		if !want.MatchString(got.String()) {
			t.Errorf("got %s", &got)
		}
	})
}
