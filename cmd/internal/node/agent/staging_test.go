package agent_test

import (
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/agent"
)

func TestUnusableStagingIsWarnedOfOnlyWithGlance(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.Backends = []config.Backend{{Name: "files"}}
	cfg.OpenStack.Staging.QemuImg, cfg.OpenStack.Staging.Directory = os.DevNull, os.DevNull
	if got := agent.FileWarnings(cfg); got != nil {
		t.Errorf("without Glance: %q", got)
	}
	cfg.OpenStack.Glance = config.FromCatalog
	got := strings.Join(agent.FileWarnings(cfg), "\n")
	if !strings.Contains(got, "install qemu-img") || !strings.Contains(got, "name a directory") {
		t.Errorf("with Glance: %q", got)
	}
}
