package cli_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAnUnknownVolumeOnTheStorageIsListedAndRegistered(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	n.expect("volume type create gold --replicated", term.ExitDone)
	n.create("volume create --size 1 --name known --type gold")
	n.expect("volume manageable", term.ExitDone, "no unknown volume")

	imports := filepath.Join(n.dir, "site-a/import")
	n.must(os.MkdirAll(imports, 0o700))
	n.must(os.WriteFile(filepath.Join(imports, "old-db"), []byte("monday"), 0o600))
	n.expect("volume manageable prod@files", term.ExitDone, "old-db 1 GiB yes", "next: lockstep volume manage prod@files REFERENCE")

	n.expect("volume manage prod@files old-db", term.ExitUsage, "type")
	n.expect("volume manage prod@files absent --type gold --wait", term.ExitError, "absent")
	volume := n.create("volume manage prod@files old-db --type gold --name db")
	n.expect("volume show db", term.ExitDone, volume, "gold")
	n.expect("volume manageable", term.ExitDone, "no unknown volume")
}
