package version_test

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/version"
)

func TestEveryBuildShowsTheVersionOfItsSource(t *testing.T) {
	t.Parallel()
	clone := func(modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: modified}}}
	}
	module := func(v string) *debug.BuildInfo { return &debug.BuildInfo{Main: debug.Module{Version: v}} }
	for name, build := range map[string]struct {
		info *debug.BuildInfo
		adds string
	}{
		"no record":       {nil, ""},
		"an archive":      {module("(devel)"), ""},
		"a clone":         {clone("false"), "+01234567"},
		"a changed clone": {clone("true"), "+01234567.dirty"},
		"a module":        {module("v0.0.0-20260102030405-0123456789ab"), "+01234567"},
		"a tagged module": {module("v" + version.Source), ""},
	} {
		if got, want := version.Of(build.info), version.Source+build.adds; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestChangelogBeginsWithTheVersionOfTheSource(t *testing.T) {
	t.Parallel()
	if !regexp.MustCompile(`^\d+\.\d+\.\d+(-dev|-rc\d+)?$`).MatchString(version.Source) {
		t.Fatalf("version %s: want one like 1.2.0-dev, 1.2.0-rc1 or 1.2.0, which sort in this order", version.Source)
	}
	changelog, err := os.ReadFile("../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	want, _, early := strings.Cut("## "+version.Source, "-")
	if early {
		want += " (unreleased)"
	}
	if got := string(regexp.MustCompile(`## .*`).Find(changelog)); got != want {
		t.Errorf("the first heading is %q, want %q", got, want)
	}
}
