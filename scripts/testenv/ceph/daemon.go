package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// host starts the daemons of all sites. The kernel ends a daemon with the thread that has
// started it, so one thread that lives as long as the program starts them all.
type host struct{ starts chan func() }

func newHost() *host {
	h := &host{starts: make(chan func())}
	go func() {
		runtime.LockOSThread()
		for start := range h.starts {
			start()
		}
	}()
	return h
}

func (h *host) start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	result := make(chan error)
	h.starts <- func() { result <- cmd.Start() }
	return <-result
}

// daemon is a running process of a site.
type daemon struct {
	kind    string
	cmd     *exec.Cmd
	started time.Time
	ended   chan struct{}
}

// start starts the daemon of a kind: mon, mgr, osd or mirror.
func (s *site) start(kind string) error {
	args := map[string][]string{
		"mon":    {"ceph-mon", "-i", "m"},
		"mgr":    {"ceph-mgr", "-i", "x"},
		"osd":    {"ceph-osd", "-i", "0"},
		"mirror": {"rbd-mirror", "--id", "mirror"},
	}[kind]
	log, err := os.OpenFile(s.path("log/"+kind+".out"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the daemon has its own
	args = append(args, "-f", "--conf", s.path("ceph.conf"), "--log-file", s.path("log/"+kind+".log"))
	cmd := exec.Command(args[0], args[1:]...)                        //nolint:noctx // a daemon ends when its site is killed
	cmd.Env = append(os.Environ(), "CEPH_CONF="+s.path("ceph.conf")) // the mirror daemon opens clients that know no option
	cmd.Stdout, cmd.Stderr = log, log
	if err := s.host.start(cmd); err != nil {
		return fmt.Errorf("site %s: %w", s.name, err)
	}
	if kind == "osd" || kind == "mirror" {
		// In production, these daemons have their own cores. Here the one worker of each competes with
		// thousands of client threads, and its watches would time out. Only root may raise a priority.
		const niceness = -10
		_ = syscall.Setpriority(syscall.PRIO_PGRP, cmd.Process.Pid, niceness)
	}
	d := &daemon{kind: kind, cmd: cmd, started: time.Now(), ended: make(chan struct{})}
	go func() {
		_ = cmd.Wait()
		close(d.ended)
	}()
	s.daemons = append(s.daemons, d)
	return nil
}

// watch calls do, and cancels it when a running daemon ends: Ceph's commands would wait for
// that daemon for minutes. The error then has the daemon's last words.
func (s *site) watch(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for _, d := range s.daemons {
		wg.Go(func() {
			select {
			case <-d.ended:
				cancel()
			case <-ctx.Done():
			}
		})
	}
	if err := do(ctx); err != nil {
		return errors.Join(err, s.deaths())
	}
	return nil
}

// deaths describes the daemons that have ended by themselves. It returns nil if all run.
func (s *site) deaths() error {
	var errs []error
	for _, d := range s.daemons {
		select {
		case <-d.ended:
			log := s.path("log/" + d.kind)
			errs = append(errs, fmt.Errorf("site %s: %s has ended: %v%s%s",
				s.name, d.cmd.Args[0], d.cmd.ProcessState, tail(log+".out"), tail(log+".log")))
		default:
		}
	}
	return errors.Join(errs...)
}

// tail returns the last lines of a file below a heading. An empty file gives no heading.
func tail(path string) string {
	const most = 20
	content, _ := os.ReadFile(path) // a daemon may end before it has a log
	text := strings.TrimSpace(string(content))
	if text == "" {
		return ""
	}
	lines := strings.Split(text, "\n")
	return fmt.Sprintf("\nthe end of %s:\n\t%s", path, strings.Join(lines[max(0, len(lines)-most):], "\n\t"))
}

// patience is how long a mirror daemon may take to end. One that hangs never does.
const patience = 5 * time.Second

// restartMirror replaces the mirror daemon. The one of Ceph 16 sometimes hangs after images
// have changed sides, and then copies no new ones.
func (s *site) restartMirror() error {
	i := slices.IndexFunc(s.daemons, func(d *daemon) bool { return d.kind == "mirror" })
	if i < 0 {
		return fmt.Errorf("site %s has no mirror daemon", s.name)
	}
	d := s.daemons[i]
	s.daemons = slices.Delete(s.daemons, i, i+1)
	_ = d.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-d.ended:
	case <-time.After(patience):
		_ = d.cmd.Process.Kill()
		<-d.ended
	}
	return s.start("mirror")
}

// signal stops, continues or kills the daemon of a kind.
func (s *site) signal(kind, action string) error {
	signal, ok := map[string]syscall.Signal{"stop": syscall.SIGSTOP, "continue": syscall.SIGCONT, "kill": syscall.SIGKILL}[action]
	if !ok {
		return fmt.Errorf("unknown request %q for a daemon: want stop, continue or kill", action)
	}
	i := slices.IndexFunc(s.daemons, func(d *daemon) bool { return d.kind == kind })
	if i < 0 {
		return fmt.Errorf("site %s has no daemon %q: want mon, mgr, osd or mirror of a site that runs", s.name, kind)
	}
	return s.daemons[i].cmd.Process.Signal(signal)
}

// kill ends all daemons of the site with SIGKILL, as a loss of power does.
func (s *site) kill() {
	for _, d := range s.daemons {
		_ = d.cmd.Process.Kill()
	}
	for _, d := range s.daemons {
		<-d.ended
	}
	s.daemons = nil
}
