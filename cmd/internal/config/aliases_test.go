package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestTheWordsOfTheManualAreKeysToo(t *testing.T) {
	t.Parallel()
	cfg, err := config.Parse("f", []byte(minimal+backend+"hooks: [{name: dns, when: after, exec: /dns}]\nstate_backups: {directory: /backups}\n"))
	if err != nil || len(cfg.Steps) != 1 || cfg.Snapshots.Directory != "/backups" || cfg.Snapshots.Keep != 48 {
		t.Errorf("got %+v and %+v, %v", cfg.Steps, cfg.Snapshots, err)
	}
	for text, want := range map[string]string{
		"hooks: [{when: after, exec: /dns}]":       "hooks[0].name is missing",
		"state_backups: {keep: 0}":                 "state_backups.keep",
		"steps: []\nhooks: []":                     "hooks and steps are the same key",
		"state_backups: {}\nsnapshots: {keep: 10}": "state_backups and snapshots are the same key",
	} {
		if _, err := config.Parse("f", []byte(minimal+backend+text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
