//go:build backups

package backups_test

import (
	"path/filepath"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
)

func TestACephPoolKeepsACatalog(t *testing.T) {
	dir := t.TempDir()
	script(t, "start-ceph", dir, loopback.Host(t), "7400", "volumes")
	checkCatalog(t, backups.Config{Ceph: ceph.Config{
		Conf: filepath.Join(dir, "ceph.conf"), User: "backup", Keyring: filepath.Join(dir, "keyring"), Program: *rbdProgram,
	}})
}
