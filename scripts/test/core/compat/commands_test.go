//go:build compat

package compat_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A program inside each version lists its commands, flags and keys. Of a release, only those count that its docs
// show. In this tree, a hidden one still keeps a script working.
func TestCommandsFlagsAndKeysStay(t *testing.T) {
	compare(t, checkCommands, func(t *testing.T, v version) offer {
		surface := filepath.Join(tree.source(t), "scripts/test/core/compat/testdata/surface/main.go")
		overlay, err := json.Marshal(object{"Replace": object{"cmd/internal/surface/main.go": surface}})
		must(t, err)
		path := filepath.Join(t.TempDir(), "overlay.json")
		must(t, os.WriteFile(path, overlay, 0o600))
		list := []string{"go", "run", "-overlay", path, "./cmd/internal/surface"}
		if !v.isDocumented {
			return offerOf(run(t, v.source(t), append(list, "-hidden")...))
		}

		// The reference of the commands is generated from the help, which has all that is not hidden.
		shown := offerOf(run(t, v.source(t), list...))
		words := offerOf(strings.Join(regexp.MustCompile(`\w+`).FindAllString(userDocs(t, v), -1), "\n"))
		key := regexp.MustCompile(`^(?:configuration key|option of) .*?(\w+)$`)
		maps.DeleteFunc(shown, func(thing string, _ bool) bool {
			match := key.FindStringSubmatch(thing)
			return match != nil && !words[match[1]]
		})
		return shown
	})
}

// The scripts in answers_test.go check that commands still end with these codes.
func TestExitCodesStay(t *testing.T) {
	compare(t, checkExitCodes, func(t *testing.T, v version) offer {
		codes := offer{}
		for _, match := range regexp.MustCompile(`(?m)^ *(\d+)  `).FindAllStringSubmatch(run(t, "", v.program(t), "help", "exit-codes"), -1) {
			codes.add("exit code %s", match[1])
		}
		return codes
	})
}

// A key may stay and yet refuse a value. So this tree must accept the example of a release, also
// with each of these settings that the release accepted.
func TestConfigurationsStayValid(t *testing.T) {
	settings := map[string][]string{
		"log_level":        {"trace", "debug", "warn", "warning", "error"},
		"log_store":        {"boltdb"},
		"bootstrap_expect": {"0", "1", "5"},
	}
	eachBuiltRelease(t, isDocumented, func(t *testing.T, r version) {
		example := run(t, "", r.program(t), "config", "example")
		path := filepath.Join(t.TempDir(), "example.yaml")
		validate := func(v version, text string) error {
			must(t, os.WriteFile(path, []byte(text), 0o600))
			_, err := output(t.Context(), "", v.program(t), "config", "validate", path)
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
	})
}
