package v1

import (
	"reflect"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// taggedRow has a field for each value of the tag see, and fields without it.
type taggedRow struct {
	Project string `json:"project,omitempty" see:"owner" owner:"project"`

	All       string `see:"all"`
	Censored  string `see:"censored"`
	ID        string `see:"id"`
	Reference string `see:"reference"`
	Owner     string `see:"owner"`
	Operator  string `see:"operator"`

	Word   string
	Words  []string
	Number int
	Nested *taggedRow
}

func scopeOfProject(project string) *scope {
	return &scope{state: fsm.NewState(), project: project, sees: func(other string) bool { return other == project }}
}

func TestTagsDecideWhatOneProjectSees(t *testing.T) {
	t.Parallel()
	const (
		text   = "lost 5ec2e701-0000-4000-8000-000000000001"
		hidden = hiddenMessage
		other  = otherProject
	)
	for project, want := range map[string]taggedRow{
		"ours": {
			Project: "ours", All: "x", Censored: text, ID: "x", Reference: unknownOwner, Owner: "x", Operator: hidden,
			Word: hidden, Words: []string{hidden},
		},
		"theirs": {
			Project: other, All: "x", Censored: other, ID: pseudonym("x"), Reference: other, Owner: other, Operator: other,
			Word: other, Words: []string{other},
		},
		"": {
			All: "x", Censored: "lost " + unknownOwner, ID: "x", Reference: unknownOwner, Owner: hidden, Operator: hidden,
			Word: hidden, Words: []string{hidden},
		},
	} {
		row := taggedRow{
			Project: project, All: "x", Censored: text, ID: "x", Reference: "x", Owner: "x", Operator: "x",
			Word: "x", Words: []string{"x"}, Number: 1, Nested: &taggedRow{All: "x"},
		}
		if got := scopeOfProject("ours").restrict(row); !reflect.DeepEqual(got, want) {
			t.Errorf("a row of project %q:\ngot  %+v\nwant %+v", project, got, want)
		}
	}
}

func TestAnAnswerWithoutTagsIsHidden(t *testing.T) {
	t.Parallel()
	if got := scopeOfProject("ours").restrict(map[string]string{"name": "secret"}); got != nil {
		t.Errorf("got %v, want nothing", got)
	}
}
