package swift_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/swift"
)

func TestTheCatalogLeadsToTheAccountOfABackupsProject(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /east/AUTH_shop/backups/chunk", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /v3/auth/tokens", func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, `{"token": {"project": {"id": "service"}, "catalog": [{"type": "object-store", "endpoints": [
			{"interface": "public", "region_id": "west", "url": "http://%[1]s/west/AUTH_service"},
			{"interface": "public", "region_id": "east", "url": "http://%[1]s/east/AUTH_service"},
			{"interface": "admin", "region_id": "east", "url": "http://%[1]s/east"}]}]}}`, r.Host)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}

	for want, cfg := range map[string]swift.Config{
		"<nil>":               {Region: "east", Insecure: true},
		"does not use https":  {Region: "east"},
		"has 2 public":        {Insecure: true},
		"has 0 internal":      {Interface: "internal", Insecure: true},
		"with the project id": {Interface: "admin", Insecure: true},
	} {
		cfg.URL = swift.FromCatalog
		cfg.Keystone = swift.Keystone{URL: server.URL, Username: "u", PasswordFile: password, Project: "p"}
		store, err := swift.New(cfg, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		container, err := store.Container("shop", "backups")
		if err != nil {
			t.Fatal(err)
		}
		if err := container.Put(t.Context(), "chunk", nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
