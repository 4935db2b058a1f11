package host_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/host"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// The guard of 0.5.0 wrote these files. It enforced, had lost its lease, and had paused the guest "db".
func TestG24_AnUpgradedGuardContinuesFromReleasedFiles(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/28694eb5")); err != nil {
		t.Fatal(err)
	}
	s := &scene{T: t, machine: newMachine(), order: lease.Order{Mode: lease.Enforce, Exempt: []string{"plain"}}}
	s.order.Version.Index = 1
	s.Durable = host.Directory(dir)
	s.Volatile = host.Directory(dir)
	s.uptime = time.Hour
	s.addProcess("db", "replicated").paused = true

	if err := s.startGuest("scratch", "plain"); err != nil {
		t.Errorf("a guest with only an exempt volume: %v", err)
	}
	if err := s.startGuest("new", "replicated"); err == nil || !strings.Contains(err.Error(), "no lease") {
		t.Errorf("a guest with a replicated volume: got %v, want a refusal for the lease", err)
	}

	s.startGuard()
	s.runCutOff(2)
	s.wantWriters("scratch")
	s.run(2)
	s.wantWriters("db", "scratch")
	if !s.counts() {
		t.Errorf("the report is %+v", s.guard.Report())
	}

	var last host.Config
	if err := s.Volatile.Load("config.json", &last); err != nil || last.Host != "compute1" || last.TokenFile != "/etc/lockstep-guard/token" {
		t.Errorf("got the last configuration %+v, %v", last, err)
	}
}
