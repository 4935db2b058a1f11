// Command lockstep fails over active/active volume services. It is both the agent that
// runs on every node and the client for operators.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
)

var version string // the linker may set it, in place of the version of the source

func main() { os.Exit(run()) }

func run() int {
	ctx, stop := interruptible(context.Background())
	defer stop()
	return cli.Main(ctx, cli.Process{Args: os.Args[1:], In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Release: version})
}

// impatience is how long after the first interrupt a second one ends the process at once.
// Programs such as timeout send the same signal twice, to the process and to its group. The
// second must not prevent an orderly end.
const impatience = time.Second

// interruptible returns a context that ends with the first interrupt.
func interruptible(parent context.Context) (ctx context.Context, stop context.CancelFunc) {
	ctx, stop = signal.NotifyContext(parent, os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(impatience, stop) })
	return ctx, stop
}
