package agent

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
)

// reportEvery is how often systemd learns how the node is, unless its watchdog asks for
// more.
const reportEvery = 5 * time.Second

// systemd reports the node's status to the service manager, as sd_notify(3) describes.
type systemd struct {
	socket string // empty if another program started this one
	every  time.Duration
	ready  func() error // why the node should get no requests
	logger hclog.Logger
}

// newSystemd reads the variables that systemd sets for a service of Type=notify.
func newSystemd(ready func() error, logger hclog.Logger) *systemd {
	s := &systemd{socket: os.Getenv("NOTIFY_SOCKET"), every: reportEvery, ready: ready, logger: logger.Named("systemd")}
	if limit, err := strconv.ParseInt(os.Getenv("WATCHDOG_USEC"), 10, 64); err == nil && limit > 0 {
		s.every = min(s.every, time.Duration(limit)*time.Microsecond/3)
	}
	return s
}

// run reports until ctx ends. The service counts as started at once, also without a leader:
// the first of three nodes would otherwise wait for the others until systemd ends it.
//
// Each report asks the node for its state. If the node cannot answer because it hangs, the
// reports stop, and the watchdog restarts it.
func (s *systemd) run(ctx context.Context) error {
	if s.socket == "" {
		<-ctx.Done()
		return nil
	}

	tick := time.NewTicker(s.every)
	defer tick.Stop()
	for failed := false; ; {
		status := "ready"
		if err := s.ready(); err != nil {
			status = "not ready: " + strings.ReplaceAll(err.Error(), "\n", " ") // a line is a variable
		}

		err := s.send(ctx, "READY=1\nWATCHDOG=1\nSTATUS="+status)
		if err != nil && !failed {
			s.logger.Warn("report failed", "error", err)
		}
		failed = err != nil

		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// send makes one report. Its deadline does not shrink with the watchdog's interval, because a
// late report is better than a dropped one.
func (s *systemd) send(ctx context.Context, state string) error {
	dialer := net.Dialer{Timeout: reportEvery}
	conn, err := dialer.DialContext(ctx, "unixgram", s.socket)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetWriteDeadline(time.Now().Add(reportEvery)); err != nil {
		return fmt.Errorf("send: %w", err)
	}
	if _, err := conn.Write([]byte(state)); err != nil {
		return fmt.Errorf("send: %w", err)
	}
	return nil
}
