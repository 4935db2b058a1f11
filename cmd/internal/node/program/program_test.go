package program_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
)

// script returns a shell that reads its commands from the input.
func script(text string, output io.Writer) program.Command {
	return program.Command{Path: "/bin/sh", Input: []byte(text + "\n"), Output: output, Timeout: time.Hour}
}

// pipe's reader sees the end only when every process that has inherited the writer is dead.
func pipe(t *testing.T) (*bufio.Reader, *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err = errors.Join(err, r.SetReadDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return bufio.NewReader(r), w
}

func awaitDeath(t *testing.T, r io.Reader, w io.Closer) (printed string) {
	t.Helper()
	w.Close()
	rest, err := io.ReadAll(r)
	if err != nil {
		t.Errorf("a process lives on: %v", err)
	}
	return string(rest)
}

func TestErrorsHoldNeitherPathNorOutput(t *testing.T) {
	t.Parallel()
	slow := script("sleep 100", nil)
	slow.Timeout = time.Millisecond
	for want, cmd := range map[string]program.Command{
		"exit status 3":                        script("echo hunter2; echo hunter2 >&2; exit 3", nil),
		"the program has not ended within 1ms": slow,
		"start the program: no such file or directory: install the program": {Path: filepath.Join(t.TempDir(), "gone"), Timeout: time.Hour},
	} {
		if err := cmd.Run(t.Context()); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestChildrenEndWithTheProgram(t *testing.T) {
	t.Parallel()
	r, w := pipe(t)
	if err := script("sleep 100 & echo out; echo err >&2", w).Run(t.Context()); err != nil {
		t.Error(err)
	}
	if got := awaitDeath(t, r, w); got != "out\n" {
		t.Errorf("got %q", got)
	}
}

func TestChildrenMayStayInTheBackground(t *testing.T) {
	t.Parallel()
	r, w := pipe(t)
	dir := filepath.Join(t.TempDir(), "wait")
	cmd := script("mkdir "+dir+"; (while [ -d "+dir+" ]; do sleep 0.01; done; echo alive) &", w)
	cmd.Background = true
	if err := errors.Join(cmd.Run(t.Context()), os.Remove(dir)); err != nil {
		t.Fatal(err)
	}
	if got := awaitDeath(t, r, w); got != "alive\n" {
		t.Errorf("got %q", got)
	}
}

func TestChildrenEndWithTheContext(t *testing.T) {
	t.Parallel()
	r, w := pipe(t)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- script("sleep 100 & echo; wait", w).Run(ctx) }()
	_, err := r.ReadByte()
	cancel()
	if got := <-ended; err != nil || !errors.Is(got, context.Canceled) {
		t.Errorf("got %v and %v", got, err)
	}
	awaitDeath(t, r, w)
}

func TestChildrenEndWithAKilledAgent(t *testing.T) {
	t.Parallel()
	if os.Getenv("AGENT") != "" {
		tied := fmt.Sprintf(`[ $(($(sed -n 's/^flags://p' /proc/$$/fdinfo/32) & %d)) != 0 ]`, syscall.O_ASYNC)
		t.Fatal(script("until "+tied+"; do sleep 0.01; done; sleep 100 & kill -9 $PPID; wait", os.Stdout).Run(t.Context()))
	}
	r, w := pipe(t)
	agent := exec.CommandContext(t.Context(), os.Args[0], "-test.timeout=1m", "-test.run=^"+t.Name()+"$")
	agent.Env, agent.Stdout = append(os.Environ(), "AGENT=1"), w
	if err := agent.Run(); !strings.Contains(fmt.Sprint(err), "killed") {
		t.Errorf("the agent has ended with %v", err)
	}
	awaitDeath(t, r, w)
}
