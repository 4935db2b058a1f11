package cli_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// initIn runs init, which must succeed, and returns all that it has printed.
func initIn(t *testing.T, dir, args string) string {
	t.Helper()
	code, stdout, stderr := runs(t, append([]string{"init", dir}, strings.Fields(args)...)...)
	if code != term.ExitDone {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	return stdout + stderr
}

func configOf(t *testing.T, dir, node string) config.Config {
	t.Helper()
	cfg, err := config.Load(filepath.Join(dir, node, "lockstep.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestInitWritesFoldersThatRunInPlace(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), `Zoë's "$HOME": #1`)
	printed := initIn(t, dir, "007=localhost null=127.0.0.1:9786 c=[::1] --deployment east --user alice -o json")
	for _, node := range []string{"007", "null", "c"} {
		_, stdout, stderr := runs(t, "config", "validate", filepath.Join(dir, node, "lockstep.yaml"))
		if !strings.Contains(stdout, "is valid: node "+node+" of deployment east, 1 backend") || stderr != "" {
			t.Errorf("%s: %s%s", node, stdout, stderr)
		}
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", `. "$0/operator.env" && printenv LOCKSTEP_ADDR LOCKSTEP_CACERT LOCKSTEP_TOKEN`, dir).Output()
	token, ok := strings.CutPrefix(strings.TrimSpace(string(out)), "localhost:9776,127.0.0.1:9786,[::1]:9776\n"+dir+"/tls/ca.pem\n")
	if err != nil || !ok {
		t.Fatalf("the environment is %q, %v", out, err)
	}
	known, err := auth.OpenTokens(configOf(t, dir, "c").Auth.Tokens, secretfile.Read)
	if err != nil {
		t.Fatal(err)
	}
	if caller, err := known.Authenticate(t.Context(), token); err != nil || caller.User != "alice" || caller.Roles[0] != auth.RoleAdmin {
		t.Errorf("the token is of %+v, %v", caller, err)
	}
	if strings.Contains(printed, token) {
		t.Errorf("the command printed the token: %s", printed)
	}
}

func TestInitWritesFoldersForThePackage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if printed := initIn(t, dir, "a=192.0.2.1@default b=192.0.2.2@paris c=192.0.2.3@rome --witness c"); strings.Contains(printed, "warning") {
		t.Error(printed)
	}
	b := configOf(t, dir, "b")
	targets, err := b.Backends[0].ReplicationTargets()
	got := fmt.Sprintln(b.Site, b.DataDir, b.TLS.Key, b.Raft.Listen, targets, err, len(configOf(t, dir, "c").Backends))
	if want := "paris /var/lib/lockstep /etc/lockstep/b-key.pem 192.0.2.2:9777 [paris] <nil> 0\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
	keys, _ := filepath.Glob(filepath.Join(dir, "[ab]", "*-key.pem"))
	if want := []string{dir + "/a/a-key.pem", dir + "/b/b-key.pem"}; !slices.Equal(keys, want) {
		t.Errorf("the nodes get %q, want only their own keys", keys)
	}
}

func TestInitLetsAnEighthNodeJoin(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var nodes []string
	for i := 1; i <= 8; i++ {
		nodes = append(nodes, fmt.Sprintf("n%d=192.0.2.%[1]d", i))
	}
	initIn(t, dir, strings.Join(nodes, " "))
	if seventh, eighth := configOf(t, dir, "n7").BootstrapExpect, configOf(t, dir, "n8").BootstrapExpect; seventh != 7 || eighth != 0 {
		t.Errorf("they expect %d and %d founders, want 7 and 0", seventh, eighth)
	}
}

func TestInitWarnsOfASiteWithTheMajority(t *testing.T) {
	t.Parallel()
	if printed := initIn(t, t.TempDir(), "a=192.0.2.1@default b=192.0.2.2@paris c=192.0.2.3@paris"); !strings.Contains(printed, "warning: without paris") {
		t.Error(printed)
	}
}

func TestInitOverwritesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initIn(t, dir, "a=192.0.2.1")
	code, _, stderr := runs(t, "init", dir, "a=192.0.2.2")
	if code == term.ExitDone || !strings.Contains(stderr, "name a new or empty directory") || configOf(t, dir, "a").API.Listen != "192.0.2.1:9776" {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestInitThatFailsLeavesNoFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o777); err != nil { // noticed only after the first key is written
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"":                               "NAME=HOST is missing",
		"192.0.2.1":                      "must be NAME=HOST[:PORT][@SITE]",
		"../a=192.0.2.1":                 `name "../a"`,
		"a=192.0.2.1@..":                 `site ".."`,
		"tls=192.0.2.1":                  "choose another name",
		"a=192.0.2.1:65534":              "must be 1 to 65533",
		"a=192.0.2.256":                  "must be one IP address",
		"a=-x":                           "must be one IP address",
		"a=192.0.2.1 --ceph b=192.0.2.2": `pool "b=192.0.2.2"`,
		"a=192.0.2.1 --add":              "name the directory that",
		"a=0.0.0.0":                      "other nodes cannot reach",
		"a=192.0.2.1 a=192.0.2.2":        `two nodes are called "a"`,
		"a=192.0.2.1 b=192.0.2.1:1":      "its own machine",
		"a=192.0.2.1 b=127.0.1.1":        "cannot reach each other",
		"a=127.0.0.1 b=127.0.0.1:9778":   "would share ports",
		"a=192.0.2.1@paris":              `must be called "default"`,
		"a=192.0.2.1 --witness b":        `--witness "b"`,
		"a=192.0.2.1 --witness a":        "no node would serve",
		"a=192.0.2.1 --user a:b":         `user "a:b"`,
		"a=192.0.2.1":                    "chmod go-w",
	} {
		code, _, stderr := runs(t, append([]string{"init", dir}, strings.Fields(args)...)...)
		if left, _ := os.ReadDir(dir); code == term.ExitDone || !strings.Contains(stderr, want) || strings.Contains(stderr, "--dir") || len(left) > 0 {
			t.Errorf("%s: exit code %d, left %v, and %q; want %q", args, code, left, stderr, want)
		}
	}
}

func textOf(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestInitWorksWhereTheGroupMayWrite(t *testing.T) {
	t.Parallel()
	for _, below := range []string{"", "prod"} {
		dir := t.TempDir()
		if err := os.Chmod(dir, 0o775); err != nil {
			t.Fatal(err)
		}
		dir = filepath.Join(dir, below)
		initIn(t, dir, "a=127.0.0.1")
		initIn(t, dir, "--add 007=127.0.0.2 --witness 007")
		if err := os.RemoveAll(filepath.Join(dir, "a")); err != nil { // the added node must not need it
			t.Fatal(err)
		}
		if _, stdout, stderr := runs(t, "config", "validate", filepath.Join(dir, "007", "lockstep.yaml")); !strings.Contains(stdout, "0 backends") || stderr != "" {
			t.Error(stdout, stderr)
		}
	}
}

func TestInitAddsAWitnessWithoutHooks(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"hooks", "steps"} {
		dir := t.TempDir()
		initIn(t, dir, "a=127.0.0.1")
		edited := textOf(t, dir, "a", "lockstep.yaml") + key + ": [{name: dns, when: after, exec: /bin/true}]\n"
		if err := os.WriteFile(filepath.Join(dir, "a", "lockstep.yaml"), []byte(edited), 0o600); err != nil {
			t.Fatal(err)
		}
		initIn(t, dir, "--add w=127.0.0.2 --witness w")
		if hooks := configOf(t, dir, "w").Steps; len(hooks) > 0 {
			t.Errorf("with the key %s, the witness has the hooks %v", key, hooks)
		}
		if text := textOf(t, dir, "w", "lockstep.yaml"); !strings.Contains(text, "\nstate_backups:") {
			t.Errorf("the witness has no section state_backups:\n%s", text)
		}
	}
}

func TestInitAddsANodeWithTheSettingsOfAnother(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initIn(t, dir, "a=192.0.2.1@default b=192.0.2.2@paris c=192.0.2.3@rome --witness c --ceph volumes")
	edited := "\ufeff" + strings.ReplaceAll(textOf(t, dir, "b", "lockstep.yaml")+"voters: 5\n", "\n", "\r\n")
	if err := os.WriteFile(filepath.Join(dir, "b", "lockstep.yaml"), []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	initIn(t, dir, "--add d=d.invalid@paris")
	d := configOf(t, dir, "d")
	got := fmt.Sprintln(d.Voters, d.BootstrapExpect, d.TLS.Key, d.Raft.Listen, d.Gossip.Join[0], d.Snapshots.Directory, d.Backends[0].Cluster, d.Backends[0].Targets)
	if want := "5 0 /etc/lockstep/d-key.pem d.invalid:9777 192.0.2.1:9778 /var/lib/lockstep-backups prod@ceph [paris]\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
	if keys, _ := filepath.Glob(filepath.Join(dir, "d", "*-key.pem")); len(keys) != 1 || textOf(t, dir, "d", "secrets.key") != textOf(t, dir, "a", "secrets.key") {
		t.Errorf("it has %q, want its own key and the deployment's secrets.key", keys)
	}
	if want := "ADDR=192.0.2.2:9776,d.invalid:9776,192.0.2.3:9776,192.0.2.1:9776\n"; !strings.Contains(textOf(t, dir, "operator.env"), want) {
		t.Errorf("operator.env lacks %s", want)
	}
	if code, _, stderr := runs(t, "init", dir, "--add", "d=192.0.2.5"); code != term.ExitUsage || !strings.Contains(stderr, "first remove "+dir+"/d") {
		t.Errorf("a name in use: exit code %d: %s", code, stderr)
	}
}

func TestTheEnvironmentOfADeletedDeploymentStopsOnlyRequests(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "prod")
	t.Setenv("LOCKSTEP_CACERT", filepath.Join(dir, "tls", "ca.pem"))
	if code, _, stderr := run(t, node(t), "status"); code != term.ExitUsage || !strings.Contains(stderr, "LOCKSTEP_CACERT: open") {
		t.Errorf("status: exit code %d: %s", code, stderr)
	}
	if code, _, stderr := run(t, node(t), "init", dir, "node1=127.0.0.1"); code != term.ExitDone {
		t.Errorf("init: exit code %d: %s", code, stderr)
	}
}

func TestInitSuggestsABackupStoreForEachSite(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"", " --ceph volumes"} {
		dir := filepath.Join(t.TempDir(), "prod")
		printed := initIn(t, dir, "a=192.0.2.1@default b=192.0.2.2@paris c=192.0.2.3@rome --witness c"+storage)
		if !strings.Contains(printed, "No volume is backed up") {
			t.Errorf("%q: got %s", storage, printed)
		}

		file := filepath.Join(dir, "a", "lockstep.yaml")
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		uncommented := strings.NewReplacer("#volume_backups", "volume_backups", "#  ", "  ").Replace(string(text))
		if err := os.WriteFile(file, []byte(uncommented), 0o600); err != nil {
			t.Fatal(err)
		}
		stores := configOf(t, dir, "a").VolumeBackups.Stores
		if len(stores) != 2 || stores[0].Site != "default" || stores[1].Site != "paris" {
			t.Errorf("%q: got %+v", storage, stores)
		}
	}
}
