package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestAConditionOfANewerReleaseIsShown(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{
		Name: "c", ActiveBackendID: "default", Targets: []string{"site-b"},
		Members: members(client.StateCurrent), Outlook: outlook(client.SiteWorking, client.SiteFollowing),
	}
	cl.Outlook[1].Readiness = client.Readiness{State: client.TargetNotReady, Code: "new", Message: "the licence has expired"}

	target := advice.Sites(cl)[1]
	if word := advice.ReadyWord(cl, target); word != "after a repair" || target.Ready.Level != advice.Warn {
		t.Errorf("the target is shown as %q and %+v", word, target.Ready)
	}
	steps := advice.Quorum{}.Next(cl)
	if len(steps) == 0 || !strings.Contains(steps[0].Problem(), "the licence has expired") {
		t.Errorf("the next steps are %#v", steps)
	}
}
