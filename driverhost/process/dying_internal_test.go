package process

import (
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

// The agent must notice a kill by the kernel's timer, even if the process does not go away.
func TestKilledProcessIsSeenBeforeItIsGone(t *testing.T) {
	t.Parallel()
	c := &child{cmd: exec.CommandContext(t.Context(), "sleep", "3600")}
	must(t, c.cmd.Start())
	defer func() { _ = c.cmd.Wait() }() // it was killed
	if c.dying() {
		t.Error("a running process is dying")
	}
	must(t, c.cmd.Process.Signal(unix.SIGKILL))
	if !c.dying() {
		t.Error("a killed process is not dying")
	}
}
