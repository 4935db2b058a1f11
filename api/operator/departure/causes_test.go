package departure_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
)

func TestMovesShareOnlyACauseThatIsTrueOfEach(t *testing.T) {
	t.Parallel()
	works := func(cluster string) error {
		return &client.Error{Code: client.CodeConflict, Field: "allow_working_site", Message: "type: lockstep switchover " + cluster}
	}
	conflict := func(message string) error { return &client.Error{Code: client.CodeConflict, Message: message} }
	moves := departure.Moves{
		{Cluster: "a@x", From: "fra1", Err: works("a@x")},
		{Cluster: "b@x", From: "fra1", Err: works("b@x")},
		{Cluster: "c@x", From: "ams2", Err: works("c@x")},
		{Cluster: "d@x", Err: conflict("no route")},
		{Cluster: "e@x", Err: conflict("no route")},
		{Cluster: "f@x", Err: conflict("the pool of f@x is full")},
		{Cluster: "g@x", Err: conflict("the pool of g@x is full")},
	}

	var causes departure.Causes
	for _, m := range moves {
		causes.Add(m, m.Err.Error())
	}
	common := causes.Common()

	var groups []string
	for _, c := range common {
		groups = append(groups, strings.Join(c.Subjects, " "))
		if strings.Contains(c.Text, "@x") {
			t.Errorf("the cause of %v names one cluster: %s", c.Subjects, c.Text)
		}
	}
	if want := []string{"a@x b@x", "d@x e@x"}; !slices.Equal(groups, want) {
		t.Errorf("got the groups %q, want %q", groups, want)
	}
	for _, m := range moves {
		want := slices.Contains([]string{"a@x", "b@x", "d@x", "e@x"}, m.Cluster)
		if got := common.Has(m, m.Err.Error()); got != want {
			t.Errorf("%s has a common cause: got %v, want %v", m.Cluster, got, want)
		}
	}
}
