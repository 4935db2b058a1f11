package preflight_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// A planned failover begins only if a member reaches the target and no live member reports
// that it does not. The refusal names the members.
func TestMembersThatWouldBeStranded(t *testing.T) {
	t.Parallel()
	far := fmt.Errorf("ask http://h:1: %w", &fsm.Refusal{Code: fsm.ErrConflict, Field: "backend_id", Value: "site-b", Message: "no route"})
	lost := &fsm.Refusal{Code: fsm.ErrConflict, Field: "backend_id", Value: "default", Message: "no such directory"}
	broken := &fsm.Refusal{Code: fsm.ErrConflict, Message: "no driver"}
	about := map[error]string{far: "site-b", lost: "default"}
	strands := &preflight.ReachError{Gap: preflight.Strands, Site: "site-b"}
	cannotOpen := &preflight.ReachError{Gap: preflight.CannotOpen, Site: "site-b"}
	cannotClose := &preflight.ReachError{Gap: preflight.CannotClose, Site: "default"}
	unconfirmed := &preflight.ReachError{Gap: preflight.Unconfirmed, Site: "site-b"}
	for name, tc := range map[string]struct {
		answers []error
		want    error  // nil: it may begin
		lists   string // the members and their answers, as the refusal groups them
	}{
		"all members reach it":             {[]error{nil, nil, nil}, nil, ""},
		"one member does not":              {[]error{nil, far, nil}, strands, "(node2: no route)"},
		"two members do not":               {[]error{far, far, nil}, strands, "(node1, node2: no route)"},
		"no member does":                   {[]error{far, broken, far}, cannotOpen, "(node1, node3: no route; node2: no driver)"},
		"no member can close the old site": {[]error{lost, lost}, cannotClose, "(node1, node2: no such directory)"},
		"one member can close it":          {[]error{lost, nil}, nil, ""},
		"one member has no driver":         {[]error{nil, broken}, nil, ""},
		"one member does not answer":       {[]error{errors.New("timeout"), nil}, nil, ""},
		"asked at a node without a member": {[]error{fsm.ErrNotFound, nil}, nil, ""},
		"no member answers":                {[]error{fsm.ErrNotFound}, unconfirmed, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var answers []preflight.Answer
			for i, err := range tc.answers {
				answers = append(answers, preflight.Answer{Node: fmt.Sprint("node", i+1), Err: err, Site: about[err]})
			}
			err := preflight.CheckReach("default", "site-b", answers)
			if !isObstacle(err, tc.want) || !strings.Contains(explain.Error(err), tc.lists) {
				t.Errorf("got %v (%s), want %v with %q", err, explain.Error(err), tc.want, tc.lists)
			}
		})
	}
}
