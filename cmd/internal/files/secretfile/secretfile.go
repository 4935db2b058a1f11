// Package secretfile reads and creates files that decide whom a node trusts: keys, tokens, policies
// and passwords. It rejects a file that another user of the machine could read, change or
// replace.
package secretfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
)

// maxLinks bounds the symbolic links on the way to a file, as Linux does.
const maxLinks = 40

// Read returns the content of a file. The file must belong to this process's user, with no
// access for others, or to root, whose group may also read it. Read checks every directory
// and symbolic link on the way, so that no other user can replace the file.
func Read(path string) ([]byte, error) {
	resolved, err := resolve(path)
	if errors.Is(err, fs.ErrNotExist) {
		// The link of a descriptor in /proc leads to a pipe or a socket, but not by a path.
		if info, missing := os.Stat(path); missing == nil && !info.Mode().IsRegular() {
			return nil, notRegular(path)
		}
	}
	if err != nil {
		return nil, err
	}

	// The checks use the open file, not its name, which could change meanwhile. O_NONBLOCK
	// keeps a pipe from blocking the open.
	f, err := os.OpenFile(resolved, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // reading leaves nothing to flush

	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if err := checkFile(resolved, info); err != nil {
		return nil, err
	}
	return userfile.ReadStream(f.Name(), f, userfile.MaxText)
}

// ReadText is [Read] for a file that holds one password or token. It returns the text in
// UTF-8, without a byte order mark and without final line ends.
func ReadText(path string) (string, error) {
	content, err := Read(path)
	if err != nil {
		return "", err
	}
	return text(path, content)
}

func text(path string, content []byte) (string, error) {
	content, err := userfile.UTF8(content)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if !utf8.Valid(content) { // JSON would change such bytes
		return "", fmt.Errorf("%s must hold text in UTF-8", path)
	}
	return strings.TrimRight(string(content), "\r\n"), nil
}

// Create writes a new file, and fails if the file exists. It removes a file that it
// cannot complete.
func Create(path string, content []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists already: this command never overwrites a file", path)
	}
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// resolve follows path one step at a time and returns it without symbolic links.
func resolve(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}

	at, steps, links := "/", split(path), 0
	var passed way
	for len(steps) > 0 {
		if err := passed.enter(at); err != nil {
			return "", err
		}

		next := filepath.Join(at, steps[0]) // for "..", this is the parent directory
		steps = steps[1:]
		target, err := linked(next)
		switch {
		case err != nil:
			return "", err
		case target == "":
			at = next
			continue
		case passed.shared != nil:
			return "", passed.shared
		case filepath.IsAbs(target):
			at = "/"
		}

		// Continue with the elements of the link's target.
		links++
		if links > maxLinks {
			return "", fmt.Errorf("%s: more than %d symbolic links", path, maxLinks)
		}
		steps = append(split(target), steps...)
	}
	return at, passed.shared
}

// linked returns the target of a symbolic link, or "" if path is not a link.
func linked(path string) (target string, err error) {
	info, err := os.Lstat(path)
	if missing, ok := errors.AsType[*fs.PathError](err); ok {
		missing.Op = "open"
	}
	if err != nil || info.Mode()&fs.ModeSymlink == 0 {
		return "", err
	}
	if err := checkOwner(path, info); err != nil {
		return "", err
	}
	return os.Readlink(path)
}

// split returns the elements of a path. Unlike filepath.Clean it keeps "..", which leads
// elsewhere after a symbolic link.
func split(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

// way remembers what the directories on the path to a file have shown.
//
// With umask 002, a user's group may write to all of the user's directories. That is tolerated
// above a directory that only its owner can enter. The group can move that one, but can neither
// change its content nor make another with the same owner.
type way struct {
	shared error // of a directory that its group may write to, until a private one follows
}

// enter rejects a directory in which another user could rename files. With the sticky
// bit, as in /tmp, users can rename only their own files.
func (w *way) enter(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", path)
	}
	if err := checkOwner(path, info); err != nil {
		return err
	}

	mode := info.Mode().Perm()
	if mode&0o077 == 0 {
		w.shared = nil
	}
	if info.Mode().Perm()&0o022 != 0 && info.Mode()&fs.ModeSticky == 0 { //mutant:loose-directory-of-a-secret
		w.shared = fmt.Errorf("other users may replace files in the directory %s, which has mode %04o: run 'chmod go-w %s'", path, mode, path)
		if mode&0o002 != 0 {
			return w.shared
		}
	}
	return nil
}

// checkFile rejects a file that another user may read or change.
func checkFile(path string, info fs.FileInfo) error {
	if !info.Mode().IsRegular() {
		return notRegular(path)
	}
	return checkAccess(path, info)
}

func notRegular(path string) error {
	return fmt.Errorf("%s is not a regular file: name a file with mode 600 that has the content", path)
}

func checkAccess(path string, info fs.FileInfo) error {
	if err := checkOwner(path, info); err != nil {
		return err
	}
	var loose fs.FileMode = 0o077
	if owner(info) != os.Geteuid() { // root owns it, and this user reads it through the file's group
		loose = 0o037
	}
	if info.Mode().Perm()&loose != 0 { //mutant:loose-secret-file
		return fmt.Errorf("other users may read or change %s, which has mode %04o: %s", path, info.Mode().Perm(), tighten(path, owner(info), os.Geteuid()))
	}
	return nil
}

// tighten returns how to keep a file from other users. Root may only be checking it for an
// agent that runs as another user, and could not read it with mode 600.
func tighten(path string, owner, user int) string {
	switch {
	case owner != user:
		return fmt.Sprintf("run 'chmod 640 %s'", path)
	case user == 0:
		return fmt.Sprintf("if root runs the agent, run 'chmod 600 %[1]s'; otherwise run 'chmod 640 %[1]s', and check it as the user that runs the agent", path)
	}
	return fmt.Sprintf("run 'chmod 600 %s'", path)
}

func checkOwner(path string, info fs.FileInfo) error {
	is, user := owner(info), os.Geteuid()
	switch {
	case is == 0 || is == user:
		return nil
	case user == 0:
		return fmt.Errorf("user %[1]d owns %[2]s, and root runs this process: if user %[1]d runs the agent, check it as that user", is, path)
	}
	return fmt.Errorf("user %d owns %s: must be user %d, which runs this process, or root", is, path, user)
}

// owner returns the user id of the owner. It returns -1 if the id is unknown, which fails
// every check.
func owner(info fs.FileInfo) int {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(stat.Uid)
	}
	return -1
}
