package ui_test

import (
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestPagesNameABlockedVolumeWithItsCauseAndCommand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, b := cloud(t)
		finding := fsm.VerificationReport{VolumeID: "web", Site: "site-b", Problem: "it differs"}
		n.Do(t, fsm.ReportVerification{Host: "vol1@aa", Epoch: 1, Reports: []fsm.VerificationReport{finding}},
			fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
		n.Finish(t, fsm.OldSiteClosed)
		for _, page := range []string{"/ui", clusterPage, "/ui/failovers/f1", "/ui/volumes/web"} {
			wantText(t, b.open(page, nil), "its replica was found damaged", "lockstep volume accept")
		}
	})
}
