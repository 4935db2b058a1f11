package program

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
)

const (
	maxLine   = 4 << 10 // bytes; the rest of a line is dropped
	maxFenced = 1000    // hosts, as in the log
	maxHost   = 255     // bytes

	byteOrderMark = "\ufeff"
)

var (
	invisible    = regexp.MustCompile(`\x1b\[[0-9;]*[mK]|\x1b\(B|` + byteOrderMark)
	nearlyFenced = regexp.MustCompile(`(?i)^\W*(fenced(\b|_)|fence\s*:)|\bfenced["']?\s*[:=]|^\S+\s+fenced\W*$`)
	notFenced    = regexp.MustCompile(`(?i)^\W*not\W+fenced\b`)
	hostName     = regexp.MustCompile(`^\w[\w.:@+-]*$`)
	digits       = regexp.MustCompile(`\d+`)
)

// output keeps the lines that a program addresses to Lockstep. It drops all others, which may hold
// secrets.
type output struct {
	line    []byte
	number  int // of the last line
	unclear int // number of the first line that nearly names a fenced host
	result  steps.Result
	err     error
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
	o.number++
	line := invisible.ReplaceAllString(string(o.line), "")
	key, value, _ := strings.Cut(line, ":")
	value = strings.TrimSpace(value)
	var hosts []string
	if strings.EqualFold(strings.TrimSpace(key), "fenced") && len(o.line) < maxLine { //mutant:negated-fence-counts
		hosts = hostsIn(value)
	}
	switch {
	case strings.HasPrefix(line, "message:"): // another spelling may come from a tool, with a secret
		o.result.Message = value
	case len(hosts) > 0:
		o.fenced(hosts)
	case bytes.HasPrefix(o.line, []byte("fenced:")) && !strings.Contains(value, "\r"): // other output may follow that
		o.err = fmt.Errorf("the program has printed %.80q after 'fenced:': print the name of one compute host on each such line", value)
	case nearlyFenced.MatchString(strings.ReplaceAll(line, "\x00", "")) && !notFenced.MatchString(line): // UTF-16 has the zeros
		o.unclear = cmp.Or(o.unclear, o.number)
	}
	o.line = o.line[:0]
}

// hostsIn returns the hosts of a list, or nil if a word may be something else, as in "c1, failed".
// So several names must differ only in their numbers.
func hostsIn(list string) []string {
	hosts := strings.FieldsFunc(list, func(r rune) bool { return unicode.IsSpace(r) || r == ',' || r == ';' })
	for i := range hosts {
		hosts[i] = strings.Trim(hosts[i], `"'`)
		alike := digits.ReplaceAllString(hosts[i], "0") == digits.ReplaceAllString(hosts[0], "0")
		if !alike || len(hosts[i]) > maxHost || !hostName.MatchString(hosts[i]) { //mutant:remark-counts-as-fenced-host
			return nil
		}
	}
	return hosts
}

func (o *output) fenced(hosts []string) {
	for _, host := range hosts {
		switch {
		case slices.Contains(o.result.Fenced, host):
		case len(o.result.Fenced) == maxFenced:
			o.err = fmt.Errorf("the program has fenced more than %d hosts: divide them among several steps", maxFenced)
		default:
			o.result.Fenced = append(o.result.Fenced, host)
		}
	}
}

// reportUnclear fails a fence only if it has named no host. Otherwise a line of some tool would
// keep all servers from moving.
func (o *output) reportUnclear() {
	if o.unclear == 0 {
		return
	}
	report := fmt.Sprintf("line %d of the program's output resembles 'fenced: HOST', but does not count: print exactly that for each host", o.unclear)
	if len(o.result.Fenced) == 0 {
		o.err = cmp.Or(o.err, errors.New(report))
		return
	}
	o.result.Message = strings.TrimSuffix(report+"; "+o.result.Message, "; ")
}
