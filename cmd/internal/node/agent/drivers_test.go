package agent_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestOptionsHaveTheSecrets(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, content := range map[string]string{"private": "correct horse\n", "open": "correct horse\n", "empty": "\n", "binary": "\xff\xfe"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(filepath.Join(dir, "open"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ backend, want, err string }{
		{backend: "options: {address: a}", want: `{"address":"a"}`},
		{backend: "options: {address: a}\nsecrets: {password: DIR/private}", want: `{"address":"a","password":"correct horse"}`},
		{backend: "secrets: {password: DIR/open}", err: "secrets.password: other users may read"},
		{backend: "secrets: {password: DIR/none}", err: "secrets.password: open "},
		{backend: "secrets: {password: DIR/empty}", err: "and not be empty"},
		{backend: "secrets: {password: DIR/binary}", err: "must hold text in UTF-8"},
		{backend: "options: {password: a}\nsecrets: {password: DIR/private}", err: `options: "password" is also in secrets`},
	} {
		var b config.Backend
		if err := yaml.Unmarshal([]byte(strings.ReplaceAll(tt.backend, "DIR", dir)), &b); err != nil {
			t.Fatal(err)
		}
		got, err := agent.Options(b)
		if string(got) != tt.want || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%s: got %s, %v; want %s, %s", tt.backend, got, err, tt.want, tt.err)
		}
	}
}

func TestOnlyANodeWithABackendNeedsTheProgramsOfHooks(t *testing.T) {
	t.Parallel()
	cfg := config.Config{DataDir: t.TempDir(), Steps: []config.Step{{Name: "bmc", When: "fence", Exec: "/missing/fence"}}}
	if err := agent.CheckFiles(cfg); err != nil {
		t.Errorf("a witness: %v", err)
	}
	cfg.Backends = []config.Backend{{Name: "files", Driver: config.DriverFile}}
	if err := agent.CheckFiles(cfg); !strings.Contains(fmt.Sprint(err), "hooks[0].exec") {
		t.Errorf("a node with a backend: got %v, want the missing program", err)
	}
}

func TestDriverAndWebhookThatCannotStartNameTheCause(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte("#!/bin/sh\r\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	cfg := config.Config{DataDir: t.TempDir(), Backends: []config.Backend{{Name: "array", Driver: path}}, Webhooks: map[string]config.Webhook{"mail": {Exec: path}}}
	cfg.Lease.Kill = time.Second
	if err := agent.CheckFiles(cfg); strings.Count(fmt.Sprint(err), "CRLF") != 2 {
		t.Errorf("got %v, want the cause for both", err)
	}
	backend, err := agent.Process(cfg, cfg.Backends[0], []string{path})
	if err != nil {
		t.Fatalf("the node would not start: %v", err)
	}
	_, errOpen := backend.Open(t.Context(), driverhost.OpenRequest{})
	_, errSites := backend.Sites(t.Context())
	for _, err := range []error{errOpen, errSites} {
		if !strings.Contains(fmt.Sprint(err), "CRLF") {
			t.Errorf("got %v, want the cause", err)
		}
	}
}
