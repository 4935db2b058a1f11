package term

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// The exit codes. Scripts depend on them: never change the meaning of one.
const (
	ExitDone     = 0 // the request succeeded, or was accepted
	ExitError    = 1 // the request failed, or no node answered
	ExitUsage    = 2 // the command line is invalid
	ExitRefused  = 3 // a node rejected the request, and nothing changed
	ExitPartly   = 4 // the failover is done, but a live member, a volume or a server did not follow, or a later step failed
	ExitRunning  = 5 // the operation was still running at the timeout, or when the nodes stopped answering
	ExitNoLeader = 6 // the deployment has no leader, or the node that answered cannot reach it
	ExitDisk     = 7 // agent: the disk under the data directory hangs, fails or is full
	ExitData     = 8 // a data directory or a state backup is unusable as it is, or the other nodes reject this node
	ExitFragile  = 9 // the deployment would not survive the simulated loss

	ExitUnprotected = 10 // a volume or a server is not protected
	ExitUnchecked   = 11 // none is known to be unprotected, but some could not be checked
)

const exitCodes = `  0  done, or accepted when --wait is not given
  1  it failed, or no node answers
  2  the command line is wrong, or a confirmation is missing
  3  refused: nothing has changed
  4  the failover is done, but a live member, a volume or an instance did not fail over, or a later step failed; or a rescue or store restore is incomplete
  5  still running when the time was up or the nodes stopped answering; it continues without this command
  6  no leader: fewer than a majority of the voters are up, or the node that answers does not reach them
  7  agent: the disk under the data directory hangs, fails or is full; fix the disk, then start the agent again
  8  a data directory or a state backup cannot be used as it is, or the other nodes refuse the agent; the message says what to do
  9  quorum simulate, node restartable: the loss or the restart would stop something
 10  protection, assess: a volume or an instance is not protected
 11  protection, assess: none is known to be unprotected, but some are unknown
`

// ExitCodesTopic returns the help topic that lists the exit codes.
func ExitCodesTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "exit-codes",
		Short: "Explain the exit codes",
		Long:  "Exit codes of all commands:\n\n" + exitCodes,
	}
}

// ExitForVerdict returns the error that ends a command with a verdict on protection. It is nil for [client.Protected].
func ExitForVerdict(verdict string) error {
	switch verdict {
	case client.Protected:
		return nil
	case client.Unprotected:
		return Exit(ExitUnprotected, errors.New("not everything is protected"))
	}
	return Exit(ExitUnchecked, errors.New("not everything could be checked"))
}

// exitError is an error with its own exit code.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }

func (e *exitError) Unwrap() error { return e.err }

// Exit gives an error an exit code.
func Exit(code int, err error) error { return &exitError{code: code, err: err} }

// Usage returns an error about the command line.
func Usage(format string, args ...any) error {
	return Exit(ExitUsage, fmt.Errorf(format, args...))
}

// ExitCode returns the exit code for err.
func ExitCode(err error) int {
	if own, ok := errors.AsType[*exitError](err); ok {
		return own.code
	}

	refused, ok := errors.AsType[*client.Error](err)
	_, disk := errors.AsType[*raftnode.DiskError](err)
	_, data := errors.AsType[*raftnode.DataError](err)

	switch {
	case disk:
		return ExitDisk
	case data, errors.Is(err, snapshotfile.ErrUnreadable), errors.Is(err, audit.ErrNewer):
		return ExitData
	case !ok:
		return ExitError
	case refused.Temporary():
		return ExitNoLeader
	case refused.Status < http.StatusInternalServerError, refused.Code == client.CodeMoving:
		return ExitRefused
	default:
		return ExitError
	}
}
