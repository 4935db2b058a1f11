package wire

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestDialsTakeTurns(t *testing.T) {
	t.Parallel()
	proven := ""
	d := newDials(func(string) (string, bool) { return proven, proven != "" })
	now := time.Now()
	refused := errors.New("connection refused")
	for i, step := range []struct {
		proven, want string
		err          error
	}{
		{"", "old", refused},
		{"", "old", refused},
		{"new", "new", refused},
		{"new", "old", refused},
		{"new", "new", nil},
		{"new", "new", refused},
		{"new", "old", nil},
		{"new", "old", nil}, // it stays with the address that works
		{"newer", "newer", nil},
		{"old", "old", nil},
	} {
		proven = step.proven
		got := d.address("b", "old")
		if got != step.want {
			t.Errorf("step %d: dialled at %s, want %s", i, got, step.want)
		}
		d.record("b", got, step.err, now)
		if shown := d.failure("b", now); (shown != "") != (step.err != nil) {
			t.Errorf("step %d: failure %q after %v", i, shown, step.err)
		}
	}
	d.record("b", "old", errors.New(strings.Repeat("x", 10000)), now)
	if shown := d.failure("b", now); len(shown) > 300 {
		t.Errorf("an error of %d bytes is kept", len(shown))
	}
	if shown := d.failure("b", now.Add(time.Hour)); shown != "" {
		t.Errorf("after an hour the failure is %q", shown)
	}
}

// A connection must reach the intended node at the address that the node has proved.
func TestRaftDialsTheProvenAddress(t *testing.T) {
	t.Parallel()
	b := startTransport(t, func(c *Config) { c.Node = "b" })
	other := startTransport(t, func(c *Config) { c.Node = "z" })
	grantVotes(t, b)
	grantVotes(t, other)
	proven := string(b.LocalAddr())
	a := startTransport(t, func(c *Config) {
		c.Node = "a"
		c.VerifiedAddress = func(string) (string, bool) { return proven, true }
	})
	if err := askForVote(a, "b", other.LocalAddr()); err != nil {
		t.Error(err)
	}
	proven = string(other.LocalAddr())
	if err := askForVote(a, "b", other.LocalAddr()); err == nil || !strings.Contains(err.Error(), `"z"`) {
		t.Errorf("another node answers for it: %v", err)
	}
}
