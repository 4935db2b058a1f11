package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
)

// Node is one agent with its disk and its place in the network.
type Node struct {
	ID   int // from 1
	Name string
	Dir  string
	Disk *Disk

	argv    []string
	network *Network

	mu      sync.Mutex
	process *process // nil before the first start
	wanted  bool     // the supervisor keeps it running
	exits   []evidence.Exit
	started int
}

// process is one run of an agent.
type process struct {
	cmd    *exec.Cmd
	ended  chan struct{} // closed when the process has exited
	killed bool          // the lab killed it
	logged int64         // size of the log before its start
}

// Config returns the path of the node's configuration.
func (n *Node) Config() string { return filepath.Join(n.Dir, "lockstep.yaml") }

// Log returns the path of the node's log.
func (n *Node) Log() string { return filepath.Join(n.Dir, "log") }

// longestEnd is how long a killed process may take to exit.
const longestEnd = 30 * time.Second

// Start starts the agent unless it is running. It first waits for a previous process to
// exit. Like a service supervisor, it restarts the agent after an unexpected exit.
func (n *Node) Start(ctx context.Context) error {
	n.mu.Lock()
	before := n.process
	n.wanted = true
	runs := before != nil && before.running() && !before.killed
	n.mu.Unlock()
	if runs {
		return nil
	}
	if err := n.awaitEndOf(ctx, before); err != nil {
		return err
	}
	return n.launch(context.WithoutCancel(ctx))
}

func (n *Node) launch(ctx context.Context) (err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.wanted || n.process != nil && n.process.running() {
		return nil
	}
	log, err := os.OpenFile(n.Log(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }() // the process has its own descriptor
	before, err := log.Stat()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, n.argv[0], n.argv[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	// Wait returns soon after the agent's exit. Later output from its drivers is lost.
	cmd.WaitDelay = time.Second
	if err := n.network.Start(n.ID, cmd); err != nil {
		return err
	}
	p := &process{cmd: cmd, ended: make(chan struct{}), logged: before.Size()}
	n.process = p
	n.started++
	go n.watch(ctx, p)
	return nil
}

func (p *process) running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// restartPause is the supervisor's pause before it restarts an agent.
const restartPause = 500 * time.Millisecond

// watch waits for a process to exit, and restarts the agent if the exit was unexpected.
func (n *Node) watch(ctx context.Context, p *process) {
	_ = p.cmd.Wait() // ProcessState says how it has ended
	n.mu.Lock()
	unasked := !p.killed
	if unasked {
		state := p.cmd.ProcessState
		n.exits = append(n.exits, evidence.Exit{
			Node: n.ID, At: evidence.Now(), Code: state.ExitCode(), Status: state.String(), Log: n.lastLines(p),
		})
	}
	n.mu.Unlock()
	close(p.ended)
	if !unasked {
		return
	}
	<-time.After(restartPause)
	_ = n.launch(ctx) // after an error, the node visibly stays down
}

// lastLines returns the end of what a process has logged.
func (n *Node) lastLines(p *process) []string {
	const most = 10
	text, err := os.ReadFile(n.Log())
	if err != nil {
		return []string{err.Error()}
	}
	text = text[min(p.logged, int64(len(text))):]
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return slices.Clone(lines[max(0, len(lines)-most):])
}

// Kill ends the agent with SIGKILL and does not restart it. A process that uses a stalled
// disk exits only after the stall.
func (n *Node) Kill() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.wanted = false
	if n.process == nil || !n.process.running() {
		return
	}
	n.process.killed = true
	_ = n.process.cmd.Process.Kill() // an error means that the process has exited
}

// AwaitEnd waits for a killed agent to exit.
func (n *Node) AwaitEnd(ctx context.Context) error {
	n.mu.Lock()
	p := n.process
	n.mu.Unlock()
	return n.awaitEndOf(ctx, p)
}

func (n *Node) awaitEndOf(ctx context.Context, p *process) error {
	if p == nil {
		return nil
	}
	select {
	case <-p.ended:
		return nil
	case <-time.After(longestEnd):
		return fmt.Errorf("%s: the process has not ended", n.Name)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// PID returns the process id of the agent, or 0.
func (n *Node) PID() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil || !n.process.running() {
		return 0
	}
	return n.process.cmd.Process.Pid
}

// Starts returns how often the agent was started.
func (n *Node) Starts() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.started
}

// Exits returns the unexpected exits of the agent.
func (n *Node) Exits() []evidence.Exit {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.exits)
}

// Part is a part of a node that can get its own signal.
type Part int

// The parts of a node.
const (
	Agent Part = 1 << iota
	Drivers
)

// Signal sends a signal to parts of the node, and returns the number of processes that got
// it.
func (n *Node) Signal(s syscall.Signal, parts Part) int {
	pid := n.PID()
	if pid == 0 {
		return 0
	}
	var to []int
	if parts&Drivers != 0 {
		to = Children(pid)
	}
	if parts&Agent != 0 {
		to = append(to, pid)
	}
	sent := 0
	for _, p := range to {
		if syscall.Kill(p, s) == nil {
			sent++
		}
	}
	return sent
}

// Drivers returns the driver processes of the agent.
func (n *Node) Drivers() []int {
	if pid := n.PID(); pid != 0 {
		return Children(pid)
	}
	return nil
}

// Children returns the child processes of a process.
func Children(pid int) (children []int) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		return nil
	}
	for _, path := range threads {
		list, err := os.ReadFile(path)
		if err != nil {
			continue // the thread has exited
		}
		for text := range strings.FieldsSeq(string(list)) {
			if child, err := strconv.Atoi(text); err == nil {
				children = append(children, child)
			}
		}
	}
	return children
}
