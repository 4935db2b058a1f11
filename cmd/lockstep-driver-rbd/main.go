//go:build ceph

// Command lockstep-driver-rbd is the storage driver for Ceph RBD. An agent starts it for
// the backends whose configuration names it or rbddriver.py,
// and for each call of a backup store in Ceph.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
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
	switch strings.Join(os.Args[1:], " ") {
	case ceph.Subcommand:
		signal.Ignore(syscall.SIGPIPE) // without its agent, the program must still release the image's lock
		return ceph.Serve(ctx, os.Stdin, os.Stdout, images.Work)
	case "cinder-options": // from rbddriver.py
		return rbd.Serve(ctx, rbd.ParseCinderConfig)
	case "cinder-options --check": // earlier releases fail here, so rbddriver.py can tell them apart
		return nil
	default:
		return rbd.Serve(ctx, rbd.ParseConfig)
	}
}
