//go:build ceph

package rbd_test

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// serverEnv makes the test binary a server that writes to an image. It holds the directory
// of the site, and the arguments are POOL/IMAGE and the pause between writes.
const serverEnv = "LOCKSTEP_TEST_SERVER"

// server is a client that has an image open all the time, and keeps writing to it. It is a
// process of its own, so that it ends with its connection, and librbd can harm only it.
type server struct {
	cmd   *exec.Cmd
	ended chan struct{}

	mu     sync.Mutex
	writes []time.Time // when each acknowledged write began
}

// server starts one, and waits for its first write.
func (l *lab) server(site string, v driverhost.Volume) *server {
	l.Helper()
	return l.serverWithPace(site, v, 10*time.Millisecond) // a faster one would keep a small machine from the failover
}

func (l *lab) serverWithPace(site string, v driverhost.Volume, pace time.Duration) *server {
	l.Helper()
	cmd := exec.CommandContext(l.Context(), os.Args[0], poolOf(v)+"/"+imageName(v), pace.String())
	cmd.Env, cmd.Stderr = append(os.Environ(), serverEnv+"="+filepath.Join(l.dir, site)), os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		l.Fatal(err)
	}
	s := &server{cmd: cmd, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if begin, err := strconv.ParseInt(lines.Text(), 10, 64); err == nil {
				s.mu.Lock()
				s.writes = append(s.writes, time.Unix(0, begin))
				s.mu.Unlock()
			}
		}
		l.Logf("server at %s: %v", site, cmd.Wait())
	}()
	l.Cleanup(func() { <-s.ended })
	l.eventually(time.Minute, "server writes", func() error {
		if s.since(time.Time{}) == 0 {
			return errors.New("no write was acknowledged")
		}
		return nil
	})
	return s
}

// keepWriting writes behind what the tests write and compare, until a write fails. It prints
// when each acknowledged write began.
func keepWriting(site, path, paceText string) error {
	pace, err := time.ParseDuration(paceText)
	if err != nil {
		return err
	}
	conn, _, err := connect(site)
	if err != nil {
		return err
	}
	pool, name, _ := strings.Cut(path, "/")
	io, err := conn.OpenIOContext(pool)
	if err != nil {
		return err
	}
	image, err := ceph.OpenImage(io, name, ceph.NoSnapshot)
	if err != nil {
		return err
	}
	for {
		time.Sleep(pace)
		begin := time.Now()
		if _, err := image.WriteAt([]byte(begin.String()), 2*written); err != nil {
			return err
		}
		if err := image.Flush(); err != nil { // a cache may have acknowledged the write
			return err
		}
		fmt.Println(begin.UnixNano())
	}
}

// cutOff returns an error until a write of the server has failed. A crash does not count.
func (s *server) cutOff() error {
	select {
	case <-s.ended:
		if s.cmd.ProcessState.ExitCode() != 1 {
			return fmt.Errorf("it has ended with %v", s.cmd.ProcessState)
		}
		return nil
	default:
		return fmt.Errorf("it has written %d times", s.since(time.Time{}))
	}
}

// since counts the writes that began after a time and were acknowledged.
func (s *server) since(t time.Time) (count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, begin := range s.writes {
		if begin.After(t) {
			count++
		}
	}
	return count
}
