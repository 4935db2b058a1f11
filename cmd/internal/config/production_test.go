package config_test

import (
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestTheProductionExampleOfTheManualLoads(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/production.md")
	if err != nil {
		t.Fatal(err)
	}
	_, node, _ := strings.Cut(string(page), "```yaml\n")
	node, _, _ = strings.Cut(node, "```")
	witness, _, found := strings.Cut(node, "\nbackends:")
	if !found {
		t.Fatal("docs/production.md has no configuration with backends")
	}
	for name, content := range map[string]string{"node.yaml": node, "witness.yaml": witness} {
		if _, err := config.Parse(name, []byte(content)); err != nil {
			t.Error(err)
		}
	}
}
