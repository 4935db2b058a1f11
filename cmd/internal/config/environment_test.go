package config_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

const sharedFile = `node: ${POD_NAME}
deployment: prod
data_dir: data-${POD_NAME}
insecure: true
gossip:
  listen: ${POD_IP}:9778
  join: ["${POD_NAME}.example.org:9778"]
backends:
  - {name: a, driver: /bin/true, options: {password: "${POD_NAME}"}}
`

func TestIdentityComesFromTheEnvironment(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("POD_NAME", "007\r")
	for ip, want := range map[string]string{"192.0.2.7": "192.0.2.7:9778", "2001:db8::7": "[2001:db8::7]:9778", "n7.example.org": "n7.example.org:9778"} {
		t.Setenv("POD_IP", ip)
		cfg, err := config.Parse(filepath.Join(dir, "lockstep.yaml"), []byte(sharedFile))
		if err != nil {
			t.Fatal(err)
		}
		options, _ := cfg.Backends[0].Options.JSON(nil)
		got := []string{cfg.Node, cfg.DataDir, cfg.Gossip.Listen, cfg.Gossip.Join[0], string(options)}
		if want := []string{"007", filepath.Join(dir, "data-007"), want, "007.example.org:9778", `{"password":"${POD_NAME}"}`}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAMissingVariableIsNamedWithItsLine(t *testing.T) {
	t.Setenv("POD_NAME", "n1")
	t.Setenv("POD_IP", "")
	_, err := config.Parse("f.yaml", []byte(sharedFile))
	if want := "f.yaml:6: gossip.listen is missing: set the environment variable POD_IP"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestADataDirectoryThatWasTakenLiterallyStays(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("POD_NAME", "n1")
	t.Setenv("POD_IP", "192.0.2.7")
	if err := os.Mkdir(filepath.Join(dir, "data-${POD_NAME}"), 0o700); err != nil {
		t.Fatal(err)
	}
	if cfg, err := config.Parse(filepath.Join(dir, "f.yaml"), []byte(sharedFile)); !strings.HasSuffix(cfg.DataDir, "${POD_NAME}") {
		t.Errorf("data_dir %s: %v", cfg.DataDir, err)
	}
}
