package cli_test

import (
	"encoding/json"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAShorterHistoryAsksFirstAndWaitsForTheLock(t *testing.T) {
	t.Parallel()
	const schedule, delayed = "volume backup schedule set nightly ", "the retention lock delays this change"
	n := startVaultNode(t)
	n.expect("volume retention show", term.ExitDone, "every deleted volume", "1 day, or 7 days", "quota:", "lock off")
	n.expect("volume type create plain", term.ExitDone)
	n.expect("volume type create gold", term.ExitDone)
	n.create("volume create --size 1 --name db --type plain")
	n.expect(schedule+"--type plain --expire-orphaned=false", term.ExitDone)
	for _, shorter := range []string{"--every 1m", "--keep 1", "--expire-orphaned"} {
		n.expect(schedule+shorter, term.ExitUsage, "--yes")
	}
	n.expect(schedule+"--every 12h --keep 14", term.ExitDone)

	var backups []struct{ ID string }
	n.must(json.Unmarshal([]byte(untilItSays(t, `"available"`, "volume backup list -o json --addr "+n.addr)), &backups))
	backup := backups[0].ID
	n.expect("volume retention set --lock 2d", term.ExitDone, "2 days: the delay")
	n.expect("volume backup delete "+backup+" --wait", term.ExitDone, "stays in its store")
	n.expect("volume backup deleted list", term.ExitDone, backup+" db")
	for _, destructive := range []string{
		"volume backup forget " + backup, "volume backup deleted purge " + backup, "volume retention set --lock off",
		"volume backup schedule delete nightly", schedule + "--keep 1",
	} {
		n.expect(destructive+" --yes", term.ExitDone, delayed)
	}
	n.expect("volume retention changes", term.ExitDone, "purge backup "+backup, "lock off", "keep 1 backup")
	untilItSays(t, "lockstep volume retention changes", "status --addr "+n.addr)
	n.expect("volume retention cancel", term.ExitDone, "cancelled 3 changes")
	n.expect("volume backup undelete "+backup, term.ExitDone)
	n.expect("volume backup show "+backup, term.ExitDone, "available")

	n.expect("volume retype db gold --wait", term.ExitDone, "leaves the backup schedule nightly")
	n.expect("volume backup schedule list", term.ExitDone, "no longer selects 1 volume")
	n.expect("protection", term.ExitUnprotected, "left its schedule")
}
