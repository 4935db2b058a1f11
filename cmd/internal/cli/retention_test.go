package cli_test

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAShorterHistoryAsksFirstAndWaitsForTheLock(t *testing.T) {
	t.Parallel()
	const schedule, delayed = "volume backup schedule set nightly ", "the retention lock delays this change"
	n := startVaultNode(t)
	n.expect("volume retention show", term.ExitDone, "every deleted volume", "1 day, or 7 days", "pool:", "lock off")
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

	n.expect("volume retype db gold --wait", term.ExitDone)
	n.expect("volume backup schedule unfollow db --schedule nightly --yes", term.ExitDone, delayed)
}

func TestAScheduleFollowsARetypeUntilAnOperatorEndsThat(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	n.expect("volume type create gold", term.ExitDone)
	n.expect("volume type create silver", term.ExitDone)
	n.create("volume create --size 1 --name db --type gold")
	n.expect("volume backup schedule set nightly --type gold", term.ExitDone)
	n.awaitBackupOf("db")
	n.expect("volume retype db silver --wait", term.ExitDone)
	n.expect("volume backup schedule list", term.ExitDone, "follows 1 volume")

	n.expect("volume backup schedule unfollow db --schedule nightly --yes", term.ExitDone, "no longer follows")
	n.expect("volume backup schedule list", term.ExitDone, "no longer selects 1 volume")
	n.expect("protection", term.ExitUnprotected, "left its schedule")
}

func TestEachWaitingChangeNamesItsUserAndItsSubject(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	n.expect("volume type create gold", term.ExitDone)
	n.create("volume create --size 1 --name db --type gold")
	volume := n.create("volume create --size 1 --name logs --type gold")
	n.expect("volume backup schedule set nightly --type gold", term.ExitDone)
	purged := n.awaitBackupOf("db")
	forgotten := n.awaitBackupOf("logs")
	n.expect("volume backup schedule set other --project theirs", term.ExitDone)
	n.expect("volume retention set --period 7d --lock 3d", term.ExitDone)
	n.expect("volume delete logs --wait", term.ExitDone)
	n.expect("volume backup delete "+purged+" --wait", term.ExitDone)

	token := filepath.Join(n.dir, "token")
	n.write(token, os.O_CREATE, "eve:shop")
	requests := []string{
		"retention set --lock off", "deleted purge " + volume, "backup deleted purge " + purged, "backup forget " + forgotten,
		"backup schedule set nightly --keep 1", "backup schedule delete other",
	}
	for _, request := range requests {
		n.expect("volume "+request+" --yes --token-file "+token, term.ExitDone, "delays")
	}
	table := n.expect("volume retention changes", term.ExitDone, "for type gold", volume+` ("logs")`, purged+` of volume "db"`)
	asJSON := n.expect("volume retention changes -o json", term.ExitDone)
	if strings.Count(table, " eve ") != len(requests) || strings.Count(asJSON, `"requested_by": "eve"`) != len(requests) {
		t.Errorf("want the user of %d changes in the table and in JSON", len(requests))
	}
}

// awaitBackupOf returns the id of a volume's only backup. The volume may be in any project.
func (n vaultNode) awaitBackupOf(volume string) string {
	n.t.Helper()
	var backups []struct{ ID string }
	list := untilItSays(n.t, `"available"`, "volume backup list --all-projects -o json --volume "+volume+" --addr "+n.addr)
	n.must(json.Unmarshal([]byte(list), &backups))
	return backups[0].ID
}

// This follows docs/ransomware.md.
func TestADeletedBackupIsRestoredForItsOwnerWhateverBecameOfTheVolume(t *testing.T) {
	t.Parallel()
	for _, fate := range []string{"overwritten", "deleted", "purged"} {
		t.Run(fate, func(t *testing.T) {
			t.Parallel()
			n := startVaultNode(t)
			token := filepath.Join(n.dir, "token")
			n.write(token, os.O_CREATE, "owner:shop")
			volume := n.create("volume create --size 1 --name db --token-file " + token)
			n.write(n.fileOf(volume), 0, "orders")
			n.expect("volume backup schedule set nightly --project shop", term.ExitDone)
			backup := n.awaitBackupOf("db")
			if fate == "purged" {
				n.expect("volume retention set --period 1s", term.ExitDone)
			}
			n.expect("volume retention set --lock 3d", term.ExitDone)

			n.write(n.fileOf(volume), 0, "ransom")
			n.expect("volume backup delete "+backup+" --wait", term.ExitDone)
			if fate != "overwritten" {
				n.expect("volume delete "+volume+" --wait", term.ExitDone)
				n.expect("volume backup list --all-projects --volume db", term.ExitRefused, "no volume of any project")
				n.expect("volume backup rescue prod@files --all --volume db --backup "+backup, term.ExitError,
					"store restore STORE prod@files --backup "+backup)
			}
			if fate == "purged" {
				untilItSays(t, "No deleted volume", "volume deleted list --addr "+n.addr)
			}

			n.expect("volume backup schedule set nightly --keep 60", term.ExitDone)
			n.expect("volume backup store import vault --dry-run", term.ExitDone, "DATA OF", backup, "db")
			var restored []client.CatalogEntry
			code, stdout, stderr := run(t, n.addr, strings.Fields("volume backup store restore vault prod@files -o json --backup "+backup)...)
			if code != term.ExitDone {
				t.Fatalf("got the exit code %d: %s", code, stderr)
			}
			n.must(json.Unmarshal([]byte(stdout), &restored))
			n.expect("volume show "+restored[0].RestoredID, term.ExitDone, "name db", "available")
			n.expect("volume list --token-file "+token, term.ExitDone, restored[0].RestoredID)
			n.expectData(restored[0].RestoredID, "orders")
			if fate == "purged" {
				return
			}

			if fate == "deleted" {
				n.expect("volume undelete "+volume, term.ExitDone)
			}
			n.expectData(volume, "ransom")
			n.expect("volume backup undelete "+backup, term.ExitDone)
			n.expect("volume backup restore "+backup+" --over "+volume+" --yes --wait", term.ExitDone)
			n.expectData(volume, "orders")
		})
	}
}

func (n vaultNode) fileOf(volume string) string {
	return filepath.Join(n.dir, "site-a/volumes/volume-"+volume)
}

func (n vaultNode) expectData(volume, want string) {
	n.t.Helper()
	f, err := os.Open(n.fileOf(volume))
	n.must(err)
	got, err := io.ReadAll(io.LimitReader(f, int64(len(want))))
	n.must(err, f.Close())
	if string(got) != want {
		n.t.Errorf("the volume begins with %q, want %q", got, want)
	}
}

func TestAStoreThatWasResetDoesNotLookEmpty(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	untilItSays(t, "none yet", "volume backup store list --addr "+n.addr)
	n.create("volume create --size 1 --name db")
	n.create("volume backup create db")
	n.must(os.Rename(filepath.Join(n.dir, "vault"), filepath.Join(n.dir, "unmounted"))) // so that no check ends
	n.expect("volume backup store reset vault --yes", term.ExitDone, "nothing was deleted")
	n.expect("volume backup store list", term.ExitDone, "1 unchecked not read yet", "have not checked yet")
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

func TestTheDeletionOfARetainedVolumeIsReportedAsDoneBeforeItsNote(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	for _, flags := range []string{"", " --wait"} {
		volume := n.create("volume create --size 1")
		var screen strings.Builder
		args := strings.Fields("volume delete " + volume + flags + " --addr " + n.addr)
		cli.Main(t.Context(), cli.Process{Args: args, Out: &screen, Err: &screen})
		if want := "deleted " + volume + "\nnote: the data"; !strings.HasPrefix(screen.String(), want) {
			t.Errorf("got %q, want it to begin with %q", screen.String(), want)
		}
	}
}

func TestALockedPurgeIsDueNoLaterThanTheVolumeExpires(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	n.expect("volume retention set --period 1h", term.ExitDone)
	volume := n.create("volume create --size 1")
	n.expect("volume delete "+volume, term.ExitDone)
	n.expect("volume retention set --lock 2d", term.ExitDone)
	n.expect("volume deleted purge "+volume+" --yes", term.ExitDone, "delays")

	var changes []client.DelayedChange
	n.must(json.Unmarshal([]byte(n.expect("volume retention changes -o json", term.ExitDone)), &changes))
	if len(changes) != 1 {
		t.Fatalf("got the changes %+v, want one", changes)
	}
	if wait := changes[0].DueAt.Sub(changes[0].RequestedAt); wait.Round(time.Hour) != time.Hour {
		t.Errorf("the purge is due after %s, but the volume expires after an hour", wait)
	}
}

func TestForgetTakesTheShortIDOfABackupOfAnotherProject(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	token := filepath.Join(n.dir, "token")
	n.write(token, os.O_CREATE, "owner:shop")
	n.create("volume create --size 1 --name db --token-file " + token)
	backup := n.create("volume backup create db --name monday --token-file " + token)

	n.expect("volume backup forget monday --yes", term.ExitRefused, "in your project")
	n.expect("volume backup forget "+backup[:4]+" --yes", term.ExitRefused, "too short")
	n.expect("volume backup forget "+backup[:8]+" --yes", term.ExitDone, "removed")
	n.expect("volume backup show "+backup, term.ExitRefused)
}
