package agent_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
)

// A running node must reload its token and policy files when they change. A revoked
// permission must end at once, even for open event streams.
func TestUsersAreReadAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, content string) {
		t.Helper()
		must[any](t)(nil, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	alice, aliceEntry, err := auth.NewToken("alice", "p", []string{auth.RoleReader}, time.Time{})
	must[any](t)(nil, err)
	bob, bobEntry, err := auth.NewToken("bob", "p", []string{auth.RoleMember}, time.Time{})
	must[any](t)(nil, err)
	line := func(e auth.Entry) string { return "- " + string(must[[]byte](t)(json.Marshal(e))) + "\n" }
	write("tokens.yaml", "tokens:\n"+line(aliceEntry)+line(bobEntry))
	write("policy.yaml", "{}\n")
	must[any](t)(nil, os.Mkdir(filepath.Join(dir, "policy.d"), 0o700))
	host := loopback.Host(t)
	addr := func(port int) string { return net.JoinHostPort(host, strconv.Itoa(7000+port)) }
	cfg := must[config.Config](t)(config.Parse("test.yaml", fmt.Appendf(nil, `
node: node1
deployment: east
data_dir: %[1]s/data
bootstrap_expect: 1
auth: {mode: tokens, tokens: %[1]s/tokens.yaml, policies: %[1]s/policy.yaml, policy_dirs: [%[1]s/policy.d]}
api: {listen: %[2]q}
raft: {listen: %[3]q}
gossip: {listen: %[4]q}
`, dir, addr(0), addr(1), addr(2))))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- agent.Run(ctx, cfg, "v1", agent.Processes("lockstep"), hclog.NewNullLogger()) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	get := func(path, token string) *http.Response {
		r := must[*http.Request](t)(http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr(0)+path, nil))
		r.Header.Set("X-Auth-Token", token)
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			return &http.Response{Body: http.NoBody}
		}
		return resp
	}
	status := func(path, token string) int {
		resp := get(path, token)
		_ = resp.Body.Close()
		return resp.StatusCode
	}
	until(t, "the node", func() bool { return status("/v1/status", alice) == http.StatusOK })
	if got := status("/v1/status", bob); got != http.StatusForbidden {
		t.Errorf("bob got status %d, want 403", got)
	}
	stream := get("/v1/events", alice) //nolint:bodyclose // it is closed below
	defer stream.Body.Close()

	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // keeps SIGHUP from ending the process before the node handles it
	defer signal.Stop(hangups)
	write("tokens.yaml", "tokens:\n"+line(bobEntry))
	write("policy.yaml", "lockstep:status: [member]\n")
	must[any](t)(nil, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	until(t, "alice to be unknown", func() bool { return status("/v1/status", alice) == http.StatusUnauthorized })
	until(t, "bob to be allowed", func() bool { return status("/v1/status", bob) == http.StatusOK })
	cut := make(chan struct{})
	go func() {
		defer close(cut)
		buf := make([]byte, 4096)
		for err := error(nil); err == nil; _, err = stream.Body.Read(buf) {
		}
	}()
	select {
	case <-cut:
	case <-time.After(20 * time.Second):
		t.Error("alice's stream continues")
	}

	write("policy.d/peers.json", `{"lockstep:peers:get": "role:member"}`)
	must[any](t)(nil, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	until(t, "the directory to count", func() bool { return status("/v1/peers", bob) == http.StatusOK })
	write("policy.d/peers.json", `{"lockstep:peers:get": "role:admin or"}`) // the watcher must notice this by itself
	until(t, "the node to keep its rules and say so", func() bool {
		resp := get("/v1/peers", bob)
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return strings.Contains(string(body), "peers.json:1: lockstep:peers:get") && strings.Contains(string(body), `"digest"`)
	})

	// The log keeps a revocation, so it also holds for a file that still has the token, like that of another node.
	write("tokens.yaml", "tokens:\n"+line(bobEntry)+auth.RevocationLine(bobEntry.ID))
	must[any](t)(nil, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	until(t, "bob to be revoked", func() bool { return status("/v1/status", bob) == http.StatusUnauthorized })
	write("tokens.yaml", "tokens:\n"+line(aliceEntry)+line(bobEntry))
	must[any](t)(nil, syscall.Kill(os.Getpid(), syscall.SIGHUP))
	until(t, "alice to be known", func() bool { return status("/v1/status", alice) != http.StatusUnauthorized })
	if got := status("/v1/status", bob); got != http.StatusUnauthorized {
		t.Errorf("bob got status %d with a revoked token, want 401", got)
	}
}

// Write access to the token file amounts to administrator rights. So the node must reject
// files that other users may write.
func TestFilesThatOthersMayChangeAreRefused(t *testing.T) {
	t.Parallel()
	for name, mode := range map[string]os.FileMode{"tokens.yaml": 0o666, "policy.yaml": 0o644} {
		dir := t.TempDir()
		for _, file := range []string{"tokens.yaml", "policy.yaml"} {
			must[any](t)(nil, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
		}
		must[any](t)(nil, os.Chmod(filepath.Join(dir, name), mode))
		cfg := must[config.Config](t)(config.Parse("test.yaml", fmt.Appendf(nil, `
node: node1
deployment: east
data_dir: %[1]s/data
bootstrap_expect: 1
auth: {mode: tokens, tokens: %[1]s/tokens.yaml, policies: %[1]s/policy.yaml}
`, dir)))
		err := agent.Run(t.Context(), cfg, "v1", agent.Processes("lockstep"), hclog.NewNullLogger())
		if err == nil || !strings.Contains(err.Error(), "chmod 600 "+filepath.Join(dir, name)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
