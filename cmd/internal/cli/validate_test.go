package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// A configuration is valid only if the agent can start with the files that it names. Each
// problem names the field.
func TestValidateReadsTheFilesToo(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, err := tlsfiles.CreateAuthority(dir, "east", 10)
	for _, node := range []string{"node1", "node2"} {
		if err == nil {
			_, err = tlsfiles.CreateCertificate(dir, node, nil, 5)
		}
	}
	if err == nil {
		_, err = tlsfiles.CreateGossipKey(dir)
	}
	for name, mode := range map[string]os.FileMode{"tokens.yaml": 0o600, "loose.yaml": 0o644} {
		if err == nil {
			err = writeWithMode(filepath.Join(dir, name), "tokens: []\n", mode)
		}
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "list.yaml"), []byte("- {id: a}\n"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	good := fmt.Sprintf(`node: node1
deployment: east
data_dir: %[1]s/data
bootstrap_expect: 1
tls: {ca: %[1]s/ca.pem, cert: %[1]s/node1.pem, key: %[1]s/node1-key.pem}
gossip: {key_file: %[1]s/gossip.key}
auth: {mode: tokens, tokens: %[1]s/tokens.yaml}
`, dir)
	for name, tc := range map[string]struct {
		change []string // old and new text
		says   []string // empty: it is valid
	}{
		"good":                         {nil, nil},
		"token file with a loose mode": {[]string{"/tokens.yaml", "/loose.yaml"}, []string{"auth.tokens: ", "mode 0644", "chmod 600"}},
		"no certificate":               {[]string{"/node1.pem", "/none.pem"}, []string{"tls.cert: open ", "none.pem: no such file"}},
		"certificate of another node": {
			[]string{"/node1.pem", "/node2.pem", "/node1-key.pem", "/node2-key.pem"},
			[]string{"tls.cert: ", `certificate of node "node2"`, `this is node "node1"`},
		},
		"list without its first line": {[]string{"/tokens.yaml", "/list.yaml"}, []string{"auth.tokens: ", `must begin with the line "tokens:"`}},
		"no driver program":           {[]string{"bootstrap_expect: 1", "bootstrap_expect: 1\nbackends: [{name: a, driver: /none/driver}]"}, []string{"backend a: driver: ", "/none/driver", "no such file"}},
		"no authority":                {[]string{"/ca.pem", "/none.pem"}, []string{"tls.ca: "}},
		"two mistakes":                {[]string{"/gossip.key", "/none.key", "/tokens.yaml", "/none.yaml"}, []string{"gossip.key_file: ", "auth.tokens: "}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "node1.yaml")
			if err := os.WriteFile(path, []byte(strings.NewReplacer(tc.change...).Replace(good)), 0o600); err != nil {
				t.Fatal(err)
			}
			code, _, stderr := run(t, "h:1", "config", "validate", path)
			if want := map[bool]int{true: term.ExitDone, false: term.ExitError}[len(tc.says) == 0]; code != want {
				t.Errorf("exit code %d, want %d: %s", code, want, stderr)
			}
			if _, stdout, _ := run(t, "h:1", "config", "validate", path, "-o", "json"); len(tc.says) == 0 && !strings.Contains(stdout, `"valid": true`) {
				t.Errorf("JSON output = %q", stdout)
			}
			for _, part := range tc.says {
				if !strings.Contains(stderr, part) {
					t.Errorf("the output does not contain %q: %s", part, stderr)
				}
			}
		})
	}
}

func TestValidateWarnsOfAnEmptyPolicyFile(t *testing.T) {
	t.Parallel()
	for policies, warns := range map[string]bool{"": true, "\n": true, "{}\n": false, "volume:failover_host: [admin]\n": false} {
		dir := t.TempDir()
		node := fmt.Sprintf("node: a\ndeployment: b\ndata_dir: data\nbootstrap_expect: 1\nauth: {policies: %s/policies.yaml}\n", dir)
		for name, text := range map[string]string{"node.yaml": node, "policies.yaml": policies} {
			if err := writeWithMode(filepath.Join(dir, name), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		code, _, stderr := run(t, "h:1", "config", "validate", filepath.Join(dir, "node.yaml"))
		if code != term.ExitDone || strings.Contains(stderr, "auth.policies is empty") != warns {
			t.Errorf("%q: exit code %d: %s", policies, code, stderr)
		}
	}
}

func TestValidateAndPolicyListShowACloudsRules(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	node, file := filepath.Join(dir, "node.yaml"), filepath.Join(dir, "policy.yaml")
	write := func(path, text string) {
		if err := writeWithMode(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(node, "node: a\ndeployment: b\ndata_dir: data\nbootstrap_expect: 1\nauth: {policies: "+file+"}\n")
	write(file, "group:update_group_snapshot: '!'\nvolume:delete: role:storage\n")
	for command, want := range map[string]string{"config validate": "digest", "security policy list --config": "role:storage", "security policy list --rules --config": file + ":2"} {
		code, stdout, stderr := run(t, "h:1", append(strings.Fields(command), node)...)
		if code != term.ExitDone || !strings.Contains(stdout, want) || !strings.Contains(stderr, file+":1: group:update_group_snapshot has no effect") {
			t.Errorf("%s: exit code %d: %.300s %s", command, code, stdout, stderr)
		}
	}
	write(file, "\nvolume:delete: http://judge.example.org\n")
	if code, _, stderr := run(t, "h:1", "config", "validate", node); code == term.ExitDone || !strings.Contains(stderr, file+":2: volume:delete") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestACloudsPolicyFileIsTriedWhereItIs(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "policy.yaml")
	if err := writeWithMode(file, `"volume:extend": "role:storage"`, 0o644); err != nil {
		t.Fatal(err)
	}
	if code, stdout, stderr := runs(t, "security", "policy", "list", "--file", file); code != 0 || !strings.Contains(stdout, "role:storage") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}
