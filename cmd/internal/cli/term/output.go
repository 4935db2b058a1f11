package term

import (
	"encoding/json"
	"fmt"
	"iter"
	"strings"

	"github.com/spf13/cobra"
)

// The output formats.
const (
	FormatTable = "table"
	FormatJSON  = "json"
	formatYAML  = "yaml"

	// FormatMarkdown is known only to the commands of [MayPrintMarkdown].
	FormatMarkdown = "markdown"
)

// Formats returns the values of --output.
func Formats() []string { return []string{FormatTable, FormatJSON, formatYAML} }

// MayPrintMarkdown lets a command take --output markdown together with one of its switches.
func MayPrintMarkdown(cmd *cobra.Command, flag string) {
	cmd.Annotations = map[string]string{FormatMarkdown: flag}
}

// formatsOf returns the values of --output for a command whose flags are parsed.
func formatsOf(cmd *cobra.Command) []string {
	if on, err := cmd.Flags().GetBool(cmd.Annotations[FormatMarkdown]); err == nil && on {
		return append(Formats(), FormatMarkdown)
	}
	return Formats()
}

// Show prints v in the format of --output. For the table format it calls person instead.
func (a *App) Show(v any, person func(*Screen)) error {
	if a.Output == FormatTable {
		person(a.Out)
		return a.Out.Failure()
	}
	encoded, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("print: %w", err)
	}
	if a.Output == FormatJSON {
		a.Out.JSON(encoded)
		return a.Out.Failure()
	}
	lines, err := yamlOf(encoded)
	if err != nil {
		return fmt.Errorf("print: %w", err)
	}
	a.Out.Line(lines...)
	return a.Out.Failure()
}

// Outcome is the output of a command that changes something and has no record to show.
type Outcome struct {
	Changed bool   `json:"changed"` // false if the deployment was already as requested
	Message string `json:"message"`
	ID      string `json:"id,omitempty"` // of what was found or made, if the caller did not name it
}

// Done says in one line what a command has changed.
func (a *App) Done(format string, args ...any) error { return a.Report(fmt.Sprintf(format, args...)) }

// Report says in several lines what a command has changed.
func (a *App) Report(lines ...string) error {
	return a.Show(Outcome{Changed: true, Message: strings.Join(lines, "\n")}, func(w *Screen) { w.Line(lines...) })
}

// End prints an outcome.
func (a *App) End(o Outcome) error {
	return a.Show(o, func(w *Screen) {
		w.Line(o.Message)
	})
}

// NotNil turns a nil list into an empty one, so that JSON shows [] instead of null.
func NotNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// Collect returns all records of a list, or its error. An empty list is not nil, as with [NotNil].
func Collect[T any](records iter.Seq2[T, error]) ([]T, error) {
	list := []T{}
	for record, err := range records {
		if err != nil {
			return nil, err
		}
		list = append(list, record)
	}
	return list, nil
}
