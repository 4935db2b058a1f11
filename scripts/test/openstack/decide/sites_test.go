//go:build decide

// Package decide_test runs a policy on three nodes with default settings, each in a network of its own.
package decide_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

var binary = flag.String("bin", "", "absolute path of lockstep")

func TestMain(m *testing.M) {
	if dir := os.Getenv(bareServerEnv); dir != "" {
		fmt.Fprintln(os.Stderr, serveBare(dir))
		os.Exit(1)
	}
	done, code, err := lab.Enter()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if !done {
		code = m.Run()
	}
	os.Exit(code)
}

// The nodes, and the address of this process in their network.
const (
	home, away, witness = 1, 2, 3
	bmcAddress          = "10.77.0.254"
)

type sites struct {
	*testing.T
	*lab.Lab

	dir string
}

func (s sites) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s sites) path(format string, args ...any) string {
	return filepath.Join(s.dir, fmt.Sprintf(format, args...))
}

// reach gives a node its way to a storage, and lose takes it.
func (s sites) reach(node int, site string) {
	at := s.path("%d-%s", node, site)
	s.must(os.MkdirAll(at, 0o750))
	s.must(syscall.Mount(s.SiteDir(site), at, "", syscall.MS_BIND, ""))
	s.Cleanup(func() { _ = syscall.Unmount(at, syscall.MNT_DETACH) }) // it may be lost already
}

func (s sites) lose(node int, site string) {
	s.must(syscall.Unmount(s.path("%d-%s", node, site), syscall.MNT_DETACH))
}

func newSites(t *testing.T) sites {
	t.Helper()
	s := sites{T: t, dir: t.TempDir()}
	var err error
	s.Lab, err = lab.New(t.Context(), lab.Options{Dir: s.dir, Binary: *binary, Nodes: 3})
	s.must(err)
	t.Cleanup(func() { s.must(s.Close(t.Context())) })
	return s
}

func start(t *testing.T) sites {
	t.Helper()
	s := newSites(t)
	s.installFence()
	s.startNodes(func(n *lab.Node, site string) string {
		text := "site: " + site + "\n"
		if n.ID != witness {
			text += fmt.Sprintf("steps: [{name: power, when: fence, exec: %s}]\n"+
				"backends: [{name: aa, cluster: %s, driver: file, options: {sites: {default: %s-default, site-b: %[3]s-site-b}}}]\n", s.path("fence"), lab.Cluster, s.path("%d", n.ID))
		}
		return text
	})
	return s
}

// startNodes starts each node with further settings in place of its backends.
func (s sites) startNodes(settings func(n *lab.Node, site string) string) {
	for i, n := range s.Nodes {
		text, err := os.ReadFile(n.Config())
		s.must(err)
		text, _, _ = bytes.Cut(text, []byte("backends:"))
		text = append(text, settings(n, lab.Sites()[i])...)
		for _, site := range lab.Sites()[:2] {
			s.must(os.MkdirAll(s.SiteDir(site), 0o750))
			s.reach(n.ID, site)
		}
		s.must(os.WriteFile(n.Config(), text, 0o600))
		s.must(n.Start(s.Context()))
	}
}

// installFence takes the program from the manual, and starts the BMC of one host.
func (s sites) installFence() {
	page, err := os.ReadFile("../../../../docs/hooks.md")
	s.must(err)
	_, program, _ := strings.Cut(string(page), "```sh\n")
	program, _, _ = strings.Cut(program, "```")
	for name, text := range map[string]string{
		"fence": strings.ReplaceAll(program, "/etc/lockstep", s.dir), "bmcs-default": "compute1 " + bmcAddress, "bmc-password": "secret", "known": "secret", "power": "",
	} {
		s.must(os.WriteFile(s.path("%s", name), []byte(text), 0o700))
	}
	bmc := exec.CommandContext(s.Context(), "/usr/bin/python3", "bmc.py", s.path("power"), bmcAddress, s.path("known"))
	bmc.Stderr = os.Stderr
	s.must(bmc.Start())
	s.Cleanup(func() { _ = bmc.Wait() }) // the end of the test kills it
}

// await repeats a command at the second site until its output has a text, or it succeeds if that is empty.
func (s sites) await(command, want string) string {
	s.Helper()
	for end := time.Now().Add(150 * time.Second); ; <-time.After(time.Second) {
		cmd := exec.CommandContext(s.Context(), *binary, strings.Fields(command)...)
		cmd.Env = append(os.Environ(), "LOCKSTEP_ADDR=http://"+s.Network.Address(away, lab.API))
		out, err := cmd.CombinedOutput()
		if (err == nil || want != "") && strings.Contains(string(out), want) {
			s.Logf("$ lockstep %s\n%s", command, out)
			return string(out)
		}
		if time.Now().After(end) {
			log, _ := os.ReadFile(s.Nodes[away-1].Log())
			s.Fatalf("lockstep %s lacks %q: %v\n%s\n%s", command, want, err, out, log[max(len(log)-4000, 0):])
		}
	}
}

func (s sites) hostIsOn() bool {
	_, err := os.Stat(s.path("power"))
	return err == nil
}

func (s sites) nothingHasMoved() {
	s.Helper()
	if strings.Contains(s.await("history failovers list", ""), lab.Cluster) || !s.hostIsOn() {
		s.Fatal("the policy has acted")
	}
}

func TestOnlyALostSiteFailsOver(t *testing.T) {
	s := start(t)
	for _, command := range []string{
		"volume type create mirrored --replicated", "volume create --size 1 --type mirrored --wait", "drill chaos@aa site-b --yes --wait",
		"rpo set chaos@aa --rpo 10m", "auto set berlin --clusters chaos@aa --to site-b --mode on",
	} {
		s.await(command, "")
	}
	s.await("auto show", "would fail over")

	s.Nodes[witness-1].Kill()
	s.await("auto show", "too few voters are left")
	s.nothingHasMoved()
	s.must(s.Nodes[witness-1].Start(t.Context()))
	s.await("auto show", "would fail over")

	s.await("node transfer node2", "") // the first site then loses its lease, and only the witness hears it
	mend := s.Network.Break(lab.Rule{From: []int{home, away}, To: []int{home, away}, Cut: true})
	s.lose(home, "site-b")
	s.lose(away, "default")
	s.await("status", "does not fail over")
	<-time.After(30 * time.Second) // until the last testimony under its lease is older than the patience
	s.await("auto show", "has answered node1@aa")
	s.nothingHasMoved()

	s.must(os.WriteFile(s.path("bmc-password"), []byte("wrong"), 0o600))
	s.Nodes[home-1].Kill()
	s.await("status", "is retrying step")
	s.nothingHasMoved()
	s.must(os.WriteFile(s.path("bmc-password"), []byte("secret\n"), 0o600))
	if s.await("history failovers export latest", "has been unreachable from every member"); s.hostIsOn() {
		t.Error("the host is on")
	}
	s.await("auto show", "is disarmed")

	mend()
	s.reach(home, "site-b")
	s.reach(away, "default")
	s.must(s.Nodes[home-1].Start(t.Context()))
	s.actsAgainAfterTheFailback()
}

// actsAgainAfterTheFailback types what the manual says, and loses the site a second time.
func (s sites) actsAgainAfterTheFailback() {
	s.must(os.WriteFile(s.path("power"), nil, 0o600))
	for _, command := range []string{"failback chaos@aa --yes --wait", "drill chaos@aa site-b --yes --wait", "auto arm berlin"} {
		s.await(command, "")
	}
	s.await("auto show", "would fail over")
	s.Nodes[home-1].Kill()
	s.lose(away, "default")
	s.await("auto show", "is disarmed")
	if s.await("cluster show chaos@aa -o json", `"active_backend_id": "site-b"`); s.hostIsOn() {
		s.Error("the host is on after the second failover")
	}
}
