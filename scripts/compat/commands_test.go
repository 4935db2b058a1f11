//go:build compat

package compat_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// Help and completion leave out what is hidden. So a program inside each version lists it all.
func TestCommandsFlagsAndKeysStay(t *testing.T) {
	compare(t, func(t *testing.T, v version) offer {
		added := filepath.Join(tree.source, "scripts/compat/testdata/surface")
		files := object{"cmd/internal/surface/main.go": filepath.Join(added, "main.go")}
		if v.name == "df4a9ef" {
			files["cmd/internal/cli/commands.go"] = filepath.Join(added, "root.go.txt")
		}
		overlay, err := json.Marshal(object{"Replace": files})
		must(t, err)
		path := filepath.Join(t.TempDir(), "overlay.json")
		must(t, os.WriteFile(path, overlay, 0o600))
		return offerOf(run(t, v.source, "go", "run", "-overlay", path, "./cmd/internal/surface"))
	}, withStop, rolling)
}

// The scripts in answers_test.go check that commands still end with these codes.
func TestExitCodesStay(t *testing.T) {
	compare(t, func(t *testing.T, v version) offer {
		codes := offer{}
		for _, match := range regexp.MustCompile(`(?m)^ *(\d+)  `).FindAllStringSubmatch(run(t, "", v.program, "help", "exit-codes"), -1) {
			codes.add("exit code %s", match[1])
		}
		return codes
	}, withStop, rolling)
}

// A key may stay and yet refuse a value. So this tree must accept the example of a release, also
// with each of these settings that the release accepted.
func TestConfigurationsStayValid(t *testing.T) {
	settings := map[string][]string{
		"log_level":        {"trace", "debug", "warn", "warning", "error"},
		"log_store":        {"boltdb"},
		"bootstrap_expect": {"0", "1", "5"},
	}
	eachRelease(t, func(t *testing.T, r version) {
		example := run(t, "", r.program, "config", "example")
		path := filepath.Join(t.TempDir(), "example.yaml")
		validate := func(v version, text string) error {
			must(t, os.WriteFile(path, []byte(text), 0o600))
			_, err := output(t.Context(), "", v.program, "config", "validate", path)
			return err
		}
		must(t, validate(r, example))
		must(t, validate(tree, example))
		for key, values := range settings {
			for _, value := range values {
				text := regexp.MustCompile(`(?m)^( *`+key+`:) \w+`).ReplaceAllString(example, "$1 "+value)
				if err := validate(tree, text); err != nil && validate(r, text) == nil {
					t.Errorf("%s: %s was valid: %v", key, value, err)
				}
			}
		}
	}, withStop, rolling)
}
