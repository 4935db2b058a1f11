package config_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

func TestNamesAndOptionsStayAsTheyWereTyped(t *testing.T) {
	t.Parallel()
	cfg, err := config.Parse("f", []byte("\uFEFF"+minimal+`backends:
  - {name: one, driver: /bin/true, targets: [000123456701], options: &array {pin: 0123456, pool: fast, version: 2.10}}
  - {name: two, driver: /bin/true, options: {<<: *array, pool: slow, port: 22}}
  - {name: three, driver: file, options: {sites: {default: /a, 02: /b}, block_size: 0x10000}}
---
`))
	if err != nil {
		t.Fatal(err)
	}
	if got := cfg.Backends[0].Targets; !slices.Equal(got, []string{"000123456701"}) {
		t.Errorf("got the targets %q", got)
	}
	const want = `{"pin":"0123456","pool":"slow","port":22,"version":2.10}`
	if got, err := cfg.Backends[1].Options.JSON(nil); err != nil || string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
	var files file.Config
	options, err := cfg.Backends[2].Options.JSON(nil)
	if err == nil {
		err = config.DecodeOptions(options, &files)
	}
	if err != nil || files.Sites["02"] != "/b" || files.BlockSize != 65536 {
		t.Errorf("the file driver got %+v, %v", files, err)
	}
}

func TestAFractionIsNoWholeNumber(t *testing.T) {
	t.Parallel()
	const want = `f:5: voters: "3.7" is not allowed: a whole number`
	if _, err := config.Parse("f", []byte(minimal+"voters: 3.7\n")); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestANodeKeepsTheNamesThatAnEarlierReleaseGaveIt(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		dir, stored string // of the data; empty for a new node
		want        string
	}{
		"new":       {"", "", "007 2026.10 01"},
		"as typed":  {"01", `"node":"007","deployment":"2026.10"`, "007 2026.10 01"},
		"respelled": {"1", `"node":"7","deployment":"2026.1"`, "7 2026.1 1"},
		"foreign":   {"01", `"node":"8","deployment":"2026.10"`, "007 2026.10 01"},
	} {
		dir := t.TempDir()
		if tc.dir != "" {
			if err := os.Mkdir(filepath.Join(dir, tc.dir), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, tc.dir, "identity.json"), []byte(`{"format":1,`+tc.stored+"}"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		cfg, err := config.Parse(filepath.Join(dir, "f"), []byte("node: 007\ndeployment: 2026.10\ndata_dir: 01\nbootstrap_expect: 1\n"))
		if got := fmt.Sprint(cfg.Node, " ", cfg.Deployment, " ", filepath.Base(cfg.DataDir)); err != nil || got != tc.want {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, tc.want)
		}
	}
}
