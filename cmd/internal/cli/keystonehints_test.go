package cli_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestKeystoneUsersAreToldAboutProjectNamesAndLeftoverTokens(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Header.Get("X-Auth-Token") != "valid" {
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = io.WriteString(w, `{"error": {"code": "unauthorized", "message": "Authentication required"}}`)
			return
		}
		_, _ = io.WriteString(w, `{"quota_set": {}}`)
	}))
	defer server.Close()
	t.Setenv("LOCKSTEP_ADDR", server.URL)
	t.Setenv("OS_CLOUD", "")
	for _, tt := range []struct {
		keystone, token, project, text string
		shown                          bool
	}{
		{server.URL, "valid", "shop", "not a project ID", true},
		{server.URL, "valid", "3d28cb58a1b24c0e9d7f6a5b4c3d2e1f", "not a project ID", false},
		{"", "valid", "shop", "not a project ID", false},
		{server.URL, "old", "shop", "unset LOCKSTEP_TOKEN", true},
		{"", "old", "shop", "unset LOCKSTEP_TOKEN", false},
	} {
		t.Setenv("OS_AUTH_URL", tt.keystone)
		t.Setenv("LOCKSTEP_TOKEN", tt.token)
		_, _, stderr := runs(t, "volume", "quota", "show", tt.project)
		if strings.Contains(stderr, tt.text) != tt.shown {
			t.Errorf("%+v: got %q", tt, stderr)
		}
	}
}
