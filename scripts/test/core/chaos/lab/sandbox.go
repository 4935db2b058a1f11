package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// stageVariable is the environment variable that says which of a sandboxed run's three
// processes this one is.
const stageVariable = "LOCKSTEP_CHAOS_STAGE"

const (
	stageInit   = "init"
	stageWorker = "worker"
)

// lifelineFD is a pipe that the init process holds open. It closes when the outer process
// exits.
const lifelineFD = 3

// patience is how long a worker may clean up after SIGTERM.
const patience = 60 * time.Second

// Enter runs this program again in its own PID, mount and network namespaces. When the
// first process in the namespaces exits, the kernel kills all others and removes their
// mounts and networks, whatever happened to them.
//
// In the processes that only wait, Enter returns done and the exit code. In the worker it
// returns with done false, and the program continues. It fails if the machine does not
// allow namespaces.
func Enter() (done bool, code int, err error) {
	switch os.Getenv(stageVariable) {
	case stageWorker:
		return false, 0, nil
	case stageInit:
		return true, initProcess(), nil
	}
	code, err = outerProcess()
	if err != nil {
		return true, 0, fmt.Errorf("create namespaces: %w: run it as root, or allow user namespaces", err)
	}
	return true, code, nil
}

// again returns a command that runs this program with the same arguments, as another
// stage.
func again(stage string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...) //nolint:noctx // it stops on a signal, after cleaning up
	cmd.Args[0] = os.Args[0]
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), stageVariable+"="+stage)
	return cmd
}

// outerProcess creates the namespaces and waits. It returns an error if the machine does
// not allow them.
func outerProcess() (code int, err error) {
	held, lifeline, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	defer func() { _ = lifeline.Close() }() // the pipe only has to stay open until here
	cmd := again(stageInit)
	cmd.ExtraFiles = []*os.File{held}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWIPC}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= unix.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}}
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return 0, errors.Join(err, held.Close())
	}
	if err := held.Close(); err != nil {
		return 0, err
	}
	go forward(signals, cmd.Process)
	return exitCode(cmd.Wait()), nil
}

func forward(signals <-chan os.Signal, to *os.Process) {
	for s := range signals {
		_ = to.Signal(s) // an error means that the process has exited
	}
}

func exitCode(err error) int {
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return max(ended.ExitCode(), 1)
	}
	if err != nil {
		return 1
	}
	return 0
}

// initProcess is the first process in the namespaces. It reaps orphans, as init must. It
// exits with the worker, or after the outer process.
func initProcess() int {
	if err := privateMounts(); err != nil {
		fmt.Fprintln(os.Stderr, "chaos: sandbox:", err)
		return 1
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	worker := again(stageWorker)
	worker.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := worker.Start(); err != nil {
		fmt.Fprintln(os.Stderr, "chaos: sandbox:", err)
		return 1
	}
	go forward(signals, worker.Process)
	go watchLifeline(worker.Process)
	return reap(worker.Process.Pid)
}

// watchLifeline stops the worker after the outer process has exited, and kills everything
// if the worker does not stop. It then thaws all file systems, because a frozen one would
// survive.
func watchLifeline(worker *os.Process) {
	held := os.NewFile(lifelineFD, "lifeline")
	_, _ = held.Read(make([]byte, 1)) // returns when the other end closes
	_ = worker.Signal(syscall.SIGTERM)
	<-time.After(patience)
	thawAll()
	os.Exit(1)
}

func privateMounts() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("mount proc: %w", err)
	}
	return nil
}

// reap reaps all processes until the worker has exited, and returns the worker's exit
// code.
func reap(worker int) int {
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return 1
		case pid != worker:
			continue
		}
		thawAll() // a killed worker leaves stalled disks behind
		if status.Exited() {
			return status.ExitStatus()
		}
		return 1
	}
}
