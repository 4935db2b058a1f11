package cli_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// newTerminal returns the user's and the program's end of a pseudo-terminal.
func newTerminal(t *testing.T) (keyboard, in *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = keyboard.Close() })
	fd := int(keyboard.Fd())
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	in, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close() })
	return keyboard, in
}

// terminalWith returns a pseudo-terminal on which the user has typed a line.
func terminalWith(t *testing.T, line string) *os.File {
	t.Helper()
	keyboard, in := newTerminal(t)
	if _, err := fmt.Fprintln(keyboard, line); err != nil {
		t.Fatal(err)
	}
	return in
}

func TestAMissingOrUnknownSiteIsRefusedBeforeTheConfirmation(t *testing.T) {
	t.Parallel()
	const missing, unknown, question = "add site-b or site-c to the command", `no site "site-x": name site-b or site-c`, "to continue"
	for _, tc := range []struct{ command, site, want string }{
		{"failover", "", missing},
		{"failover", "site-x", unknown},
		{"failover", "site-b", question},
		{"switchover", "", missing},
		{"drill", "", missing},
		{"drill", "site-x", unknown},
		{"drill", "site-b", question},
	} {
		mux := cannedAPI{http.NewServeMux()}
		cl := client.Cluster{Name: "dev@files", ActiveBackendID: "default", Targets: []string{"site-b", "site-c"}}
		mux.says("GET /v1/clusters", http.StatusOK, jsonObject{"clusters": []client.Cluster{cl}})
		mux.says("GET /v1/clusters/dev@files", http.StatusOK, cl)
		mux.says("POST /", http.StatusOK, client.Plan{Version: "1", Cluster: "dev@files", From: "default", Target: tc.site})
		s := httptest.NewServer(mux)

		var out bytes.Buffer
		args := append([]string{"--addr", s.URL, tc.command, "dev@files"}, strings.Fields(tc.site)...)
		code := cli.Main(t.Context(), cli.Process{Args: args, In: terminalWith(t, "n"), Out: &out, Err: &out})
		s.Close()

		wantCode := term.ExitRefused
		if tc.want == question {
			wantCode = term.ExitUsage
		}
		if code != wantCode || !strings.Contains(out.String(), tc.want) {
			t.Errorf("%s %s: got exit code %d and %q, want %d and %q", tc.command, tc.site, code, &out, wantCode, tc.want)
		}
	}
}

func TestARefusalWithoutAPromptNamesTheSites(t *testing.T) {
	t.Parallel()
	const missing, mistyped = "add site-b or site-c to the command", `no site "siteb": name site-b or site-c`
	impossible := client.Plan{Version: "1", Cluster: "dev@files", From: "default"}
	invalid := refusalBody(http.StatusBadRequest, "invalid", "name one")
	notFound := refusalBody(http.StatusNotFound, "not_found", "no such cluster")
	for _, tc := range []struct {
		line   string
		status int
		answer any
		want   string
	}{
		{"failover --dry-run", http.StatusOK, impossible, missing},
		{"failover --yes", http.StatusBadRequest, invalid, missing},
		{"drill --yes", http.StatusBadRequest, invalid, missing},
		{"drill dev@files siteb --yes", http.StatusBadRequest, invalid, mistyped},
		{"failover siteb --dry-run", http.StatusNotFound, notFound, mistyped},
		{"drill siteb --yes", http.StatusNotFound, notFound, mistyped},
	} {
		mux := cannedAPI{http.NewServeMux()}
		cl := client.Cluster{Name: "dev@files", ActiveBackendID: "default", Targets: []string{"site-b", "site-c"}}
		mux.says("GET /v1/clusters", http.StatusOK, jsonObject{"clusters": []client.Cluster{cl}})
		mux.says("GET /v1/clusters/dev@files", http.StatusOK, cl)
		mux.says("POST /", tc.status, tc.answer)
		s := httptest.NewServer(mux)
		code, _, stderr := run(t, s.URL, strings.Fields(tc.line)...)
		s.Close()
		if code != term.ExitRefused || !strings.Contains(stderr, tc.want) {
			t.Errorf("%s: got exit code %d and %q, want %q", tc.line, code, stderr, tc.want)
		}
	}
}

func TestAFailoverToTheActiveSiteWarnsOfALossOnlyIfTheClusterIsHeld(t *testing.T) {
	t.Parallel()
	for want, checks := range map[string][]client.Check{
		"no volume changes its site. Type": {{Name: "request"}},
		"stays behind. Type":               {{Name: "request"}, {Name: "quorum"}},
	} {
		mux := cannedAPI{http.NewServeMux()}
		mux.says("POST /", http.StatusOK, client.Plan{Version: "1", Cluster: "dev@files", From: "default", Target: "default", Possible: true, Checks: checks})
		s := httptest.NewServer(mux)
		var out bytes.Buffer
		cli.Main(t.Context(), cli.Process{Args: []string{"--addr", s.URL, "failover", "dev@files", "default"}, In: terminalWith(t, "n"), Out: &out, Err: &out})
		s.Close()
		if !strings.Contains(out.String(), want) {
			t.Errorf("got %q, want %q", &out, want)
		}
	}
}

func TestTheUndeleteCommandStaysOnOneLine(t *testing.T) {
	t.Parallel()
	const id = "5b24486e-0000-4000-8000-000000000001"
	mux := cannedAPI{http.NewServeMux()}
	mux.says("GET /", http.StatusOK, jsonObject{"volume": jsonObject{"id": id}, "volumes": []jsonObject{{"id": id, "name": "db"}}})
	mux.says("DELETE /", http.StatusAccepted, jsonObject{})
	mux.says("GET /v1/deleted-volumes", http.StatusOK, client.DeletedVolumes{Volumes: []client.DeletedVolume{{ID: id, State: "retained"}}})
	s := httptest.NewServer(mux)
	defer s.Close()
	user, screen := newTerminal(t)
	if err := unix.IoctlSetWinsize(int(screen.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}); err != nil {
		t.Fatal(err)
	}

	cli.Main(t.Context(), cli.Process{Args: []string{"--addr", s.URL, "volume", "delete", "db"}, Out: screen, Err: screen})
	_ = screen.Close()
	shown, _ := io.ReadAll(user) // it ends with EIO, because the other end is closed
	if !strings.Contains(string(shown), "lockstep volume undelete "+id) {
		t.Errorf("got %q", shown)
	}
}
