package program

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// headSize is how many bytes of a program Linux reads to find its interpreter.
const headSize = 256

// These errors hold nothing of a file, because they also go into the replicated log.
var (
	errAbsent      = errors.New("no such file or directory: install the program")
	errDenied      = errors.New("permission denied: let the agent's user execute the file, on a file system without noexec")
	errIrregular   = errors.New("it is not a regular file: name the program itself")
	errEmpty       = errors.New("the file is empty: install the program again")
	errMark        = errors.New("the file begins with a byte order mark: save it as UTF-8 without one")
	errWide        = errors.New("the file is in UTF-16 or UTF-32: save it as UTF-8 without a byte order mark")
	errLineEnds    = errors.New("the #! line ends with a carriage return (CRLF): save the file with Unix line ends (LF)")
	errNoShebang   = errors.New("the file does not begin with #! and an interpreter: make its first line one like #!/bin/sh")
	errInterpreter = errors.New("the interpreter in the #! line is missing or not executable: install it, or give its full path")
	errNotInPath   = errors.New("env does not find the interpreter of the #! line in PATH: install it, or give its full path")
	errEnvWords    = errors.New("env takes the rest of the #! line as one name: write env -S")
	errShellWords  = errors.New("the shell takes the rest of the #! line as one option: put the options into a line that begins with set")
	errArguments   = errors.New("no such file, and a program gets no arguments: put the command into a script")
	errForeign     = errors.New("the file is neither a script in UTF-8 nor a binary for this machine: install one for linux/" + runtime.GOARCH)
	errLoader      = errors.New("the binary needs a dynamic loader that is missing: install a build for this distribution")
)

var (
	// takesCRLF matches the #! lines that work with Windows line ends.
	takesCRLF = regexp.MustCompile(`^(\S*/(perl|ruby)\S* +-|\S*/env +-S *(perl|ruby|python|node))[^\r]*\r$`)
	// shellWords matches the #! lines that give a shell several words, as in bash -euo pipefail.
	shellWords = regexp.MustCompile(`^\S*/(ba|da)?sh\s+-\S+\s+\S`)
	// envCommand finds the program in the argument of env, unless options or variables come first.
	envCommand = regexp.MustCompile(`^(-S\s*)?([\w/][\w/.+-]*)(\s|$)`)
)

// Startable returns the cause and the remedy if this process cannot start a program. It never runs
// the program. In doubt it returns nil, because no member gets a step that fails this check.
func Startable(path string) error {
	switch needs, err := diagnose(path); {
	case err == nil:
		return nil
	case needs != "":
		return fmt.Errorf("%q needs %q: %w", path, needs, err)
	default:
		return fmt.Errorf("%q: %w", path, err)
	}
}

// diagnose is [Startable] with an error that has no path. Needs is the interpreter that is missing, if any.
func diagnose(path string) (needs string, err error) {
	first, _, several := strings.Cut(path, " ")
	path, err = exec.LookPath(path)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return "", errDenied
	case errors.Is(err, unix.EISDIR):
		return "", errIrregular
	case err != nil && several && isExecutable(first):
		return "", errArguments
	case err != nil:
		return "", errAbsent
	}

	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return "", errIrregular
	}

	file, err := os.Open(path)
	if err != nil {
		return "", nil // a binary need not be readable
	}
	defer func() { _ = file.Close() }()

	switch head, err := io.ReadAll(io.LimitReader(file, headSize)); {
	case err != nil:
		return "", nil // the next read may succeed
	case registered(os.DirFS(formatsDir), path, head):
		return "", nil
	case bytes.HasPrefix(head, []byte(elf.ELFMAG)):
		return diagnoseBinary(file)
	case bytes.HasPrefix(head, []byte("#!")):
		line, _, _ := strings.Cut(string(head[2:]), "\n")
		return diagnoseScript(strings.Trim(line, " \t"))
	default:
		return "", diagnoseOther(head)
	}
}

func diagnoseOther(head []byte) error {
	switch {
	case len(head) == 0:
		return errEmpty
	case bytes.HasPrefix(head, []byte(byteOrderMark)):
		return errMark
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("\xfe\xff")):
		return errWide
	case slices.Contains(head, 0):
		return errForeign
	default:
		return errNoShebang
	}
}

// diagnoseScript splits what follows #! as Linux does: into an interpreter, and one argument.
func diagnoseScript(line string) (needs string, err error) {
	interpreter, argument, _ := strings.Cut(strings.ReplaceAll(line, "\t", " "), " ")
	switch {
	case strings.Contains(line, "\r") && !takesCRLF.MatchString(line):
		return "", errLineEnds
	case interpreter == "":
		return "", errNoShebang
	case !isExecutable(interpreter):
		return interpreter, errInterpreter
	case shellWords.MatchString(line):
		return "", errShellWords
	case filepath.Base(interpreter) == "env":
		return diagnoseEnv(strings.TrimSpace(argument))
	}
	return "", nil
}

func diagnoseEnv(argument string) (needs string, err error) {
	if argument == "" { // env would start the script again, without end
		return "", errNoShebang
	}
	found := envCommand.FindStringSubmatch(argument)
	if found == nil || os.Getenv("PATH") == "" { // env then has a PATH of its own
		return "", nil
	}
	splits, name := found[1] != "", found[2]
	if !splits && name != argument {
		return "", errEnvWords
	}
	if _, err := exec.LookPath(name); err != nil && !errors.Is(err, exec.ErrDot) {
		return name, errNotInPath
	}
	return "", nil
}

func diagnoseBinary(file io.ReaderAt) (needs string, err error) {
	binary, err := elf.NewFile(file)
	if err != nil {
		return "", nil //nolint:nilerr // Linux needs less of the file than this parser
	}
	native, known := map[string][]elf.Machine{"amd64": {elf.EM_X86_64, elf.EM_386}, "arm64": {elf.EM_AARCH64, elf.EM_ARM}}[runtime.GOARCH]
	if known && !slices.Contains(native, binary.Machine) {
		return "", errForeign
	}
	for _, segment := range binary.Progs {
		if segment.Type != elf.PT_INTERP {
			continue
		}
		name, err := io.ReadAll(io.LimitReader(segment.Open(), unix.PathMax))
		if loader := unix.ByteSliceToString(name); err == nil && !isExecutable(loader) {
			return loader, errLoader
		}
	}
	return "", nil
}

// isExecutable does not search PATH, because Linux does not.
func isExecutable(path string) bool {
	if !filepath.IsAbs(path) {
		path = "./" + path
	}
	_, err := exec.LookPath(path)
	return err == nil
}
