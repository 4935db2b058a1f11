package cinderconf_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
)

// convertBeside converts a cinder.conf with further files in its directory.
func convertBeside(t *testing.T, text string, beside map[string]string) (cinderconf.Result, error) {
	t.Helper()
	dir := t.TempDir()
	for name, content := range beside {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cinderconf.Convert([]cinderconf.File{{Path: filepath.Join(dir, "cinder.conf"), Content: []byte(text)}}, "/d", "/s", nil)
}

func TestThePolicyFilesThatCinderReadsAreCopied(t *testing.T) {
	t.Parallel()
	const yaml, json = `"volume:delete": "role:admin"`, `{"volume:extend": "!"}`
	beside := map[string]string{"policy.yaml": yaml, "policy.json": json, "policy.d/b": yaml, "policy.d/.hidden": "[", "z/a": json}
	for options, want := range map[string]map[string]string{
		"": {"/s/policy.yaml": yaml, "/s/policy.d/001-b": yaml},
		"policy_file = /on/another/machine/policy.json": {"/s/policy.json": json, "/s/policy.d/001-b": yaml},
		"policy_dirs = policy.d\npolicy_dirs = z":       {"/s/policy.yaml": yaml, "/s/policy.d/001-b": yaml, "/s/policy.d/002-a": json},
	} {
		got, err := convertBeside(t, head+"[oslo_policy]\n"+options, beside)
		if err != nil || !maps.Equal(got.Files, want) || !strings.Contains(printed(t, got), "policy_dirs:\n    - /s/policy.d") {
			t.Errorf("%q: got %q, %v; want %q", options, got.Files, err, want)
		}
	}
}

func TestARuleThatCannotBeHonouredStopsTheImport(t *testing.T) {
	t.Parallel()
	_, err := convertBeside(t, head, map[string]string{"policy.d/ours.yaml": "# ours\n\"volume:delete\": \"http://judge/%(project_id)s\"\n"})
	if err == nil || !strings.Contains(err.Error(), "ours.yaml:2: volume:delete") {
		t.Errorf("got %v", err)
	}
}
