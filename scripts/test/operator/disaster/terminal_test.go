//go:build disaster

package disaster_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// screen is what an operator sees of a command. It answers the questions that the page
// answers.
type screen struct {
	step     step
	keyboard *os.File
	text     strings.Builder
}

// Write implements [io.Writer].
func (s *screen) Write(p []byte) (int, error) {
	s.text.Write(p)
	shown := s.text.String()
	if answer, ok := s.step.answer(shown[strings.LastIndexByte(shown, '\n')+1:]); ok {
		s.text.WriteString(answer + "\n") // the terminal echoes it
		if _, err := s.keyboard.WriteString(answer + "\n"); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// newTerminal returns both ends of a terminal, because some commands ask only there.
func newTerminal() (keyboard, input *os.File, err error) {
	keyboard, err = os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		return nil, nil, err
	}
	if err = unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0); err == nil {
		var number uint32
		if number, err = unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN); err == nil {
			input, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
		}
	}
	if err != nil {
		return nil, nil, errors.Join(err, keyboard.Close())
	}
	return keyboard, input, nil
}

// looks matches commands that change nothing.
var looks = regexp.MustCompile(`^lockstep (status|[a-z]+ (show|list)) ?`)

// follow types a command of a runbook, and checks that it prints what the page shows. As
// the page advises, it repeats a command that was refused, or that only looks.
func (d *deployment) follow(s step) {
	d.Helper()
	if s.node == "all" {
		for _, n := range d.Nodes {
			d.follow(step{n.Name, s.command, s.prints})
		}
		return
	}
	d.Await("the command prints what the runbook shows", func() error {
		code, out := d.enter(s)
		missing := s.missing(out)
		failed := code != 0 && !strings.Contains(strings.Join(s.prints, "\n"), "lockstep: ") // the page shows an error where there is one
		if missing == "" && !failed {
			return nil
		}
		problem := fmt.Errorf("%s$ %s\nexit code %d, does not print %q:\n%s", s.node, s.command, code, missing, out)
		if !looks.MatchString(s.command) && code != exitRefused && code != exitNoLeader {
			return devcluster.Hopeless(problem)
		}
		return problem
	})
}

// Exit codes of commands that have changed nothing.
const (
	exitRefused  = 3
	exitNoLeader = 6
)

// enter runs a command once. The test plays the service manager of the nodes. All nodes
// belong to the user that runs the test, so it needs no sudo.
func (d *deployment) enter(s step) (code int, out string) {
	d.Helper()
	command := strings.TrimPrefix(strings.TrimPrefix(s.command, "sudo "), "-u lockstep ")
	if s.node != "" {
		n := d.Node(s.node)
		switch command {
		case "systemctl start lockstep":
			d.Start(n)
			return 0, ""
		case "systemctl stop lockstep":
			d.Stop(n)
			return 0, ""
		case "systemctl reboot --force --force":
			d.reboot(n)
			return 0, ""
		}
		command = strings.NewReplacer("/etc/lockstep/lockstep.yaml", n.Config, "/var/lib/lockstep", n.Data, "-o lockstep -g lockstep ", "").Replace(command)
	}
	keyboard, input, err := newTerminal()
	d.Must(err)
	defer func() { _ = errors.Join(keyboard.Close(), input.Close()) }() // nothing is left in them
	ctx, cancel := context.WithTimeout(d.Context(), devcluster.Patience)
	defer cancel()
	seen := &screen{step: s, keyboard: keyboard}
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Env = append(os.Environ(), "LOCKSTEP_ADDR="+strings.Join(devcluster.APIs(d.Nodes), ","), "PATH="+filepath.Dir(*binary)+":"+os.Getenv("PATH"))
	cmd.Dir, cmd.Env = d.Dir, append(cmd.Env, d.Env...)
	cmd.WaitDelay = time.Second // a child of the shell may wait for an answer that the page lacks
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, seen, seen
	if err := cmd.Run(); err != nil {
		exit, ok := errors.AsType[*exec.ExitError](err)
		if !ok {
			d.Fatalf("%s: %v", s.command, err)
		}
		code = exit.ExitCode()
	}
	return code, seen.text.String()
}
