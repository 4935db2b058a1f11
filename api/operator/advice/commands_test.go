package advice_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestACommandNamesItsTask(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]advice.Task{
		"lockstep auto arm berlin":                            {Kind: advice.TaskArm, ID: "berlin"},
		"lockstep failover a@b site-b --dry-run":              {Kind: advice.TaskPlan, Cluster: "a@b", Site: "site-b"},
		"lockstep failover a@b site-b --group g --wait":       {Kind: advice.TaskComplete, Cluster: "a@b", Site: "site-b"},
		"lockstep failover --site default --hosts-off":        {Kind: advice.TaskSiteFailover, Site: "default"},
		"lockstep protection --nova-wait 5m":                  {Kind: advice.TaskShowProtection},
		"lockstep volume retype VOLUME TYPE --migrate --wait": {Kind: advice.TaskRetype},
		"lockstep status --addr HOST:PORT":                    {Kind: advice.TaskOnHost},
		"":                                                    {},
	} {
		if got := (advice.Step{Command: command}).Does(); got != want {
			t.Errorf("%q: got %+v, want %+v", command, got, want)
		}
	}
}

// A step whose command has no task would have neither a button nor a word on where to type it.
func TestEveryAdvisedCommandHasATask(t *testing.T) {
	t.Parallel()
	paths, _ := filepath.Glob("*.go")
	found := 0
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			literal, ok := node.(*ast.BasicLit)
			if !ok {
				continue
			}
			text, _ := strconv.Unquote(literal.Value)
			if !strings.HasPrefix(text, "lockstep ") && !strings.HasPrefix(text, "openstack ") {
				continue
			}
			found++
			if (advice.Step{Command: text}).Does().Kind == "" {
				t.Errorf("%s advises %q: add it to the forms in commands.go", path, text)
			}
		}
	}
	if found == 0 {
		t.Error("the sources advise no command")
	}
}
