package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Without its agent a node can be examined all the same, and the archive for a helper is
// written once.
func TestDoctorOfAStoppedNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, addr := soleNode(t, dir)
	bundle := filepath.Join(dir, "node1.tar.gz")
	code, out, said := runs(t, "doctor", path, "--bundle", bundle)
	for _, want := range []string{"is valid", "MiB are free", "agent", addr + " is free"} {
		if code != 1 || !strings.Contains(out, want) {
			t.Errorf("exit code %d, no %q in:\n%s%s", code, want, out, said)
		}
	}
	if info, err := os.Stat(bundle); err != nil || info.Mode().Perm() != 0o600 || info.Size() == 0 {
		t.Errorf("the archive: %v, %v", info, err)
	}
	if code, _, said := runs(t, "doctor", path, "--bundle", bundle); code != 1 || !strings.Contains(said, "file exists") {
		t.Errorf("an existing file: exit code %d, %s", code, said)
	}
	if code, out, _ := runs(t, "doctor", filepath.Join(dir, "absent.yaml")); code != 1 || !strings.Contains(out, "no such file") {
		t.Errorf("a missing configuration: exit code %d\n%s", code, out)
	}
}

func TestDoctorAsksNovaWithTheServiceAccount(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]string{
		http.StatusOK:        "nova ok Nova lists 1 compute host",
		http.StatusForbidden: "nova warning instance recovery cannot work",
	} {
		cloud := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Path == "/v3/auth/tokens" {
				w.Header().Set("X-Subject-Token", "service")
				w.WriteHeader(http.StatusCreated)
				_, _ = w.Write([]byte(`{"token": {"expires_at": "2999-01-01T00:00:00Z"}}`))
				return
			}
			w.WriteHeader(status)
			_, _ = w.Write([]byte(`{"services": [{"host": "c1", "state": "up", "status": "enabled"}]}`))
		}))
		t.Cleanup(cloud.Close)
		n := vaultNode{t: t, dir: t.TempDir()}
		path, _ := soleNode(t, n.dir)
		n.write(filepath.Join(n.dir, "password"), os.O_CREATE, "secret")
		n.write(path, os.O_APPEND, fmt.Sprintf(
			"auth: {mode: keystone, keystone: {auth_url: '%[1]s/v3', password_file: %[2]s/password}}\nopenstack: {nova: '%[1]s/v2.1'}\n", cloud.URL, n.dir))

		_, out, said := runs(t, "doctor", path)
		if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("no %q in:\n%s%s", want, out, said)
		}
	}
}
