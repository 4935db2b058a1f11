// Peers compares Lockstep with etcd and with bare hashicorp/raft: the same work, on three
// processes each, in turns on one machine.
//
// It is a module of its own, so that Lockstep does not depend on etcd.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// valueSize is the size of every written value in bytes. Lockstep's text fields take 255.
const valueSize = 255

// A system is a deployment of three processes under test.
type system struct {
	name string
	ops  map[work]op // what it can do
	pids []int       // of its nodes
}

// A starter starts a system with its data in dir, and adds its processes to started.
type starter func(ctx context.Context, dir string, started *processes) (system, error)

func main() {
	if len(os.Args) > 1 && os.Args[1] == bareCommand {
		exit(bareNode(os.Args[2:], &table{values: map[string][]byte{}}))
	}
	if len(os.Args) > 1 && os.Args[1] == floorCommand {
		exit(bareNode(os.Args[2:], &floor{requests: map[[sha256.Size]byte]bool{}}))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	rounds := flag.Int("rounds", 5, "how often each measurement is repeated")
	each := flag.Duration("time", 2*time.Second, "length of one measurement")
	out := flag.String("out", "bin", "directory for peers.json and peers.md")
	lockstep := flag.String("lockstep", "bin/lockstep", "program to measure")
	etcd := flag.String("etcd", "bin/etcd", "program to compare with")
	only := flag.String("only", "", "measure only the rows whose names contain this text")
	flag.Parse()
	table := slices.DeleteFunc(rows(), func(r row) bool { return !strings.Contains(r.String(), *only) })
	var measured results
	idleRow, err := measured.compare(ctx, *rounds, *each, table, startEtcd(*etcd), startBare, startFloor, startLockstep(*lockstep))
	if err == nil {
		err = measured.write(*out, idleRow)
	}
	exit(err)
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// compare starts all systems, and measures them in turns.
func (all *results) compare(ctx context.Context, rounds int, each time.Duration, table []row, starters ...starter) (idleRow string, err error) {
	dir, err := os.MkdirTemp("", "lockstep-peers-")
	if err != nil {
		return "", err
	}
	var started processes
	defer func() {
		if err = errors.Join(err, started.end()); err == nil {
			err = os.RemoveAll(dir)
		}
	}()
	var systems []system
	for i, start := range starters {
		before := len(started)
		s, err := start(ctx, filepath.Join(dir, fmt.Sprint(i)), &started)
		if err != nil {
			return "", fmt.Errorf("%w (the logs are in %s)", err, dir)
		}
		s.pids = pidsOf(started[before:])
		systems = append(systems, s)
	}
	if idleRow, err = idle(ctx, systems); err != nil {
		return "", err
	}
	return idleRow, all.takeTurns(ctx, rounds, each, table, systems)
}

// takeTurns measures each row on each system once in a round. The order of the systems changes, so
// that none always meets the disk that a certain other one has left behind.
func (all *results) takeTurns(ctx context.Context, rounds int, each time.Duration, table []row, systems []system) error {
	order := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // every run takes the same turns
	for round := range rounds {
		for _, r := range table {
			order.Shuffle(len(systems), func(i, j int) { systems[i], systems[j] = systems[j], systems[i] })
			for _, s := range systems {
				do := s.ops[r.Work]
				if do == nil {
					continue
				}
				rate, err := measure(ctx, r.Clients, each, do)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", s.name, r, err)
				}
				all.add(r, s.name, rate)
				fmt.Printf("round %d of %d  %-45s %-10s %8.0f/s\n", round+1, rounds, r, s.name, rate)
			}
		}
	}
	return nil
}
