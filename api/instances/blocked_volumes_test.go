package instances_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG26_NoInstanceIsRecoveredWithABlockedVolume(t *testing.T) {
	t.Parallel()
	inCloud(t, func(_ *testing.T, c *cloud) {
		c.add(instances.Server{ID: "intact", Host: "a"}, instances.Server{ID: "damaged", Host: "a"})
		finding := fsm.VerificationReport{VolumeID: "damaged", Site: "site-b", Problem: "it differs"}
		c.do(fsm.ReportVerification{Host: member, Epoch: 1, Reports: []fsm.VerificationReport{finding}})
		c.Kill("a")
		time.Sleep(12 * time.Second)
		c.run(fsm.RunStopped, losing("a"))
		c.want("intact", "followed active [evacuate]")
		c.want("damaged", "blocked active []", "lockstep volume accept damaged")

		c.run(fsm.RunDone, fsm.AcceptVolume{ID: "damaged", ProjectID: "damaged", Causes: []string{"damage"}}, fsm.RetryRun{ID: c.last().ID})
		c.want("damaged", "followed active [evacuate]")
	})
}
