package term

import (
	"regexp"
	"strings"

	"github.com/hashicorp/go-hclog"
)

// Logger returns a logger that prints each event as one line.
func (s *Screen) Logger(o hclog.LoggerOptions) hclog.Logger {
	o.Name, o.Output = "lockstep", events{screen: s, json: o.JSONFormat}
	return hclog.New(&o)
}

// events takes the output of hclog, which writes each event with one call.
type events struct {
	screen *Screen
	json   bool
}

// block matches the lines on which hclog spreads a value that has line breaks.
var block = regexp.MustCompile(`\n  .*=\n(  \| .*\n)+  `)

// Write implements [io.Writer].
func (e events) Write(event []byte) (int, error) {
	if e.json {
		e.screen.JSON(event)
	} else {
		e.screen.Line(oneLine(strings.TrimSuffix(string(event), "\n")))
	}
	return len(event), e.screen.Failure()
}

func oneLine(event string) string {
	if !strings.Contains(event, "\n") { // each change that a user asks for is such an event
		return event
	}
	return block.ReplaceAllStringFunc(event, inline)
}

// inline turns a block into key="value".
func inline(lines string) string {
	key, text, _ := strings.Cut(strings.TrimSuffix(lines, "\n  "), "=\n  | ")
	return " " + strings.TrimSpace(key) + `="` + strings.NewReplacer("\n  | ", `\n`, `"`, `\"`).Replace(text) + `"`
}
