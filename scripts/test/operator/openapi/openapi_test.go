//go:build openapi

// Package openapi_test checks the description of the API with the tools of its users: it
// must pass redocly's lint, and the clients that oapi-codegen and openapi-typescript
// generate from it must compile and get answers from a real node.
package openapi_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var (
	binary = flag.String("bin", "", "absolute path of lockstep")
	dir    = flag.String("dir", "", "absolute path of a directory with a copy of this one and its npm packages")
)

// serves is what both clients print about the cluster of the node.
const serves = "dev@files serves default\n"

func TestToolsOfUsersAcceptTheDescription(t *testing.T) {
	cluster := devcluster.StartTest(t, *binary, filepath.Join(devcluster.TestDir(t), "dev"), "--nodes", "1")
	node := cluster.Nodes[0].API
	if err := download(t.Context(), node+"/v1/openapi.json", filepath.Join(*dir, "openapi.json")); err != nil {
		t.Fatal(err)
	}
	t.Run("redocly", func(t *testing.T) {
		run(t, *dir, "node_modules/.bin/redocly", "lint", "openapi.json")
	})
	t.Run("openapi-typescript", func(t *testing.T) {
		run(t, *dir, "node_modules/.bin/openapi-typescript", "openapi.json", "--output", "schema.d.ts")
		run(t, *dir, "node_modules/.bin/tsc", "--strict", "--target", "es2022", "--module", "nodenext", "client.ts")
		if got, want := run(t, *dir, "node", "client.js", node), serves+"possible: true\n"; got != want {
			t.Errorf("the client printed %q, want %q", got, want)
		}
	})
	t.Run("oapi-codegen", func(t *testing.T) {
		client := filepath.Join(*dir, "client")
		run(t, client, "go", "tool", "oapi-codegen", "-generate", "types,client", "-package", "main", "-o", "client.gen.go", "../openapi.json")
		if got := run(t, client, "go", "run", ".", node); got != serves {
			t.Errorf("the client printed %q, want %q", got, serves)
		}
	})
}

// run runs a program in a directory, and returns what it printed. The test ends if it fails.
func run(t *testing.T, in, name string, args ...string) string {
	t.Helper()
	if strings.Contains(name, "/") {
		name = filepath.Join(in, name)
	}
	var out, problems bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = in, &out, &problems
	// The linter reports its use to its makers, and looks for updates, unless told not to.
	cmd.Env = append(os.Environ(), "REDOCLY_TELEMETRY=off", "REDOCLY_SUPPRESS_UPDATE_NOTICE=true")
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %s: %v\n%s%s", filepath.Base(name), args[0], err, &out, &problems)
	}
	return out.String()
}

func download(ctx context.Context, url, file string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, resp.Status, content)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(file, content, 0o600)
}
