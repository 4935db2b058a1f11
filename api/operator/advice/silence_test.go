package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestTheStatusClaimsNothingThatWasNotChecked(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{
		Name: "c", ActiveBackendID: "default", Nova: true, Coverage: &client.Coverage{},
		Members: []client.ClusterMember{{Host: "n1", State: client.StateCurrent, Up: new(true)}},
		Outlook: []client.Outlook{{BackendID: "default", InUse: true, State: client.SiteWorking, SilentFor: "20s"}},
	}
	glance := advice.GlanceAt(cl, advice.Cluster(cl), nil)
	if got := glance.Verdict; got.Level != advice.Warn || !strings.Contains(got.Text, "has not answered for 20s") {
		t.Errorf("the verdict is %+v", got)
	}
	if got := glance.Facts[1]; strings.Contains(got.Text, "none to protect") || got.Task.Kind != advice.TaskShowAllProtection {
		t.Errorf("before any check of Nova, the instances are %+v", got)
	}
}
