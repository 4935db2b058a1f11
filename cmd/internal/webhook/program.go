package webhook

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"syscall"
)

// runProgram passes an event to a program on its standard input, and returns nil if the program
// has succeeded. It drops what the program prints, which may hold secrets.
func runProgram(ctx context.Context, path string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path)
	cmd.Stdin = bytes.NewReader(body)
	// A script's children must end with it, or they could overtake the next event.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = answerTimeout
	switch err := cmd.Run(); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s has not ended within %v", path, answerTimeout)
	default:
		return fmt.Errorf("%s: %w", path, err)
	}
}
