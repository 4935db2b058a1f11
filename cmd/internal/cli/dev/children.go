package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// children are the running node processes. Each leads its own process group. An interrupt
// from the terminal therefore reaches only the parent, which then ends the nodes in order.
type children struct {
	out  io.Writer
	died chan string // name of the first process that ended unexpectedly

	mu      sync.Mutex
	running map[string]*exec.Cmd
	ending  bool
	wg      sync.WaitGroup
}

func newChildren(out io.Writer) *children {
	return &children{out: out, died: make(chan string, 1), running: map[string]*exec.Cmd{}}
}

// start starts a node. It runs until it exits or the caller calls end.
func (c *children) start(ctx context.Context, n *node) (err error) {
	log, err := os.OpenFile(n.log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }() // the child has its own descriptor
	cmd := exec.CommandContext(context.WithoutCancel(ctx), n.Argv[0], n.Argv[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	c.mu.Lock()
	c.running[n.Name] = cmd
	c.mu.Unlock()
	c.wg.Go(func() { c.reap(n, cmd) })
	return nil
}

// reap waits for a child to exit, and reports an exit that was not requested.
func (c *children) reap(n *node, cmd *exec.Cmd) {
	err := cmd.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.running, n.Name)
	if c.ending {
		return
	}
	how := "exit code 0"
	if err != nil {
		how = err.Error()
	}
	fmt.Fprintf(c.out, "%s (pid %d) has ended: %s; its log is %s\n", n.Name, cmd.Process.Pid, how, n.log)
	select {
	case c.died <- n.Name:
	default:
	}
}

func (c *children) pid(name string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cmd, ok := c.running[name]; ok {
		return cmd.Process.Pid
	}
	return 0
}

// patience is how long children may take to exit after SIGTERM.
const patience = 15 * time.Second

// end stops all children: first with SIGTERM, and after patience with SIGKILL.
func (c *children) end() {
	c.signal(syscall.SIGTERM)
	timer := time.AfterFunc(patience, func() { c.signal(syscall.SIGKILL) })
	defer timer.Stop()
	c.wg.Wait()
}

func (c *children) signal(s syscall.Signal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ending = true
	for _, cmd := range c.running {
		// The only possible error is that the process has exited.
		_ = syscall.Kill(-cmd.Process.Pid, s)
	}
}
