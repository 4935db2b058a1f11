//go:build ceph

// Command lockstep-driver-rbd is the storage driver for Ceph RBD. An agent starts it for
// the backends whose configuration names it, and for each call of a backup store in Ceph.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph/images"
	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

func main() { os.Exit(run()) }

func run() int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := serve(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "lockstep-driver-rbd:", err)
		return 1
	}
	return 0
}

func serve(ctx context.Context) error {
	if len(os.Args) == 2 && os.Args[1] == ceph.Subcommand {
		signal.Ignore(syscall.SIGPIPE) // without its agent, the program must still release the image's lock
		return ceph.Serve(ctx, os.Stdin, os.Stdout, images.Work)
	}
	return rbd.Serve(ctx)
}
