package webhook

import (
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
)

// runProgram passes an event to a program on its standard input, and returns nil if the program
// has succeeded. It drops what the program prints, which may hold secrets.
func runProgram(ctx context.Context, path string, body []byte) error {
	cmd := program.Command{Path: path, Input: body, Timeout: answerTimeout, Background: true}
	if err := cmd.Run(ctx); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
