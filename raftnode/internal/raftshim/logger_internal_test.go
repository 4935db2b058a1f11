package raftshim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// The log must mention a peer that is down once, and then once a minute. Other lines must
// pass unchanged.
func TestRaftRepeatsItselfRarely(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := NewLogger(hclog.New(&hclog.LoggerOptions{Output: &out}))
		for range 4 * 150 {
			l.Error("failed to heartbeat to", "peer", "node3", "error", errors.New("refused"))
			l.Warn("failed to contact", "server-id", "node3", "time", time.Second)
			time.Sleep(time.Second / 4)
		}
		for _, line := range []string{"failed to heartbeat to", "failed to contact"} {
			if got := strings.Count(out.String(), line); got != 3 {
				t.Errorf("%q is told %d times in 150 s", line, got)
			}
		}
		if got := strings.Count(out.String(), "times_since_the_last_line=240"); got != 4 {
			t.Errorf("the count of omitted lines appears %d times:\n%s", got, &out)
		}
		out.Reset()
		l.Error("failed to heartbeat to", "peer", "node4", "error", errors.New("refused"))
		for range 3 {
			l.Warn("no known peers, aborting election")
		}
		if got := strings.Count(out.String(), "\n"); got != 4 {
			t.Errorf("%d lines:\n%s", got, &out)
		}
		for i := range 3 * maxRepeats {
			l.Warn("failed to contact", "server-id", fmt.Sprint(i))
		}
		if len(l.lastLogged) > maxRepeats {
			t.Errorf("%d lines are remembered", len(l.lastLogged))
		}
	})
}

func TestEndingAPipelineOnPurposeIsNoError(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	l := NewLogger(hclog.New(&hclog.LoggerOptions{Output: &out}))
	l.Error("failed to pipeline appendEntries", "peer", "node2", "error", errNear)
	if out.Len() > 0 {
		t.Errorf("got %q, want no line at the default level", out.String())
	}
}
