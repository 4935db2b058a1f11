package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestAHeadlinesWordsFollowItsLevel(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{
		Name: "c", ActiveBackendID: "default", Members: members(client.StateCurrent),
		Coverage: &client.Coverage{Volumes: client.ProtectionCount{Protected: 7}},
	}
	cl.Members[0].Up = new(true)
	state := advice.Cluster(cl)
	verdict := advice.GlanceAt(cl, state, nil).Verdict
	stopped := advice.Step{Level: advice.Bad, Subject: "c", Summary: "the run has stopped at step dns", Detail: "exit status 1"}
	for name, tc := range map[string]struct {
		steps []advice.Step
		level advice.Level
		end   string
	}{
		"a tip":                {[]advice.Step{{Summary: "there is no drill"}}, advice.Good, "and all 7 volumes are protected."},
		"a stopped run":        {[]advice.Step{{Level: advice.Warn, Summary: "a disk is slow"}, stopped}, advice.Bad, "but the run has stopped at step dns."},
		"a step without words": {[]advice.Step{{Level: advice.Warn}}, advice.Warn, "but the deployment needs a look."},
	} {
		got := advice.Escalate(verdict, tc.steps)
		if want := strings.TrimSuffix(state.Text, ".") + ", " + tc.end; got.Level != tc.level || got.Text != want {
			t.Errorf("%s: got %s %q, want %s %q", name, got.Level, got.Text, tc.level, want)
		}
	}
}

func TestAStatementOmitsOnlyTheSubjectThatWasJustNamed(t *testing.T) {
	t.Parallel()
	slow := []advice.Step{{Level: advice.Warn, Summary: "a disk is slow"}}
	said := advice.Escalate(advice.StatementAbout("c", advice.Good, "works"), slow)
	for name, want := range map[string]string{"c": "works, but a disk is slow.", "d": "c works, but a disk is slow."} {
		if got := said.After(name); got != want {
			t.Errorf("after %s: got %q, want %q", name, got, want)
		}
	}
}
