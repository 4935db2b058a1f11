package config_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// Files of releases with shorter defaults stay valid, and keep what they set.
func TestDefaultsGiveWayToShorterTimes(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{
		"":                                  "2s 2s, 20s 2s 25s",
		"lease: {duration: 8s}":             "2s 2s, 8s 2s 25s",
		"lease: {duration: 30s}":            "2s 2s, 30s 2s 35.02s",
		"lease: {grace: 3s}":                "2s 2s, 2.2s 500ms 3s",
		"lease: {duration: 5s, grace: 6s}":  "2s 2s, 5s 500ms 6s",
		"raft: {timing: {election: 500ms}}": "500ms 500ms, 20s 2s 25s",
	} {
		cfg, err := config.Parse("node.yaml", []byte(minimal+settings))
		raft, lease := cfg.Raft.Timing, cfg.Lease.Timing()
		if got := fmt.Sprintf("%v %v, %v %v %v", raft.Heartbeat, raft.Election, lease.Duration, lease.Kill, lease.Grace); err != nil || got != want {
			t.Errorf("%q: got %s, %v; want %s", settings, got, err, want)
		}
	}
}
