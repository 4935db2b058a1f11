package v1_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestEveryScreenShowsTheAgeOfTheLastPassOverTheChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const (
			changesMetric = `lockstep_verification_changes_volumes{cluster="mycluster@aa",result=`
			status        = "/v1/clusters/mycluster@aa?outlook=true"
		)
		l := newVerifiedLedger(t)
		l.report(fsm.VerificationReport{Pass: fsm.VerificationPass{BeganIn: 1}, Ended: true, AtRisk: true})
		l.shows(verificationPath, `"changes":{"state":"on","compared":0,"pending":1,"late":0`)
		l.shows("/ui/protection", "changes not compared yet")

		time.Sleep(time.Hour)
		l.node.Do(t, fsm.ReportComparedChanges{Host: "vol1@aa", Epoch: 1, Covers: fsm.TimeOf(time.Now()), AtRiskAge: time.Minute, AllAge: time.Minute})
		time.Sleep(time.Minute)
		for _, path := range []string{verificationPath, status, "/v1/protection"} {
			l.shows(path, `"compared":1,"pending":0,"late":0`, `"age":"2m"`)
		}
		l.shows("/v1/protection?all=true", `"changes_compared_at":"2`)
		l.shows("/ui/protection", "changes compared 2m ago")
		l.shows("/metrics", changesMetric+`"compared"} 1`, changesMetric+`"late"} 0`)

		// The full pass is still recent, but that must not hide the changes.
		time.Sleep(9 * time.Minute)
		l.shows("/v1/protection", `"verified":1`, "the comparison of changes is late for 1 replica")
		l.shows(verificationPath, `"late_replicas":[{"volume_id":`)
		l.shows("/ui/clusters/mycluster@aa", "changes compared 11m ago", "late for 1 replica")
		l.shows("/metrics", changesMetric+`"compared"} 0`, changesMetric+`"late"} 1`)
	})
}
