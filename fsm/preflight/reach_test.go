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
	for name, tc := range map[string]struct {
		answers []error
		says    string // empty: it may begin
	}{
		"all members reach it":             {[]error{nil, nil, nil}, ""},
		"one member does not":              {[]error{nil, far, nil}, `node2 cannot reach site "site-b" and would stop serving (node2: no route)`},
		"two members do not":               {[]error{far, far, nil}, "(node1, node2: no route)"},
		"no member does":                   {[]error{far, broken, far}, `no member reaches site "site-b" (node1, node3: no route; node2: no driver)`},
		"no member can close the old site": {[]error{lost, lost}, `no member can close site "default" first (node1, node2: no such directory)`},
		"one member can close it":          {[]error{lost, nil}, ""},
		"one member has no driver":         {[]error{nil, broken}, ""},
		"one member does not answer":       {[]error{errors.New("timeout"), nil}, ""},
		"asked at a node without a member": {[]error{fsm.ErrNotFound, nil}, ""},
		"no member answers":                {[]error{fsm.ErrNotFound}, "no member confirmed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var answers []preflight.Answer
			for i, err := range tc.answers {
				answers = append(answers, preflight.Answer{Node: fmt.Sprint("node", i+1), Err: err, Site: about[err]})
			}
			err := preflight.CheckReach("default", "site-b", answers)
			if tc.says == "" && err != nil || tc.says != "" && (err == nil || !strings.Contains(explain.Error(err), tc.says)) {
				t.Errorf("got %v, want %q", explain.Error(err), tc.says)
			}
		})
	}
}
