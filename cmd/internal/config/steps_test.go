package config_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestMistakesInStepsAreNamed(t *testing.T) {
	t.Parallel()
	const good = "{name: dns, when: after, exec: /dns},"
	for steps, want := range map[string]string{
		good + good:                                             `hooks[1].name: "dns" is not allowed`,
		strings.Repeat(good, 17):                                "at most 16",
		"{when: after, exec: /dns}":                             "hooks[0].name is missing",
		"{name: dns, when: later, exec: /dns}":                  "one of before, fence, after",
		"{name: dns, when: after, exec: dns}":                   "the absolute path",
		"{name: dns, when: after, exec: /dns, timeout: -1s}":    "hooks[0].timeout",
		"{name: x, when: fence, exec: /x, repeatable: true}":    "hooks[0].repeatable",
		"{name: dns, when: after, exec: /dns, clusters: [dev]}": "backends: dev@files",
	} {
		if _, err := config.Parse("f", []byte(minimal+backend+"hooks: ["+steps+"]")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", steps, err, want)
		}
	}
}

func TestAStepMayBeLimitedToClusters(t *testing.T) {
	t.Parallel()
	cfg, err := config.Parse("f", []byte(minimal+"hooks: [{name: a, when: fence, exec: /a, clusters: [dev@files]}, {name: b, when: after, exec: /b}]"))
	if err != nil {
		t.Fatal(err)
	}
	other, own := cfg.StepsOf("other@files"), cfg.StepsOf("dev@files")
	if len(own) != 2 || len(other) != 1 || other[0].Name != "b" || other[0].EndsAfter() != 5*time.Minute {
		t.Errorf("got %v and %v", own, other)
	}
}
