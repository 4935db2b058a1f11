package formula_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/scheduler/formula"
)

func variables(scope, name string) any {
	return map[string]any{"stats.free": 10.7, "extra.free": "10.7", "volume.size": int64(5), "stats.thin": true, "stats.name": "gold"}[scope+"."+name]
}

func outcome(text string) string {
	f, err := formula.Parse(text)
	if err != nil {
		return err.Error()
	}
	v, err := f.Eval(variables)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(v.Plain())
}

func TestValuesAndMistakes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"1 + 2 * 3 ^ 2 / 4":                      "5.5",
		"-2 ^ 2":                                 "-4",
		"2 ^ 3 ^ 2":                              "512",
		"1 < volume.size <= 5":                   "true",
		"not 1 == 0":                             "true",
		"volume.size > 4 ? 100 : 25":             "100",
		"max(1, abs(-7), min(9, 8))":             "8",
		`stats.name == "gold" && stats.thin`:     "1",
		"stats.free + extra.free":                "20.7",
		"0 or\r\n'a' + b":                        "ab",
		"1 and 2 and 0":                          "2",
		"1 ? 2 : stats.missing":                  "2",
		"0 and stats.missing":                    "character 7: stats.missing has no value",
		"1 / (volume.size - 5)":                  "character 6: division by zero",
		"stats.name < 1":                         "character 1: < cannot compare a text with a number",
		"'ä' = 1":                                `character 5: an operator is needed before "= 1"`,
		"(1":                                     "character 3: ')' is needed at the end",
		"'a":                                     `character 1: a closing quote is needed for the text before "'a"`,
		"9 ^ 9 ^ 9 ^ 9":                          "character 9: a number above 2^1000 is not supported",
		"'a' * 9 ^ 12":                           "character 7: * needs numbers: a text or a list is not supported here",
		strings.Repeat("(", 33) + "1":            `character 34: more than 32 levels are open before "1"`,
		strings.Repeat("1", formula.MaxLength+1): "character 2049: a function may have up to 2048 bytes",
	} {
		if got := outcome(text); got != want {
			t.Errorf("%.40s: got %s, want %s", text, got, want)
		}
	}
}

func FuzzFormula(f *testing.F) {
	for _, seed := range []string{"volume.size < 10 and (stats.free > 1.5) ? max(1, 2) : -3 ^ 2", `not "a""\x41" <> 'b', !inf / nan`, "9^9^9", "(1,2)*(0-8)^0.5"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := formula.Parse(text)
		if err == nil {
			var v formula.Value
			v, err = parsed.Eval(variables)
			_, _ = v.True(), v.Plain()
		}
		if at, placed := errors.AsType[*formula.Error](err); err != nil && (!placed || at.At < 1 || at.At > len(text)+1) {
			t.Errorf("the error names no place in the text: %v", err)
		}
	})
}
