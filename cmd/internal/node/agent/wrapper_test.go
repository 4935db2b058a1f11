package agent_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
)

// installWrapper puts rbddriver.py where its package does, below a new folder, and returns a configuration with it.
func installWrapper(t *testing.T, options string) (cfg config.Config, cephDriver string) {
	t.Helper()
	dir := t.TempDir()
	wrapper := filepath.Join(dir, "cinder", "rbddriver.py")
	source, err := os.ReadFile("../../../../driverhost/cinder/rbddriver.py")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat("/usr/bin/python3"); err != nil {
		t.Skip("rbddriver.py needs Python")
	}
	if err := os.Mkdir(filepath.Dir(wrapper), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(wrapper, source, 0o700); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("node: n\ndeployment: d\ndata_dir: %s\nbootstrap_expect: 1\nbackends: [{name: ceph, driver: %s, options: %s}]\n",
		t.TempDir(), wrapper, options)
	if cfg, err = config.Parse("lockstep.yaml", []byte(text)); err != nil {
		t.Fatal(err)
	}
	return cfg, filepath.Join(dir, "lockstep-driver-rbd")
}

func TestValidationFindsWhatKeepsTheWrapperFromOpening(t *testing.T) {
	t.Parallel()
	cfg, cephDriver := installWrapper(t, "{rbd_pool: volumes}")
	want := "backend ceph: rbddriver.py needs " + cephDriver + ": install the package lockstep-driver-rbd"
	if err := agent.CheckFiles(cfg); fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := os.WriteFile(cephDriver, nil, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := agent.CheckFiles(cfg); err != nil {
		t.Errorf("with the Ceph driver: %v", err)
	}

	cfg, _ = installWrapper(t, "{replication_device: [{backend_id: b}, {backend_id: c}]}")
	if err := agent.CheckFiles(cfg); !strings.Contains(fmt.Sprint(err), "change the driver to driver.py") {
		t.Errorf("with two targets: got %v, want the step to driver.py", err)
	}
}

// It is not parallel, because a program cannot start while another test's child has it open for writing.
func TestWrapperNamesThePackageThatItNeeds(t *testing.T) {
	for want, script := range map[string]string{
		"install the package lockstep-driver-rbd":         "",
		"upgrade the package lockstep-driver-rbd":         "echo 'lockstep-driver-rbd: do not run a driver by hand' >&2; exit 1",
		"librbd.so.1 is missing): upgrade the package lo": "echo 'librbd.so.1 is missing' >&2; exit 127",
	} {
		cfg, cephDriver := installWrapper(t, "{}")
		if script != "" {
			if err := os.WriteFile(cephDriver, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		backend, err := agent.Process(cfg, cfg.Backends[0], []string{cfg.Backends[0].Driver})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := backend.Sites(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
