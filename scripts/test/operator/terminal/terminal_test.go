//go:build terminal

// Package terminal_test sits at a terminal through seven disasters, as an operator does. At
// chosen moments it compares what the screen shows with what is true: with what the nodes
// themselves say. It types the commands that the screen advises.
package terminal_test

import (
	"context"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// prompt ends the screen when no command runs.
const prompt = "operator$"

// screen is a terminal of 100 columns and 50 rows, which tmux draws.
type screen struct {
	t      *testing.T
	socket string
}

// open starts a shell in a new terminal.
func open(t *testing.T, addresses string) *screen {
	t.Helper()
	s := &screen{t: t, socket: filepath.Join(t.TempDir(), "tmux")}
	s.tmux("-f", "/dev/null", "new-session", "-d", "-x", "100", "-y", "50",
		"sh")
	t.Cleanup(func() { s.tmux("kill-server") })
	s.answer("PATH=" + filepath.Dir(*binary) + ":$PATH; export LOCKSTEP_ADDR=" + addresses + "; PS1='" + prompt + " '")
	return s
}

func (s *screen) tmux(args ...string) string {
	s.t.Helper()
	// The last command runs after the context of the test has ended.
	out, err := exec.CommandContext(context.WithoutCancel(s.t.Context()), "tmux", append([]string{"-S", s.socket}, args...)...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("tmux %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// text returns what an operator sees.
func (s *screen) text() string {
	s.t.Helper()
	return strings.TrimRight(s.tmux("capture-pane", "-p"), " \n")
}

// answer types a line.
func (s *screen) answer(line string) {
	s.t.Helper()
	s.tmux("send-keys", "-l", line)
	s.tmux("send-keys", "Enter")
}

// enter types a command on an empty screen.
func (s *screen) enter(command string) {
	s.t.Helper()
	s.answer("clear; " + command)
}

// advised returns the command that the screen advises to type, after the given words.
func (s *screen) advised(words string) string {
	s.t.Helper()
	found := regexp.MustCompile(regexp.QuoteMeta(words) + ` *(lockstep .+)`).FindStringSubmatch(s.text())
	if found == nil {
		s.t.Fatalf("the screen advises no command after %q:\n%s", words, s.text())
	}
	return found[1]
}
