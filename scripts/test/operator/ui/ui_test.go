//go:build ui

// Package ui_test tests the web pages of three real nodes in a real browser. It starts the
// nodes with TLS and tokens, and lets story.mjs do what users do: log in, fail over, lose
// the leader in the middle. Screenshots are in bin/ui.
package ui_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var (
	binary = flag.String("bin", "", "absolute path of lockstep")
	dir    = flag.String("dir", "", "absolute path of the directory with story.mjs and its packages; screenshots are written there")
)

// TestPages tells the story. The short run looks at each page in two forms instead of four.
func TestPages(t *testing.T) {
	cluster, tokens := start(t)
	hold, err := devcluster.HoldPromotions(cluster.Sites["site-b"])
	if err != nil {
		t.Fatal(err)
	}
	tell(t, "failover", cluster, tokens, hold.File())
}

// TestLostSite follows the page's button from a lost site to the only copy.
func TestLostSite(t *testing.T) {
	cluster, tokens := start(t)
	tell(t, "lost", cluster, tokens, "")
}

// TestAbort aborts a failover that waits for a lost member. The grace is long, so the browser
// need not hurry.
func TestAbort(t *testing.T) {
	cluster, tokens := start(t)
	kill(t, cluster)
	for _, n := range cluster.Nodes[:2] {
		restart(t, n, "lease: {duration: 1m, kill: 1s, grace: 70s}")
	}
	tell(t, "abort", cluster, tokens, "")
}

// TestRun retries, skips and cancels steps that always fail.
func TestRun(t *testing.T) {
	cluster, tokens := start(t)
	kill(t, cluster)
	for _, n := range cluster.Nodes {
		restart(t, n, "steps: [{name: dns, when: after, exec: /bin/false}, {name: mail, when: after, exec: /bin/false}]")
	}
	tell(t, "run", cluster, tokens, "")
}

func kill(t *testing.T, cluster *devcluster.Cluster) {
	t.Helper()
	for _, n := range cluster.Nodes {
		err := devcluster.Await(t.Context(), n.Name+" is killed", func() error {
			if syscall.Kill(n.PID, syscall.SIGKILL) == nil {
				return errors.New("its process exists")
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// start returns a cluster with TLS, and the tokens of its users by role.
func start(t *testing.T) (*devcluster.Cluster, map[string]string) {
	t.Helper()
	var users []devcluster.User
	for _, role := range []string{auth.RoleAdmin, auth.RoleOperator, auth.RoleReader, auth.RoleViewer} {
		users = append(users, devcluster.User{Name: role, Project: "storage", Role: role})
	}
	state := devcluster.TestDir(t)
	tokens, withUsers, err := devcluster.MakeUsers(state, users...)
	if err != nil {
		t.Fatal(err)
	}
	return devcluster.StartTest(t, *binary, filepath.Join(state, "dev"), append(withUsers, "--tls")...), tokens
}

// restart starts a killed node with settings, which replace the lines of their keys.
func restart(t *testing.T, n devcluster.Node, settings ...string) {
	t.Helper()
	path := n.Argv[len(n.Argv)-1]
	config, err := os.ReadFile(path)
	for _, setting := range settings {
		key, _, _ := strings.Cut(setting, ":")
		config = regexp.MustCompile("(?m)^"+key+":.*\n( .*\n)*").ReplaceAll(config, nil)
		config = append(config, setting+"\n"...)
	}
	if err == nil {
		err = os.WriteFile(path, config, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	p, err := devcluster.StartProcess(t.Context(), n.Argv, filepath.Join(n.Dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.End(); err != nil {
			t.Error(err)
		}
	})
}

// tell lets the browser play a story of story.mjs. The story removes holdFile to release a
// promotion.
func tell(t *testing.T, story string, cluster *devcluster.Cluster, tokens map[string]string, holdFile string) {
	t.Helper()
	browser, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatal(err)
	}
	input, err := json.Marshal(map[string]any{
		"story": story, "browser": browser, "short": testing.Short(), "cluster": cluster.Name, "nodes": cluster.Nodes, "tokens": tokens,
		"sites": cluster.Sites, "holdFile": holdFile,
	})
	if err != nil {
		t.Fatal(err)
	}
	node := exec.CommandContext(t.Context(), "node", "story.mjs")
	node.Dir, node.Stdin, node.Stdout, node.Stderr = *dir, bytes.NewReader(input), os.Stdout, os.Stderr
	if err := node.Run(); err != nil {
		t.Fatal(err)
	}
}
