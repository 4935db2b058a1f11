package cli_test

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

// The cloud's authority also vouches for a node, but turns no address into HTTPS.
func TestACloudGivesTheTokenAndTheAuthority(t *testing.T) {
	t.Chdir(t.TempDir())
	both := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v3/auth/tokens":
			w.Header().Set("X-Subject-Token", "from-keystone")
			w.WriteHeader(http.StatusCreated)
			_, _ = io.WriteString(w, `{"token": {"catalog": []}}`)
		case r.Header.Get("X-Auth-Token") == "from-keystone":
			_, _ = io.WriteString(w, `{"leader": "node1", "peers": []}`)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	secure, plain := httptest.NewTLSServer(both), httptest.NewServer(both)
	defer secure.Close()
	defer plain.Close()
	for name, content := range map[string][]byte{
		"ca.pem":      pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}),
		"clouds.yaml": []byte("clouds: {east: {cacert: ca.pem, auth: {auth_url: '" + secure.URL + "/v3', username: ann, password: pw, project_name: shop}}}"),
	} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("OS_CLOUD", "east")
	for _, variable := range []string{"OS_AUTH_URL", "OS_AUTH_TYPE", "OS_CACERT", "OS_CLIENT_CONFIG_FILE", "LOCKSTEP_TOKEN", "LOCKSTEP_CACERT"} {
		t.Setenv(variable, "")
	}
	for _, addr := range []string{secure.URL, strings.TrimPrefix(plain.URL, "http://")} {
		if code, _, stderr := runs(t, "node", "list", "--addr", addr); code != 0 {
			t.Errorf("%s: exit code %d: %s", addr, code, stderr)
		}
	}
}
