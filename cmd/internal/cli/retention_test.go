package cli_test

import (
	"encoding/json"
	"strings"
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

func TestARequestNamesTheWaitingChangeThatItCancels(t *testing.T) {
	t.Parallel()
	const schedule, cancels = "volume backup schedule set nightly ", "cancels the waiting change to "
	n := startVaultNode(t)
	n.expect(schedule+"--project theirs", term.ExitDone)
	n.expect("volume retention set --lock 2d", term.ExitDone)
	n.expect("volume retention set --period 1h", term.ExitDone)
	for range 2 {
		if said := n.expect(schedule+"--keep 1 --yes", term.ExitDone, "delays"); strings.Contains(said, cancels) {
			t.Errorf("a request that cancels nothing says %q", said)
		}
	}
	n.expect("volume retention set --lock off", term.ExitDone, cancels+"set the retention policy to scope all, period 1h", "delays")
	n.expect(schedule+"--at 03:00", term.ExitDone, cancels+"make schedule nightly keep 1 backup")
}

func TestCommandsOnDeletedDataSayHowToGetItBack(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	volume := n.create("volume create --size 1 --name db")
	n.expect("volume backup schedule set nightly --volume db", term.ExitDone)
	var backups []struct{ ID string }
	n.must(json.Unmarshal([]byte(untilItSays(t, `"available"`, "volume backup list -o json --addr "+n.addr)), &backups))
	backup := backups[0].ID
	n.expect("volume retention set --lock 2d", term.ExitDone)
	n.expect("volume backup delete "+backup+" --wait", term.ExitDone)
	n.expect("volume delete db --wait", term.ExitDone)

	for _, use := range []string{"show " + backup, "show " + backup[:8], "restore " + backup} {
		n.expect("volume backup "+use, term.ExitRefused, "lockstep volume backup undelete "+backup)
	}
	n.expect("volume backup rescue prod@files --all --volume db", term.ExitError, "lockstep volume undelete "+volume)
	n.expect("volume undelete db", term.ExitDone)
	n.expect("volume backup rescue prod@files --all --volume db --wait", term.ExitDone, backup)
}

func TestAnUnknownScheduleOrDeletedBackupGetsNoHintAboutClusters(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	for _, line := range []string{"undelete unknown", "deleted purge unknown --yes", "schedule delete unknown --yes"} {
		if said := n.expect("volume backup "+line, term.ExitRefused, "lockstep volume backup "); strings.Contains(said, "cluster list") {
			t.Errorf("%s says %q", line, said)
		}
	}
}
