package verify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// Lab is the path of a program that does what the driver contract has no calls for. Its
// first argument says what to do:
//
//	down SITE      make a site unreachable, as if its storage had lost power
//	up SITE        end that
//	write          write standard input to the start of a volume, as a server would
//	read BYTES     print the start of a volume
//	size           print the size of a volume in bytes
//
// The environment variable LOCKSTEP_CONNECTION has the connection info of the volume. The
// last three are needed only for volumes that are not files or devices of this machine.
//
// More checks are made for a program that asks for them:
//
//	extras          print some of the words close, damage and groups
//	close SITE ID   make a volume refuse writes, as an administrator of the storage would
//	damage SITE ID  change the first bytes of a volume's replica, as a bad disk would
//
// The word groups allows a failover of a replication group.
//
// Without a program, the checks that need it are skipped.
type Lab string

func (l Lab) run(ctx context.Context, connection json.RawMessage, in []byte, args ...string) ([]byte, error) {
	if l == "" {
		return nil, skip("%s needs a lab program", args[0])
	}
	cmd := exec.CommandContext(ctx, string(l), args...)
	cmd.Env = append(os.Environ(), "LOCKSTEP_CONNECTION="+string(connection))
	cmd.Stdin = bytes.NewReader(in)
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(failed.Stderr))
	}
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", l, strings.Join(args, " "), err)
	}
	return out, nil
}

// offers reports whether the program has an extra. One that fails does not know the question.
func (l Lab) offers(ctx context.Context, extra string) bool {
	out, err := l.run(ctx, nil, nil, "extras")
	return err == nil && slices.Contains(strings.Fields(string(out)), extra)
}

// local returns the path of a volume that is a file or a device of this machine, and
// otherwise an empty string.
func local(connection json.RawMessage) (path string, err error) {
	var info struct {
		Type string `json:"driver_volume_type"`
		Data struct {
			Path string `json:"device_path"`
		} `json:"data"`
	}
	if err := json.Unmarshal(connection, &info); err != nil {
		return "", errors.New("the connection info is not a JSON object in Cinder's form")
	}
	if info.Type != "local" {
		return "", nil
	}
	return info.Data.Path, nil
}

func (l Lab) write(ctx context.Context, connection json.RawMessage, data []byte) error {
	path, err := local(connection)
	if path == "" && err == nil {
		_, err = l.run(ctx, connection, data, "write")
	}
	if path == "" || err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	return errors.Join(err, f.Sync(), f.Close())
}

func (l Lab) read(ctx context.Context, connection json.RawMessage, size int) ([]byte, error) {
	path, err := local(connection)
	if path == "" && err == nil {
		return l.run(ctx, connection, nil, "read", strconv.Itoa(size))
	}
	if err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	data := make([]byte, size)
	_, err = io.ReadFull(f, data)
	return data, errors.Join(err, f.Close())
}

func (l Lab) size(ctx context.Context, connection json.RawMessage) (int64, error) {
	path, err := local(connection)
	if err != nil {
		return 0, err
	}
	if path == "" {
		out, err := l.run(ctx, connection, nil, "size")
		if err != nil {
			return 0, err
		}
		return strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	}
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	size, err := f.Seek(0, io.SeekEnd)
	return size, errors.Join(err, f.Close())
}

// interrupt makes a site unreachable until the caller calls restore.
func (l Lab) interrupt(ctx context.Context, site string) (restore func() error, err error) {
	if _, err := l.run(ctx, nil, nil, "down", site); err != nil {
		return nil, err
	}
	return func() error {
		_, err := l.run(context.WithoutCancel(ctx), nil, nil, "up", site)
		return err
	}, nil
}
