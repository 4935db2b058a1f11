package explain_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestARedactedRefusalKeepsItsSecondsAndNoOutputOfAStep(t *testing.T) {
	t.Parallel()
	for want, refusal := range map[string]*fsm.Refusal{
		"an operator can see the cause": {Reason: fsm.StepError, Args: []string{"instance secret has failed"}},
		"within 90 s":                   {Reason: fsm.RequestExpired, Args: []string{"90"}},
	} {
		got := explain.Refusal(explain.Redact(refusal, func(string) string { return "(hidden)" }))
		if !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAPlanNamesThePrimarySiteThatHasNewerData(t *testing.T) {
	t.Parallel()
	found := preflight.Copies{Newer: "default", NewerBy: -1, Ancestry: true}
	got := explain.Finding(found, fsm.Forced, client.Naming{PrimaryName: "fra1"}).Message
	if !strings.HasPrefix(got, "fra1 may have newer data") || strings.Contains(got, "default") {
		t.Errorf("got %q", got)
	}
}

func TestARefusalNamesOnlyTheFactsThatAreSites(t *testing.T) {
	t.Parallel()
	named := client.Naming{PrimaryName: "fra1"}
	oldSite := &fsm.Refusal{Reason: fsm.DrillOfAnOldSite, Value: "default", Args: []string{"c"}}
	suspect := &fsm.Refusal{Reason: fsm.ReplicaSuspect, Value: "default", Args: []string{"c", "default", "d1"}}
	unknown := &fsm.Refusal{Reason: fsm.TargetUnknown, Value: "typo", Allowed: []string{"default", "ams2"}, Args: []string{"c"}}
	driver := &fsm.Refusal{Reason: fsm.DriverError, Args: []string{"no route to default"}}
	quoting := &fsm.Refusal{Reason: fsm.NoMemberBelongs, Args: []string{"default"}, Cause: driver}

	for _, c := range []struct {
		refusal *fsm.Refusal
		naming  explain.Naming
		want    string
	}{
		{oldSite, named, "has left site fra1,"},
		{oldSite, client.Naming{}, "has left the primary site,"},
		{oldSite, explain.IDs{}, "has left site default,"},
		{suspect, named, "volume default at fra1 faulty"},
		{suspect, named, "lockstep drill c fra1 --wait"},
		{suspect, client.Naming{}, "volume default at the primary site faulty"},
		{suspect, client.Naming{}, "lockstep drill c default --wait"},
		{unknown, named, `it has "fra1", "ams2"`},
		{quoting, named, `no member can promote "fra1": no route to default`},
	} {
		if got := explain.NamedRefusal(c.refusal, c.naming); !strings.Contains(got, c.want) {
			t.Errorf("%q does not contain %q", got, c.want)
		}
	}
}
