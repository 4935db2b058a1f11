package advice_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestATaskPrintsItsCommand(t *testing.T) {
	t.Parallel()
	for want, task := range map[string]advice.Task{
		"lockstep auto arm berlin":                     advice.TaskArm.For("berlin"),
		"lockstep failover a@b site-b --enable --wait": advice.TaskFailover.At("a@b", "site-b").With("", "--enable", "--wait"),
		"lockstep failover a@b SITE":                   advice.TaskResolve.At("a@b", "site-b"),
		"lockstep volume forget VOLUME site-b":         advice.TaskForget.At("a@b", "site-b"),
		"lockstep cluster show $site":                  advice.TaskShowCluster.In("$site"),
		"":                                             {},
	} {
		if got := task.Command(); got != want {
			t.Errorf("%+v: got %q, want %q", task, got, want)
		}
	}
}
