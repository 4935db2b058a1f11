package cli_test

import (
	"bytes"
	"fmt"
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

// terminalWith returns a pseudo-terminal on which the user has typed a line.
func terminalWith(t *testing.T, line string) *os.File {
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
	in, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close() })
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
