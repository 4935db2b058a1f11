package program

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/steps"
)

const (
	maxLine   = 4 << 10 // bytes; the rest of a line is dropped
	maxFenced = 1000    // hosts, as in the log
	maxHost   = 255     // bytes
)

// output keeps the lines that a program addresses to Lockstep. It drops all others, which may hold
// secrets.
type output struct {
	line   []byte
	result steps.Result
	err    error
}

// Write implements [io.Writer].
func (o *output) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		o.line = append(o.line, part[:min(len(part), maxLine-len(o.line))]...)
		if part[len(part)-1] == '\n' {
			o.endLine()
		}
	}
	return len(p), nil
}

func (o *output) endLine() {
	if text, ok := bytes.CutPrefix(o.line, []byte("message:")); ok {
		o.result.Message = string(bytes.TrimSpace(text))
	}
	if host, ok := bytes.CutPrefix(o.line, []byte("fenced:")); ok {
		o.fenced(string(bytes.TrimSpace(host)))
	}
	o.line = o.line[:0]
}

func (o *output) fenced(host string) {
	strange := func(r rune) bool { return r <= ' ' || r > '~' || r == ',' || r == '/' }
	switch {
	case host == "" || len(host) > maxHost || strings.ContainsFunc(host, strange):
		o.err = fmt.Errorf("the program has printed %.80q after 'fenced:': print the name of one compute host on each such line", host)
	case slices.Contains(o.result.Fenced, host):
	case len(o.result.Fenced) == maxFenced:
		o.err = fmt.Errorf("the program has fenced more than %d hosts: divide them among several steps", maxFenced)
	default:
		o.result.Fenced = append(o.result.Fenced, host)
	}
}
