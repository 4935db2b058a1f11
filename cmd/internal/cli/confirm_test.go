package cli_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// A script confirms every command in the same way. Without a terminal or --yes, the command
// names the flag and changes nothing.
func TestEveryConfirmationIsSkippedWithYes(t *testing.T) {
	t.Parallel()
	for _, path := range []string{
		"cluster adopt", "cluster remove", "cluster settle", "driver verify", "failback", "failover", "node remove", "node revoke", "state confirm", "state recover", "reprotect",
		"node member remove", "cluster site forget", "state restore", "upgrade finalize", "volume forget", "import finish", "import correct", "export", "export cancel",
	} {
		cmd, _, err := cli.Commands().Find(strings.Fields(path))
		if err != nil || cmd.Flags().ShorthandLookup("y") == nil || cmd.Flags().Lookup("yes") == nil {
			t.Errorf("%s has no flag --yes: %v", path, err)
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/clusters/dev@files", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(client.Cluster{Name: "dev@files", Error: "the storage is ahead", Shown: "site-b 7 1"})
	})
	mux.HandleFunc("POST /v1/clusters/dev@files/adopt", func(w http.ResponseWriter, r *http.Request) {
		var asked map[string]string
		if err := json.NewDecoder(r.Body).Decode(&asked); err != nil || asked["confirm"] != "dev@files" || asked["shown"] != "site-b 7 1" {
			t.Errorf("asked for %v, %v", asked, err)
		}
		w.WriteHeader(http.StatusNoContent)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	if code, _, stderr := run(t, s.URL, "cluster", "adopt", "dev@files"); code != term.ExitUsage || !strings.Contains(stderr, "needs --yes without a terminal") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	if code, _, stderr := run(t, s.URL, "cluster", "adopt", "dev@files", "--confirm", "prod@files"); code != term.ExitUsage || !strings.Contains(stderr, `the name is "dev@files"`) {
		t.Errorf("with the name of another cluster: exit code %d: %s", code, stderr)
	}
	if code, stdout, stderr := run(t, s.URL, "cluster", "adopt", "dev@files", "--confirm", "dev@files"); code != term.ExitDone || !strings.Contains(stdout, "adopted dev@files") {
		t.Errorf("with its name: exit code %d: %s%s", code, stdout, stderr)
	}
	if code, stdout, stderr := run(t, s.URL, "cluster", "adopt", "dev@files", "--yes"); code != term.ExitDone || !strings.Contains(stdout, "adopted dev@files") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}

func TestAGroupIsConfirmedAsItWasTyped(t *testing.T) {
	t.Parallel()
	const group = "4eced89d-35d6-4e54-8510-6556139e31bb"
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"id": "f1", "phase": "draining", "groups": [{"id": %q}]}`, group)
	}))
	t.Cleanup(s.Close)
	for confirm, want := range map[string]int{group: term.ExitDone, group[:8]: term.ExitDone, group[:4]: term.ExitUsage, "": term.ExitUsage} {
		if code, _, stderr := run(t, s.URL, "failover", "dev@files", "site-b", "--group", group[:8], "--confirm", confirm); code != want {
			t.Errorf("--confirm %q: exit code %d, want %d: %s", confirm, code, want, stderr)
		}
	}
}

func TestAConfirmationNamesTheVolumesThatTheBackupLacks(t *testing.T) {
	t.Parallel()
	mux := cannedAPI{http.NewServeMux()}
	mux.says("/", http.StatusOK, jsonObject{})
	mux.says("/v1/clusters", http.StatusOK, jsonObject{"clusters": []client.Cluster{{Name: "c@x"}}})
	mux.HandleFunc("/v3/manageable_volumes/detail", func(w http.ResponseWriter, r *http.Request) {
		var page []client.ManageableVolume
		if r.URL.Query().Get("marker") == "" {
			page = []client.ManageableVolume{
				{Reference: client.StorageReference{Name: "volume-known"}, ID: "known"},
				{Reference: client.StorageReference{Name: "volume-newer"}, Safe: true},
			}
		}
		_ = json.NewEncoder(w).Encode(jsonObject{"manageable-volumes": page})
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	want := map[string]int{"volume-newer": 1, "lockstep volume manage c@x REFERENCE --type TYPE": 1, "volume-known": 0}
	screens{t, s.URL}.expect("state confirm", term.ExitDone, want)
	screens{t, s.URL}.expect("state confirm --all --yes", term.ExitDone, want)
}

func TestStateConfirmShowsBothChoicesWhereNovaDisagrees(t *testing.T) {
	t.Parallel()
	closed := client.UnconfirmedVolumes{Count: 2, Volumes: []client.UnconfirmedVolume{
		{ID: "given", ProjectID: "b", UsedBy: "a", NovaInstance: "s1", NovaMayBeOlder: true},
		{ID: "moved", ProjectID: "b", Instances: []string{"s2"}, NovaInstance: "s3", NovaMayBeOlder: true},
	}}
	s := newScreens(t, jsonObject{}, jsonObject{"/v1/unconfirmed-volumes": closed})
	s.expect("state confirm", term.ExitDone, map[string]int{
		"Either record may be the older one":                              2,
		"keep it in project b, type: lockstep state confirm given to":     1,
		"project a, type: lockstep state confirm given --project a":       1,
		"keep Lockstep's record, type: lockstep state confirm moved to":   1,
		"for instance s3, type: lockstep state confirm moved --from-nova": 1,
		"--all": 0,
	})
	s.expect("state confirm --all --yes", term.ExitDone, map[string]int{"contradicts the record: 2 volumes": 1, "--project": 0})
	s.expect("state confirm --all --from-nova --yes", term.ExitUsage, map[string]int{"needs a VOLUME": 1})
}
