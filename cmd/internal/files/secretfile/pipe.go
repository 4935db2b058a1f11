package secretfile

import (
	"io/fs"
	"os"
	"regexp"
	"syscall"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
)

// descriptor matches the names of this process's open files, which no other user can replace.
var descriptor = regexp.MustCompile(`^(/dev/stdin|/(dev|proc/self)/fd/\d+)$`)

// ReadOnce is [Read] for a caller that never reads the file again. It also takes a pipe that
// the process has open, such as /dev/stdin, if its owner and mode would do for a file.
func ReadOnce(path string) ([]byte, error) {
	if !descriptor.MatchString(path) {
		return Read(path)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Type() != fs.ModeNamedPipe {
		return Read(path)
	}
	if checkAccess(path, info) != nil { // chmod cannot mend a pipe
		return nil, notRegular(path)
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the writer may have ended
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // reading leaves nothing to flush
	return userfile.ReadStream(f.Name(), f, userfile.MaxText)
}

// ReadTextOnce is [ReadText] for the files that [ReadOnce] takes.
func ReadTextOnce(path string) (string, error) {
	content, err := ReadOnce(path)
	if err != nil {
		return "", err
	}
	return text(path, content)
}
