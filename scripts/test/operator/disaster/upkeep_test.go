//go:build disaster

package disaster_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

const replaceANode = "Replace a node"

// foundByInit starts three nodes from the folder east, with TLS and the default timing. Their
// addresses begin with network.
func foundByInit(t *testing.T, network string) *deployment {
	t.Helper()
	pace := devcluster.Pace{Every: 500 * time.Millisecond, For: 2 * devcluster.Patience}
	d := &deployment{Deployment: &devcluster.Deployment{TB: t, Program: *binary, Dir: devcluster.TestDir(t), Pace: pace}}
	d.follow(step{command: strings.ReplaceAll("umask 002; chmod 775 .; lockstep init east node1=#1 node2=#2 node3=#3", "#", network)})
	d.readEnvironment()
	for range 3 {
		d.startFromFolder()
	}
	d.allCurrent(d.Nodes...)
	d.Run(d.Nodes[0], "volume", "type", "create", "replicated", "--replicated")
	d.volume(d.Nodes[0], kept)
	return d
}

func (d *deployment) readEnvironment() {
	d.Helper()
	_, out := d.enter(step{command: ". east/operator.env && env | grep ^LOCKSTEP_"})
	d.Env = strings.Fields(out)
}

// startFromFolder starts the next node.
func (d *deployment) startFromFolder() {
	d.Helper()
	n := d.Add("")
	n.Config, n.Data = d.Path("east", n.Name, "lockstep.yaml"), d.Path("east", n.Name, "data")
	d.Start(n)
}

// runbookOf returns the first block of a runbook.
func runbookOf(t *testing.T, title string) []step {
	t.Helper()
	books := readRunbooks(t)
	i := slices.IndexFunc(books, func(b *runbook) bool { return b.title == title })
	if i < 0 {
		t.Fatalf("%s has no runbook %q", runbooksPage, title)
	}
	return books[i].blocks[0]
}

func TestInitReplacesANode(t *testing.T) {
	t.Parallel()
	const network = "127.0.81."
	d := foundByInit(t, network)
	d.Lose(d.Nodes[2])
	for _, s := range runbookOf(t, replaceANode) {
		switch s.command = strings.ReplaceAll(s.command, "192.0.2.", network); {
		case strings.HasPrefix(s.command, "scp "), strings.HasPrefix(s.command, "sudo install "): // it runs from its folder
		case strings.HasPrefix(s.command, "sudo systemctl enable"):
			d.startFromFolder()
		case strings.HasPrefix(s.command, ". "):
			d.readEnvironment()
		default:
			d.follow(s)
		}
	}
	d.works(d.Nodes[0], d.Nodes[1], d.Nodes[3])
	d.Run(d.Nodes[0], "security", "tls", "renew", d.Path("east"))
}

func TestInitLeavesAllThatARestoreNeeds(t *testing.T) {
	t.Parallel()
	d := foundByInit(t, "127.0.82.")
	d.follow(step{command: "rm -rf east/node1/backups"}) // on a slow machine, the first one lacks the volume
	d.Await("a node has saved a backup by itself", func() error {
		saved, _ := filepath.Glob(d.Path("east", "node1", "backups", "east*.snapshot"))
		if len(saved) == 0 {
			return errors.New("none yet")
		}
		return nil
	})
	d.Lose(d.Nodes...)
	d.Start(d.Nodes...)
	d.AwaitOutput(d.Nodes[0], 0, "lockstep state restore", "status")
	for _, s := range runbookOf(t, "All data directories are lost") {
		s.command = strings.ReplaceAll(s.command, "/var/lib/lockstep-backups", "east/node1/backups")
		d.follow(s)
	}
	d.worksAsBefore()
	d.follow(step{command: "cmp east/node1/secrets.key east/node3/data/keys/*.key"})
}

func TestInitsFolderRenewsCertificatesThatHaveEnded(t *testing.T) {
	t.Parallel()
	d := foundByInit(t, "127.0.83.")
	one, last := d.Nodes[0], d.Nodes[2]
	d.follow(step{command: "mkdir -m 700 operator && cd east && cp --parents -p tls/* node?/*.* ../operator"}) // no agent reads this copy
	d.Stop(d.Nodes...)
	for _, n := range d.Nodes {
		d.endCertificate(n, time.Now().Add(20*time.Second))
	}
	d.Start(d.Nodes...)
	d.AwaitOutput(one, 1, "lockstep security tls renew", "status")
	d.Run(one, "security", "tls", "renew", d.Path("operator"))
	d.Lose(last) // its configured certificate has ended, and the renewed one goes with its data
	d.Start(last)
	d.worksAsBefore()
	d.AwaitOutput(one, 0, "1 more may be lost", "status")
	d.Run(one, "node", "demote", last.Name) // such a node passes other changes on to the leader
	d.Run(one, "security", "tls", "renew", d.Path("operator"), "--days", "400")
}

// endCertificate gives the configured certificate of a node another end.
func (d *deployment) endCertificate(n *devcluster.Agent, end time.Time) {
	d.Helper()
	path := d.Path("east", n.Name, n.Name)
	ca, errCA := tls.LoadX509KeyPair(d.Path("east", "tls", "ca.pem"), d.Path("east", "tls", "ca-key.pem"))
	own, err := tls.LoadX509KeyPair(path+".pem", path+"-key.pem")
	d.Must(errors.Join(errCA, err))
	own.Leaf.NotAfter = end
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
	d.Must(err)
	d.Must(os.WriteFile(path+".pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
}
