package file_test

import (
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

func TestConfigErrorsNameTheField(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		change func(*file.Config)
		want   string
	}{
		"no sites":         {func(c *file.Config) { c.Sites = nil }, `sites: the primary "default" is missing`},
		"bad backend id":   {func(c *file.Config) { c.Sites["../b"] = "/b" }, `sites: "../b" is not a backend id`},
		"relative path":    {func(c *file.Config) { c.Sites[secondary] = "b" }, `sites.site-b: "b" is not an absolute path`},
		"nested sites":     {func(c *file.Config) { c.Sites[secondary] = "/a/b/" }, `sites.site-b: "/a/b" and "/a" of default`},
		"same directory":   {func(c *file.Config) { c.Sites[secondary] = "/a/" }, `sites.site-b: "/a" and "/a" of default`},
		"no interval":      {func(c *file.Config) { c.ReplicationInterval = 0 }, "replication_interval: 0s"},
		"small blocks":     {func(c *file.Config) { c.BlockSize = 512 }, "block_size: 512 is not a power of two from 4096"},
		"odd blocks":       {func(c *file.Config) { c.BlockSize = 5000 }, "block_size: 5000"},
		"large blocks":     {func(c *file.Config) { c.BlockSize = 1 << 30 }, "block_size: 1073741824"},
		"negative timeout": {func(c *file.Config) { c.LastSyncTimeout = -1 }, "last_sync_timeout: -1ns"},
		"negative delay":   {func(c *file.Config) { c.PromoteDelay = -time.Second }, "promote_delay: -1s"},
		"nothing":          {func(*file.Config) {}, ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := file.DefaultConfig()
			cfg.Sites = map[string]string{primary: "/a", secondary: "/b"}
			tt.change(&cfg)
			err := cfg.Validate()
			if (err == nil) != (tt.want == "") || err != nil && !strings.HasPrefix(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
			if tt.want == "" {
				return
			}
			if _, err := file.Open(t.Context(), cfg, driverhost.OpenRequest{ActiveBackendID: primary}); err == nil {
				t.Error("Open accepts this configuration")
			}
		})
	}
}

func TestConfigFromYAML(t *testing.T) {
	t.Parallel()
	cfg := file.DefaultConfig()
	text := "sites: {default: /a, site-b: /b}\nreplication_interval: 250ms\nblock_size: 4096\nlast_sync_timeout: 2s\npromote_delay: 3s\n"
	must(t, yaml.UnmarshalWithOptions([]byte(text), &cfg, yaml.Strict()))
	must(t, cfg.Validate())
	if cfg.ReplicationInterval != 250*time.Millisecond || cfg.PromoteDelay != 3*time.Second || cfg.Sites[secondary] != "/b" {
		t.Errorf("configuration = %+v", cfg)
	}
}

func TestReplicationTargets(t *testing.T) {
	t.Parallel()
	got := newBackend(t, third, secondary).cfg.Targets()
	if len(got) != 2 || got[0] != secondary || got[1] != third {
		t.Errorf("targets = %q", got)
	}
}
