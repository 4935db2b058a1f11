//go:build backups

package backups_test

import (
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestANewDeploymentRestoresFromTheStoreAlone(t *testing.T) {
	for kind, starter := range map[string]string{"directory": "", "swift": "./start-swift", "s3": "./start-ceph", "ceph": "./start-ceph"} {
		t.Run(kind, func(t *testing.T) {
			l := newLab(t, setup{kind: kind, starter: starter, compression: "zstd"})
			stores, err := l.api.BackupStores(l.Context())
			l.Must(err)
			store := stores[0].Name

			// The administrator backs up the volumes of two other projects.
			l.typed("volume type create replicated --replicated")
			orders := l.createFor("shop", client.VolumeRequest{Name: "orders", Size: 1, VolumeType: "replicated"})
			logs := l.createFor("farm", client.VolumeRequest{Name: "logs", Size: 1})
			l.write(orders, 1, 0, 2)
			l.typed("volume backup create --wait " + orders)
			l.write(orders, 2, 1, 2)
			newest := l.typed("volume backup create --wait --incremental " + orders)
			l.write(logs, 3, 700, 1)
			l.typed("volume backup create --wait " + logs)
			l.tool("cp", l.address(orders), l.Path("orders"))
			l.tool("cp", l.address(logs), l.Path("logs"))

			l.loseAllButTheStore()
			restore := "volume backup store restore " + store + " prod@files"
			l.expectRefusal(restore, "is not imported")
			l.runLine("volume backup store import " + store)
			l.expectRefusal(restore, `had the type "replicated"`)
			l.typed("volume type create replicated --replicated")
			for range 2 {
				l.runLine("volume backup store import " + store)
				l.runLine(restore)
			}
			l.expectOnlyVolume("shop", "orders")
			l.expectOnlyVolume("farm", "logs")

			// The deployment has the name of the lost one, and is still not the store's owner.
			l.expectRefusal("volume backup delete --wait "+newest, "belongs to another deployment")
			l.runLine("volume backup store list")
			l.runLine("volume backup store adopt --yes " + store)
			l.runLine("volume backup delete --wait " + newest)
			if left, err := l.api.Catalog(l.Context(), store); len(left) != 2 {
				t.Errorf("the catalog has %+v, %v, want two entries", left, err)
			}
		})
	}
}

// loseAllButTheStore destroys the nodes, their state and both sites, and starts an empty deployment.
func (l *lab) loseAllButTheStore() {
	l.Lose(l.Nodes...)
	for _, site := range []string{"default", "site-b"} {
		l.Must(os.RemoveAll(l.Path(site)))
		l.Must(os.Mkdir(l.Path(site), 0o750))
	}
	l.start()
}

func (l *lab) clientOf(project string) *client.Client {
	return l.Client(client.Options{Token: "user:" + project}, l.Nodes...)
}

func (l *lab) createFor(project string, r client.VolumeRequest) (id string) {
	l.Helper()
	v, err := l.clientOf(project).CreateVolume(l.Context(), r)
	l.Must(err)
	l.AwaitOutput(l.Nodes[0], 0, "available", "volume", "show", v.ID)
	return v.ID
}

// expectOnlyVolume checks that a project has one volume, with the bytes of the file that has its name.
func (l *lab) expectOnlyVolume(project, name string) {
	l.Helper()
	var volumes []client.Volume
	for v, err := range l.clientOf(project).Volumes(l.Context()) {
		l.Must(err)
		volumes = append(volumes, v)
	}
	if len(volumes) != 1 || volumes[0].Name != name || volumes[0].Status != "available" {
		l.Fatalf("project %s has %+v, want only %s", project, volumes, name)
	}
	l.same(l.Path(name), l.address(volumes[0].ID))
}

func (l *lab) runLine(line string) {
	l.Helper()
	l.Logf("%s\n%s", line, l.Run(l.Nodes[0], strings.Fields(line)...))
}

func (l *lab) expectRefusal(line, want string) {
	l.Helper()
	if code, out := l.Try(l.Nodes[0], strings.Fields(line)...); code == 0 || !strings.Contains(out, want) {
		l.Fatalf("%s: got exit code %d and %s, want %q", line, code, out, want)
	}
}
