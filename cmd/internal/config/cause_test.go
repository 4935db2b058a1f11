package config_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestAFileThatIsNoYAMLIsRefusedWithTheCause(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"# Cinder\n[DEFAULT]\nenabled_backends = a\n[a]\n": "lockstep config import",
		"[DEFAULT]\r\n": "looks like a cinder.conf",
		"node: a\nvoters:3\napi:\n  listen: a:1\n": "f:2: a space is missing after the colon",
		"node: a\nvoters:3\n":                      "f:2: a space is missing after the colon",
		"voters:3\nnode: a\n":                      "f:1: a space is missing after the colon",
	} {
		if _, err := config.Parse("f", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}
