//go:build ceph

package images

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// job is one call, with its connection.
type job struct {
	ceph.Call

	agent *ceph.Agent
	conn  *rados.Conn
	pool  *rados.IOContext
}

// Work is a [ceph.Worker].
func Work(ctx context.Context, call ceph.Call, agent *ceph.Agent) (volume []byte, err error) {
	j := &job{Call: call, agent: agent}
	if j.conn, err = rados.NewConnWithUser(call.Config.User); err != nil {
		return nil, err
	}
	defer j.conn.Shutdown()

	if err := j.connect(); err != nil {
		return nil, explain(err)
	}
	defer j.pool.Destroy()

	switch call.Verb {
	case ceph.Save:
		err = j.save(ctx)
	case ceph.Restore:
		err = j.restore(ctx)
	case ceph.Describe, ceph.Measure:
		volume, err = j.describe()
	case ceph.Delete:
		err = j.remove()
	case ceph.ReadDocument:
		return j.readDocument()
	case ceph.WriteDocument:
		return nil, j.writeDocument()
	case ceph.RemoveDocument:
		return nil, j.removeDocument()
	case ceph.ListDocuments:
		return j.listDocuments()
	default:
		err = errors.ErrUnsupported
	}
	if err != nil {
		return nil, explain(fmt.Errorf("%s backup %s: %w", call.Verb, call.Place.Owner, err))
	}
	return volume, nil
}

func (j *job) connect() (err error) {
	if err := j.conn.ReadConfigFile(j.Config.Conf); err != nil {
		return fmt.Errorf("read Ceph's configuration: %w", err)
	}

	timeout := strconv.Itoa(max(1, int(j.Patience.Seconds()/2)))
	options := map[string]string{"client_mount_timeout": timeout, "rados_mon_op_timeout": timeout, "rados_osd_op_timeout": timeout, "rbd_cache": "false"}
	if j.Config.Keyring != "" {
		options["keyring"] = j.Config.Keyring
	}
	for name, value := range options {
		if err := j.conn.SetConfigOption(name, value); err != nil {
			return fmt.Errorf("set %s: %w", name, err)
		}
	}

	if err := j.conn.Connect(); err != nil {
		return fmt.Errorf("connect to Ceph: %w", err)
	}
	if j.pool, err = j.conn.OpenIOContext(j.Config.Pool); err != nil {
		return fmt.Errorf("open pool %s: %w", j.Config.Pool, err)
	}
	return nil
}

type codedError interface {
	error
	ErrorCode() int
}

// is reports whether Ceph has failed with one of some numbers.
func is(err error, numbers ...syscall.Errno) bool {
	coded, ok := errors.AsType[codedError](err)
	return ok && slices.Contains(numbers, syscall.Errno(-coded.ErrorCode()))
}

// again marks an error as temporary. The agent chooses the pause before the retry.
func again(err error) error { return driverhost.RetryAfter(0, err) }

func explain(err error) error {
	switch {
	case is(err, syscall.ENOSPC, syscall.EDQUOT):
		return objects.ErrFull
	case is(err, syscall.EROFS, syscall.EBUSY, syscall.EAGAIN):
		return again(fmt.Errorf("another client uses the image: %w", err))
	case is(err, syscall.ETIMEDOUT, syscall.ESHUTDOWN):
		return again(err)
	}
	return err
}

// checkRoom asks whether the pool is full, because writes to a full pool just hang.
func (j *job) checkRoom() error {
	var pools []struct {
		Name  string `json:"pool_name"`
		Flags string `json:"flags_names"`
	}
	text, _, err := j.conn.MonCommand([]byte(`{"prefix": "osd pool ls", "detail": "detail", "format": "json"}`))
	if err == nil {
		err = json.Unmarshal(text, &pools)
	}
	if err != nil {
		return fmt.Errorf("list the pools: %w", err)
	}
	for _, p := range pools {
		if p.Name == j.Config.Pool && slices.Contains(strings.Split(p.Flags, ","), "full") {
			return objects.ErrFull
		}
	}
	return nil
}
