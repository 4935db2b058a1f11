package program

import (
	"os"

	"golang.org/x/sys/unix"
)

// tetherDescriptor is above the descriptors that shell scripts use for themselves.
const tetherDescriptor = 32

// tether is a pipe by which the kernel kills a process group when this process dies. The group
// inherits one end, and only this process has the other.
type tether struct{ theirs, ours *os.File }

func newTether() (t tether, err error) {
	t.theirs, t.ours, err = os.Pipe()
	return t, err
}

// files returns the descriptors of a program, from 3 on.
func (t tether) files() []*os.File { return append(make([]*os.File, tetherDescriptor-3), t.theirs) }

func (t tether) tie(group int) error {
	fd := t.theirs.Fd()
	for _, set := range [][2]int{{unix.F_SETOWN, -group}, {unix.F_SETSIG, int(unix.SIGKILL)}, {unix.F_SETFL, unix.O_ASYNC}} {
		if _, err := unix.FcntlInt(fd, set[0], set[1]); err != nil {
			return err
		}
	}
	return nil
}

// release closes the pipe, and kills no process. The pipe has no data to lose.
func (t tether) release() {
	_, _ = unix.FcntlInt(t.theirs.Fd(), unix.F_SETFL, 0)
	_, _ = t.theirs.Close(), t.ours.Close()
}
