package process_test

import (
	"bytes"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// ownTemp gives a test its own temporary directory, in which no other agent removes sockets.
func ownTemp(t *testing.T) {
	t.Helper()
	temp, err := os.MkdirTemp("/tmp", "") //nolint:usetesting // the path of t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(temp) })
	t.Setenv("TMPDIR", temp)
}

// sockets returns the only socket directory in the temporary directory.
func sockets(t *testing.T) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(os.TempDir(), "lockstep-*"))
	if err != nil || len(found) != 1 {
		t.Fatalf("socket directories: %q, %v", found, err)
	}
	return found[0]
}

func isThere(t *testing.T, path string) bool {
	t.Helper()
	_, err := os.Lstat(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return err == nil
}

// A driver's socket is in a private directory. If an agent is killed, the next agent
// removes that directory, even if it has another data directory.
func TestSocketsOfAKilledAgentAreRemoved(t *testing.T) {
	ownTemp(t)
	dir := t.TempDir()
	agent := startAgent(t, dir, "busy")
	driver := await(t, dir, "begin busy")
	left := sockets(t)
	if info, err := os.Lstat(left); err != nil || !info.IsDir() || info.Mode().Perm() != 0o700 {
		t.Fatalf("%s: %v, %v", left, info, err)
	}
	if err := agent.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = agent.Wait() // returns the signal
	eventually(t, "the end of the process", func() bool { return gone(driver.pid) })
	if !isThere(t, left) {
		t.Fatal("no directory was left: this test proves nothing")
	}
	dir = t.TempDir()
	d, _ := opened(t, config(dir, ""), leased(ample), nil)
	next := sockets(t)
	if isThere(t, left) {
		t.Errorf("the next agent kept %s", left)
	}
	if err := create(t.Context(), d, "second"); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(await(t, dir, "begin second").pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-d.Lost()
	_ = d.Close() // returns the error that the process was lost
	if isThere(t, next) {
		t.Errorf("a killed driver left %s behind", next)
	}
}

// An agent removes only the directories of its own user that this package has created and left.
func TestSocketsOfOthersStay(t *testing.T) {
	ownTemp(t)
	opened(t, config(t.TempDir(), ""), leased(ample), nil)
	running := sockets(t)
	link, unlocked := running+"LINK", filepath.Join(os.TempDir(), "lockstep-driver-EARLIER")
	stay := []string{running, link, unlocked}
	err := errors.Join(os.Symlink(t.TempDir(), link), os.Mkdir(unlocked, 0o700))
	if foreign := running + "FOREIGN"; os.Geteuid() == 0 {
		stay, err = append(stay, foreign), errors.Join(err, os.Mkdir(foreign, 0o700), os.Chown(foreign, 1, 1))
	}
	if err != nil {
		t.Fatal(err)
	}
	opened(t, config(t.TempDir(), ""), leased(ample), nil)
	for _, other := range stay {
		if !isThere(t, other) {
			t.Errorf("the agent removed %s", other)
		}
	}
}

// A driver opens although TMPDIR is wrong.
func TestDriverOpensWithoutATemporaryDirectory(t *testing.T) {
	for name, temp := range map[string]func(*testing.T) string{
		"missing":  func(t *testing.T) string { return filepath.Join(t.TempDir(), "x") },
		"relative": func(*testing.T) string { return "." },
		"a file": func(t *testing.T) string {
			file := filepath.Join(t.TempDir(), "x")
			if err := os.WriteFile(file, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			return file
		},
		"too long for a socket": func(t *testing.T) string {
			dir := filepath.Join(t.TempDir(), strings.Repeat("x", 100))
			if err := os.Mkdir(dir, 0o700); err != nil {
				t.Fatal(err)
			}
			return dir
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("TMPDIR", temp(t))
			opened(t, config(dir, ""), leased(ample), nil)
		})
	}
}

// A driver answers only its own agent. The socket uses TLS, with a certificate that each
// side has created for the other.
func TestSocketAnswersOnlyItsAgent(t *testing.T) {
	ownTemp(t)
	dir := t.TempDir()
	opened(t, config(dir, ""), leased(ample), nil)
	found, err := filepath.Glob(filepath.Join(sockets(t), "*", "plugin*"))
	if err != nil || len(found) != 1 {
		t.Fatalf("%v, %v", found, err)
	}
	conn, err := new(net.Dialer).DialContext(t.Context(), "unix", found[0])
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	plain := append([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), 0, 0, 0, 4, 0, 0, 0, 0, 0) // and empty settings
	if _, err := conn.Write(plain); err != nil {
		t.Fatal(err)
	}
	answer := make([]byte, 9)
	n, _ := conn.Read(answer)
	if n > 3 && answer[3] == 4 && !bytes.HasPrefix(answer, []byte{21}) { // HTTP/2 settings, not a TLS alert
		t.Errorf("the driver answered a client without a certificate: %v", answer[:n])
	}
}

// The agent rejects a driver that presents no certificate.
func TestDriverWithoutItsCertificateIsRefused(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), "")
	cfg.Command = []string{os.Args[0], "plain"}
	open, err := process.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	lines := &log{}
	if d, err := open(t.Context(), request(leased(ample), nil, lines.logger())); err == nil {
		t.Error("Open accepted a driver without TLS", d.Close())
	}
}
