package main

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fakeCeph puts shell scripts in the place of Ceph's programs. One without a script succeeds,
// and runs until it is killed if it is started as a daemon.
func fakeCeph(t *testing.T, scripts map[string]string) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"monmaptool", "ceph", "rbd", "ceph-mon", "ceph-mgr", "ceph-osd", "rbd-mirror"} {
		script := "#!/bin/sh\n" + scripts[name] + "\ncase \"$*\" in *' -f '*) exec sleep 600; esac\n"
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

func TestDefaultTimingsOmitTheShortIntervals(t *testing.T) {
	for _, defaults := range []bool{false, true} {
		opts := options{address: netip.MustParseAddr("127.0.0.1"), defaultTimings: defaults}
		s, err := newSite(nil, t.TempDir(), "a", 3300, opts)
		if err != nil {
			t.Fatal(err)
		}
		conf, err := os.ReadFile(s.path("ceph.conf"))
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"mon_lease", "paxos_propose_interval", "rbd_journal_commit_age"} {
			if got := strings.Contains(string(conf), key); got == defaults {
				t.Errorf("default timings %v: ceph.conf sets %s: got %v, want %v", defaults, key, got, !defaults)
			}
		}
	}
}

func TestStartSaysWhyItFails(t *testing.T) {
	const dies = `case "$*" in *' -f '*) for log; do :; done; seq -f 'line %g.' 100 >"$log"; echo aborted >&2; exit 3; esac`
	for name, c := range map[string]struct {
		scripts map[string]string
		want    []string
	}{
		"a command fails": {
			map[string]string{"rbd": "echo half done; echo not supported >&2; exit 95"},
			[]string{"site a: rbd", `"pool" "init"`, "exit status 95", "half done", "not supported"},
		},
		"a command waits for a dead daemon": {
			map[string]string{"ceph-mon": dies, "ceph": "exec sleep 600"},
			[]string{`"osd" "new"`, "site b: ceph-mon has ended: exit status 3", "aborted", "mon.log:\n\tline 81.", "line 100."},
		},
		"the mirror daemon dies": {
			map[string]string{"rbd-mirror": dies, "rbd": "echo {}"},
			[]string{"site a: rbd-mirror has ended: exit status 3", "line 100."},
		},
	} {
		t.Run(name, func(t *testing.T) {
			fakeCeph(t, c.scripts)
			p, err := startPair(t.Context(), t.TempDir(), options{address: netip.MustParseAddr("127.0.0.1")})
			if err == nil {
				p.kill()
				t.Fatal("the clusters have started")
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("the error lacks %q:\n%v", want, err)
				}
			}
			if strings.Contains(err.Error(), "not healthy within") {
				t.Errorf("the start has waited for its time limit:\n%v", err)
			}
		})
	}
}
