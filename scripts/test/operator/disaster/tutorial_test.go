//go:build disaster

package disaster_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

const tutorialPage = "../../../../docs/tutorials/one-machine.md"

// tutorialCheck matches the commands that the reader repeats until they show the expected output.
var tutorialCheck = regexp.MustCompile(`^(lockstep status|lockstep protection|lockstep points list|head )`)

// The tutorial's terminal sessions run unchanged in one shell, and print what the page shows.
func TestTheTutorialWorksAsWritten(t *testing.T) {
	t.Parallel()
	var steps []step
	for _, section := range readSections(t, tutorialPage) {
		for _, block := range section.blocks {
			steps = append(steps, block...)
		}
	}
	if len(steps) == 0 {
		t.Fatalf("%s has no commands", tutorialPage)
	}

	// Distributions differ in their default umask, and agents reject files that others can write.
	for _, umask := range []string{"022", "002"} {
		sh := startShell(t)
		sh.follow(t, step{command: "umask " + umask + " && mkdir home && cd home"})
		for _, s := range steps {
			sh.follow(t, s)
		}
	}
}

// shell is a Bash process that keeps its variables and background jobs between commands.
type shell struct {
	input  io.Writer
	output *os.File
	lines  *bufio.Scanner
}

// startShell starts a shell in an empty directory. The shell and its jobs end with the test.
func startShell(t *testing.T) *shell {
	t.Helper()
	output, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	t.Cleanup(func() { _ = output.Close() })

	cmd := exec.CommandContext(t.Context(), "bash")
	cmd.Dir = devcluster.TestDir(t)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(*binary)+":"+os.Getenv("PATH"))
	cmd.Stdout = writer
	cmd.Stderr = writer
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // reports only that the shell was killed
	return &shell{input: input, output: output, lines: bufio.NewScanner(output)}
}

// follow runs a step and compares its output. As the tutorial advises, it retries checks and
// refused commands.
func (sh *shell) follow(t *testing.T, s step) {
	t.Helper()
	pace := devcluster.Pace{Every: 500 * time.Millisecond, For: devcluster.Patience}
	err := pace.Await(t.Context(), "the command prints what the tutorial shows", func() error {
		code, out, err := sh.run(s.command)
		if err != nil {
			return devcluster.Hopeless(err)
		}
		missing := s.missing(out)
		if code == 0 && missing == "" {
			return nil
		}
		problem := fmt.Errorf("exit code %d, missing line %q:\n%s", code, missing, out)
		if code == exitRefused || tutorialCheck.MatchString(s.command) {
			return problem
		}
		return devcluster.Hopeless(problem)
	})
	if err != nil {
		t.Fatalf("$ %s\n%v", s.command, err)
	}
}

// run executes one command line, and returns its exit code and output.
func (sh *shell) run(command string) (int, string, error) {
	const marker = "end-of-command:"
	if err := sh.output.SetReadDeadline(time.Now().Add(devcluster.Patience)); err != nil {
		return 0, "", err
	}
	if _, err := fmt.Fprintf(sh.input, "%s\necho %s$?\n", command, marker); err != nil {
		return 0, "", err
	}
	var out strings.Builder
	for sh.lines.Scan() {
		text, status, finished := strings.Cut(sh.lines.Text(), marker)
		out.WriteString(text + "\n")
		if finished {
			code, err := strconv.Atoi(status)
			return code, out.String(), err
		}
	}
	return 0, "", fmt.Errorf("the shell exited or timed out after printing:\n%s", &out)
}
