package secretfile

import (
	"strings"
	"testing"
)

// An operator often checks files as root, for an agent that runs as another user. That
// agent could not read a file of root with mode 600.
func TestTheAdviceLeavesTheFileToTheAgent(t *testing.T) {
	t.Parallel()
	const root, agent = 0, 990
	for name, test := range map[string]struct {
		owner, user int
		says        []string
		not         string
	}{
		"a file of the agent":                  {agent, agent, []string{"run 'chmod 600 /key'"}, "640"},
		"a file of root, read by the agent":    {root, agent, []string{"run 'chmod 640 /key'"}, "600"},
		"a file of root, perhaps of the agent": {root, root, []string{"if root runs the agent, run 'chmod 600 /key'", "check it as the user that runs the agent"}, "!"},
	} {
		got := tighten("/key", test.owner, test.user)
		for _, want := range test.says {
			if !strings.Contains(got, want) || strings.Contains(got, test.not) {
				t.Errorf("%s: %s", name, got)
			}
		}
	}
}
