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

// sockets returns the socket directory that the note of the service in dir names.
func sockets(t *testing.T, dir string) string {
	t.Helper()
	noted, err := os.ReadFile(filepath.Join(dir, "drivers", "lock.sockets"))
	if err != nil {
		t.Fatal(err)
	}
	name, _, _ := strings.Cut(string(noted), "\n")
	return name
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
// removes that directory, and nothing else.
func TestSocketsOfAKilledAgentAreRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	agent := startAgent(t, dir, "busy")
	driver := await(t, dir, "begin busy")
	left := sockets(t, dir)
	if info, err := os.Lstat(left); err != nil || !info.IsDir() || info.Mode().Perm() != 0o700 {
		t.Fatalf("%s: %v, %v", left, info, err)
	}
	beside := left + "x"
	if err := os.Mkdir(beside, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(beside) })
	if err := agent.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the end of the process", func() bool { return gone(driver.pid) })
	if !isThere(t, left) {
		t.Fatal("no directory was left: this test proves nothing")
	}
	d, _ := opened(t, config(dir, ""), leased(ample), nil)
	next := sockets(t, dir)
	if isThere(t, left) || !isThere(t, next) || !isThere(t, beside) {
		t.Errorf("sockets of the killed driver %v, of the next %v, of another %v", isThere(t, left), isThere(t, next), isThere(t, beside))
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

// The next agent removes the directory in a note only if this package created it and it
// belongs to this user.
func TestSocketsOfOthersStay(t *testing.T) {
	t.Parallel()
	for name, lay := range map[string]func(t *testing.T, temp string) string{
		"another name": func(t *testing.T, temp string) string {
			other := filepath.Join(temp, "keep")
			if err := os.Mkdir(other, 0o700); err != nil {
				t.Fatal(err)
			}
			return other
		},
		"a link": func(t *testing.T, temp string) string {
			link := filepath.Join(temp, "lockstep-driver-LINK")
			if err := os.Symlink(t.TempDir(), link); err != nil {
				t.Fatal(err)
			}
			return link
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			other := lay(t, t.TempDir())
			if err := errors.Join(os.Mkdir(filepath.Join(dir, "drivers"), 0o700),
				os.WriteFile(filepath.Join(dir, "drivers", "lock.sockets"), []byte(other), 0o600)); err != nil {
				t.Fatal(err)
			}
			opened(t, config(dir, ""), leased(ample), nil)
			if !isThere(t, other) {
				t.Errorf("the driver removed %s", other)
			}
		})
	}
}

// A full disk must not keep a driver from opening, because a failover may need it.
func TestDriverOpensOnAFullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	note := filepath.Join(dir, "drivers", "lock.sockets")
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "drivers"), 0o700), os.Symlink("/dev/full", note)); err != nil {
		t.Fatal(err)
	}
	opened(t, config(dir, ""), leased(ample), nil)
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
		t.Run(name, func(t *testing.T) { opensWithout(t, temp(t)) })
	}
}

// opensWithout opens a driver whose temporary directory is unusable. The directory that an
// earlier driver left there cannot be removed either.
func opensWithout(t *testing.T, unusable string) {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("TMPDIR", unusable)
	left := filepath.Join(unusable, "lockstep-driver-LEFT")
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "drivers"), 0o700),
		os.WriteFile(filepath.Join(dir, "drivers", "lock.sockets"), []byte(left), 0o600)); err != nil {
		t.Fatal(err)
	}
	opened(t, config(dir, ""), leased(ample), nil)
}

// A driver answers only its own agent. The socket uses TLS, with a certificate that each
// side has created for the other.
func TestSocketAnswersOnlyItsAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	opened(t, config(dir, ""), leased(ample), nil)
	found, err := filepath.Glob(filepath.Join(sockets(t, dir), "*", "plugin*"))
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
