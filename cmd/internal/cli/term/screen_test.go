package term_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/text/visible"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

const (
	hostile = "a\x1b[2J\nb\tc\u202e"
	escaped = `a\x1b[2J\nb\tc\u202e`
)

func TestEveryWayToPrintEscapes(t *testing.T) {
	t.Parallel()
	for want, show := range map[string]func(*term.Screen){
		"%\n":        func(s *term.Screen) { s.Say(hostile) },
		"%\n%\n":     func(s *term.Screen) { s.Line(hostile, hostile) },
		"% [%]\n  7": func(s *term.Screen) { s.Printf("%v %s\n%3d", errors.New(hostile), []string{hostile}, 7) },
		"%  -\n": func(s *term.Screen) {
			var table term.Table
			table.Add(hostile, "")
			s.Table(table)
		},
		"\r\x1b[K%\n\x1b[J": func(s *term.Screen) {
			c := term.Canvas{Screen: s, Width: func() int { return 80 }}
			c.Draw([]term.Row{{After: hostile}})
		},
		`[INFO]  lockstep: %: name="%" error="\"%" n=1` + "\n": func(s *term.Screen) {
			s.Logger(hclog.LoggerOptions{DisableTime: true}).Info(hostile, "name", hostile, "error", `"`+hostile, "n", 1)
		},
		"lockstep: file: %\nsecond: mend it\nhint: 'x --help' shows the usage\n": func(s *term.Screen) {
			err := fmt.Errorf("file: %w: mend it", errors.Join(errors.New(hostile), errors.New("second")))
			(&term.App{Err: s}).Finish(t.Context(), &cobra.Command{Use: "x"}, err)
		},
	} {
		var out strings.Builder
		show(term.NewScreen(&out))
		if want = strings.ReplaceAll(want, "%", escaped); out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}

func TestDocumentsKeepTheirValues(t *testing.T) {
	t.Parallel()
	for _, text := range []string{hostile, "", " a\n", "\u0085\x7f\x00", "null", "no", "1e3", ".inf", "? a", "- a", "a: b", "a #b", `"\`, "東京"} {
		want := map[string]any{text: []any{text, []any{true, nil}, []any{}, map[string]any{"a": map[string]any{"b": text}, "c": map[string]any{}}}}
		for format, read := range map[string]func([]byte, any) error{"json": json.Unmarshal, "yaml": yaml.Unmarshal} {
			var out bytes.Buffer
			var got any
			a := term.App{Out: term.NewScreen(&out), Output: format}
			err := errors.Join(a.Show(want, nil), read(out.Bytes(), &got))
			if flat := strings.ReplaceAll(out.String(), "\n", ""); err != nil || !reflect.DeepEqual(got, want) || visible.Text(flat) != flat {
				t.Errorf("%s: %q reads as %#v: %v", format, out.String(), got, err)
			}
		}
	}
}
