package host

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

const (
	// maxOutput bounds what the guard keeps of each output of a program.
	maxOutput = 16 << 20
	// pipeTimeout is how long the children of a program may keep its output open after it has ended.
	pipeTimeout = 200 * time.Millisecond
)

// runCommand kills the program when ctx ends, and then returns the output so far with the error of ctx.
func runCommand(ctx context.Context, stdin string, command []string) (stdout, stderr string, err error) {
	var output, errorOutput boundedText
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "LC_ALL=C") // virsh translates states
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stdout = &output
	cmd.Stderr = &errorOutput
	cmd.WaitDelay = pipeTimeout
	if err = cmd.Run(); err != nil {
		err = fmt.Errorf("%s: %w", command[0], cmp.Or(ctx.Err(), err))
	}
	stderr = errorOutput.text.String()
	if err != nil && stderr != "" {
		err = fmt.Errorf("%w: %s", err, summary(stderr))
	}
	return output.text.String(), stderr, err
}

// summary leaves room for the next step in a report of 255 characters.
func summary(stderr string) string {
	return fmt.Sprintf("%.140s", strings.Join(strings.Fields(stderr), " "))
}

// boundedText drops what exceeds [maxOutput].
type boundedText struct{ text strings.Builder }

func (b *boundedText) Write(p []byte) (int, error) {
	b.text.Write(p[:min(len(p), maxOutput-b.text.Len())])
	return len(p), nil
}
