package rbd_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd"
)

func TestParseConfig(t *testing.T) {
	const site = `{"conf": "/etc/ceph/a.conf", "user": "lockstep", "pool": "volumes"}`
	const withNova = `{"conf": "/etc/ceph/a.conf", "user": "lockstep", "pool": "volumes", "nova_pool": "vms"}`
	for _, c := range []struct{ name, options, problem string }{
		{"valid", `{"sites": {"default": ` + site + `}}`, ""},
		{"no sites", `{}`, `sites: "default" is missing`},
		{"unknown field", `{"sites": {"default": ` + site + `}, "mirorring": "journal"}`, `unknown field "mirorring"`},
		{"key in the options", `{"sites": {"default": {"conf": "/a", "user": "x", "pool": "p", "key": "AQ=="}}}`, `unknown field "key"`},
		{"unknown mode", `{"sites": {"default": ` + site + `}, "mirroring": "raid"}`, `mirroring: "raid"`},
		{"relative path", `{"sites": {"default": {"conf": "a.conf", "user": "x", "pool": "p"}}}`, `sites: default: conf: "a.conf"`},
		{"no user", `{"sites": {"default": {"conf": "/a", "pool": "p"}}}`, "sites: default: user"},
		{"no pool", `{"sites": {"default": {"conf": "/a", "user": "x"}}}`, "sites: default: pool"},
		{"three sites", `{"sites": {"default": ` + site + `, "b": ` + site + `, "c": ` + site + `}}`, "only two"},
		{"template without an id", `{"sites": {"default": ` + site + `}, "volume_name_template": "east"}`, `volume_name_template: "east"`},
		{"Nova's pool", `{"sites": {"default": ` + withNova + `, "b": ` + withNova + `}}`, ""},
		{"Nova's pool only at the primary", `{"sites": {"default": ` + withNova + `, "b": ` + site + `}}`, "sites: b: nova_pool must be set at both"},
		{"Nova's pool only at the target", `{"sites": {"default": ` + site + `, "b": ` + withNova + `}}`, "sites: b: nova_pool must be set at both"},
		{"Nova's pool without a target", `{"sites": {"default": ` + withNova + `}}`, "nova_pool needs a second site"},
		{"one pool for both", `{"sites": {"default": {"conf": "/a", "user": "x", "pool": "p", "nova_pool": "p"}}}`, `nova_pool: "p" is also the pool`},
		{"two objects", `{"sites": {"default": ` + site + `}} {}`, "follows"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg, err := rbd.ParseConfig([]byte(c.options))
			if c.problem == "" {
				if err != nil || cfg.Mirroring != rbd.Journal {
					t.Errorf("got %+v, %v; want mirroring by journal", cfg, err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), c.problem) {
				t.Errorf("got error %v, want %q in it", err, c.problem)
			}
		})
	}
}
