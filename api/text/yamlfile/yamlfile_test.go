package yamlfile_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
)

type target struct {
	Name  string              `yaml:"name"`
	Count int                 `yaml:"count"`
	Ratio float64             `yaml:"ratio"`
	Wait  time.Duration       `yaml:"wait"`
	Lists map[string][]string `yaml:"lists,omitempty"`
}

func decode(content string) (got target, err error) {
	root, err := yamlfile.Parse([]byte(content))
	if err == nil {
		err = yamlfile.Decode(root, &got)
	}
	return got, err
}

func numbered(format string, count int) string {
	var all strings.Builder
	for i := range count {
		fmt.Fprintf(&all, format, i)
	}
	return all.String()
}

func TestTextStaysAsItWasTyped(t *testing.T) {
	t.Parallel()
	for _, typed := range []string{"007", "000123456701", "2026.10", "1.0", "0x1F", "0b11", "1_000", "+7", "True", ".inf", "1e3", "no", "a\tb", "1\t2"} {
		got, err := decode(fmt.Sprintf("name: %[1]s\nlists:\n  %[1]s:\n  - %[1]s\n", typed))
		if want := (target{Name: typed, Lists: map[string][]string{typed: {typed}}}); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v", typed, got, err)
		}
	}
}

func TestNumbersAreExactOrRefused(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]int{"0": 0, "00": 0, "-3": -3, "3.0": 3, `"3"`: 3, "010": 10, "08": 8, "0x10": 16, "1_000": 1000, "1e3": 1000} {
		if got, err := decode("count: " + typed); err != nil || got.Count != want {
			t.Errorf("%s: got %d, %v, want %d", typed, got.Count, err, want)
		}
	}
	for _, content := range []string{"count: 3.7", `count: "3.7"`, "count: 37e-1", "count: true", "count: 1e30", "ratio: .nan", "ratio: NaN", "wait: 3", "wait: [3s]"} {
		if got, err := decode(content); err == nil {
			t.Errorf("%s: got %+v", content, got)
		}
	}
	if got, err := decode("ratio: 0.050\nwait: 0"); err != nil || got.Ratio != 0.05 {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestValues(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"":                                       `null`,
		"# only this\n---\n":                     `null`,
		"[0123456, 0x1F, 2.10, 7, '7', ~, true]": `["0123456","0x1F",2.10,7,"7",null,true]`,
		"{7: a, 007: b}":                         `{"007":"b","7":"a"}`,
		"a: 1\n---\n":                            `{"a":1}`,
		"a:\n---\n# end\n...\n":                  `{"a":null}`,
		"---\n---\na: 1\n":                       `{"a":1}`,
		"%YAML 1.2\n---\na: 1\n":                 `{"a":1}`,
		"\uFEFFa: 1\r\nb: |\r\n  x\r\n  ---\r\n": `{"a":1,"b":"x\n---\n"}`,
		"a:\t1\t# caf\xe9\nb: x\u00a0y\n":        `{"a":1,"b":"x` + "\u00a0" + `y"}`,
		"- &a {x: 1, y: 1}\n- {x: 2, <<: *a}\n- <<: *a\n  y: 2\n": `[{"x":1,"y":1},{"x":2,"y":1},{"x":1,"y":2}]`,
		"- &a {x: 1}\n- &b {x: 2, y: 2}\n- <<: [*a, *b]\n":        `[{"x":1},{"x":2,"y":2},{"x":1,"y":2}]`,
		"- &a 1\n- &b [*a]\n- &a 2\n- *b\n- *a\n":                 `[1,[1],2,[1],2]`,
	} {
		root, err := yamlfile.Parse([]byte(content))
		if err != nil {
			t.Errorf("%q: %v", content, err)
			continue
		}
		if got, err := json.Marshal(yamlfile.Value(root)); err != nil || string(got) != want {
			t.Errorf("%q: got %s, %v, want %s", content, got, err, want)
		}
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	t.Parallel()
	aliases, indented := "- &a0 [x, x, x, x, x, x, x, x, x]\n", ""
	for i := range 40 {
		aliases += fmt.Sprintf("- &a%d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
		indented += strings.Repeat(" ", i) + "a:\n"
	}
	for i, tc := range []struct{ content, want string }{
		{"a: 1\n---\nb: 2\n", "2: a second document follows this ---"},
		{"a: 1\n---\n---\nb: 2\n", "2: a second document"},
		{"a: 1\n...\nb: 2\n", "2: a second document follows this ..."},
		{"a: 1\nb: caf\xe9\n", "2: this line is not in UTF-8"},
		{"a:\n\tb: 1\n", "2: a tab is not allowed"},
		{"a: 1\nb:\u00a0c\n", "2: this line has the invisible character U+00A0"},
		{"a: &a [*a]\n", "1: this alias has no complete anchor"},
		{"a: {<<: b}\n", "1: << takes an alias"},
		{strings.Repeat("[", 100) + strings.Repeat("]", 100), "deeper than 32"},
		{strings.Repeat("{a: ", 100), "deeper than 32"},
		{strings.Repeat("- ", 100) + "a", "deeper than 32"},
		{indented, "33: nested deeper than 32"},
		{aliases, "aliases expand to more than 8 MiB"},
		{numbered("k%d: v\n", 4097), "4097: more than 4096 keys in one section"},
		{"{" + numbered("k%d: v, ", 4097) + "}", "more than 4096 keys in one section"},
		{strings.Repeat("-\n", 5000), "without a value"},
		{"{" + numbered("k%d, ", 5000) + "}", "without a value"},
		{strings.Repeat("k", 513) + ": v", "longer than 512 bytes"},
		{"[" + strings.Repeat("a,", 125_000) + "]", "more than 250000"},
	} {
		_, err := yamlfile.Parse([]byte(tc.content))
		if got, ok := errors.AsType[*yamlfile.Error](err); !ok || !strings.Contains(fmt.Sprintf("%d: %v", got.Line, got), tc.want) {
			t.Errorf("case %d: got %#v, want %s", i, err, tc.want)
		}
	}
}

// A long file is not a deep one, in either style.
func TestLimitsAreAboveLongLists(t *testing.T) {
	t.Parallel()
	for _, entry := range []string{"- {id: a%d, user: u, roles: [admin], at: h:1}\n", "- id: a%d\n  roles:\n  - admin\n  user: u\n"} {
		if _, err := yamlfile.Parse([]byte("tokens:\n" + numbered(entry, 5000))); err != nil {
			t.Errorf("%q: %v", entry, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		"name: 007\ncount: 3.7\nwait: 1s\n", "lists: {a: &a [1], b: *a, <<: {c: []}}\n---\n", "? [a]\n: b\n", "lists: !a b\n",
		"name: &a\n", "name: |\n", "&a", "*a : b", ": a", "]", "%", "name: %a\n", "{a, b}", "? a\n", "[a: b]", "name: <<\n", "name: 'a",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, content string) {
		root, err := yamlfile.Parse([]byte(content))
		if err != nil {
			return
		}
		if _, err := json.Marshal(yamlfile.Value(root)); err != nil {
			t.Error(err)
		}
		_ = yamlfile.Decode(root, &target{}) // it must not panic
	})
}
