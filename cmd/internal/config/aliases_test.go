package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestStepsAndSnapshotsAreKeysToo(t *testing.T) {
	t.Parallel()
	cfg, err := config.Parse("f", []byte(minimal+backend+"steps: [{name: dns, when: after, exec: /dns}]\nsnapshots: {directory: /backups}\n"))
	if err != nil || len(cfg.Steps) != 1 || cfg.Snapshots.Directory != "/backups" || cfg.Snapshots.Keep != 48 {
		t.Errorf("got %+v and %+v, %v", cfg.Steps, cfg.Snapshots, err)
	}
	for text, want := range map[string]string{
		"steps: [{when: after, exec: /dns}]":       "steps[0].name is missing",
		"snapshots: {keep: 0}":                     "snapshots.keep",
		"state_backups: {keep: 0}":                 "state_backups.keep",
		"steps: []\nhooks: []":                     "steps and hooks are the same key",
		"state_backups: {}\nsnapshots: {keep: 10}": "snapshots and state_backups are the same key",
	} {
		if _, err := config.Parse("f", []byte(minimal+backend+text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
