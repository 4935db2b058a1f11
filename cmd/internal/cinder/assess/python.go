package assess

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
)

const (
	databaseReader = "read-cinder.py"
	cephReader     = "cephreader/rbdassess.py"

	maxErrorOutput = 2048 // bytes
	pipeCloseDelay = 5 * time.Second
)

// cephReaderFiles has [cephReader] and the modules that it imports, so that a Cinder host needs only this program.
//
//go:embed cephreader/rbdassess.py cephreader/rbdcls.py cephreader/rbdflaws.py cephreader/rbdlag.py
var cephReaderFiles embed.FS

// Python names the interpreter that runs Cinder. It has the libraries for Cinder's database and for Ceph.
type Python string

// ReadCinder reads the database that some configuration files or directories name. The dump passes
// through a pipe, so its secrets reach no disk.
func (p Python) ReadCinder(ctx context.Context, paths []string) (cloud *convert.Cloud, err error) {
	args := []string{"--pipe", "--output=-"}
	for _, path := range paths {
		flag := "--config-file="
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			flag = "--config-dir="
		}
		args = append(args, flag+path)
	}
	err = p.runScript(ctx, databaseReader, args, nil, func(output io.Reader) (err error) {
		cloud, err = convert.Read(output, nil)
		return err
	})
	return cloud, err
}

// runScript runs an embedded program. If that fails, the error is the last line of its standard error.
func (p Python) runScript(ctx context.Context, name string, args []string, input []byte, read func(io.Reader) error) error {
	dir, err := os.MkdirTemp("", "lockstep-assess")
	if err != nil {
		return fmt.Errorf("unpack %s: %w: set TMPDIR to a writable directory", name, err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // it has only programs
	if err := unpackScripts(dir); err != nil {
		return fmt.Errorf("unpack %s: %w", name, err)
	}

	var stderr tailBuffer
	cmd := exec.CommandContext(ctx, string(p), append([]string{"-B", filepath.Join(dir, name)}, args...)...)
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &stderr
	cmd.WaitDelay = pipeCloseDelay
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("%w: pass --python with the Python that runs Cinder", err)
	}
	stop := context.AfterFunc(ctx, func() { _ = output.Close() }) // the child of a wrapper may keep the pipe open
	defer stop()

	errRead := read(output)
	_, _ = io.Copy(io.Discard, output) // or the program would wait for a reader that has given up
	if err := cmd.Wait(); err != nil {
		silent := fmt.Sprintf("%s %s: %v: check --python", p, name, err)
		return cmp.Or(context.Cause(ctx), errors.New(cmp.Or(stderr.lastLine(), silent)))
	}
	return errRead
}

func unpackScripts(dir string) error {
	if err := os.CopyFS(dir, cephReaderFiles); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, databaseReader), []byte(dump.Script()), 0o600)
}

// tailBuffer keeps the end of what is written to it.
type tailBuffer []byte

// Write implements [io.Writer].
func (b *tailBuffer) Write(p []byte) (int, error) {
	*b = append(*b, p...)
	*b = (*b)[max(0, len(*b)-maxErrorOutput):]
	return len(p), nil
}

func (b *tailBuffer) lastLine() string {
	text := strings.TrimSpace(string(*b))
	return text[strings.LastIndexByte(text, '\n')+1:]
}
